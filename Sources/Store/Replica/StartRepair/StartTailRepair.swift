import Bytes
import Consensus
package import Ledger
package import PeerWire
import Reading
package import Records
package import SegmentLog

// Invariants:
// - nothing is written into the log before the whole chain of entries is here, from the last one down to
//   what this node has; each names the checksum of the one before it
// - an entry that this node had is given up only when it cannot have been committed, whatever the members
//   were (RepairPeers)
// - while its tail is damaged this node votes for nobody and acknowledges nothing

/// Makes a faulty tail whole with what peers have, before there is a Replica.
///
/// The persist record, or a later segment, names the last entry by index and checksum; a good entry
/// names the one before it. So every entry is asked for by a checksum that this node can hold the
/// answer against, backwards. (After "Protocol-Aware Recovery for Consensus-Based Storage", FAST
/// 2018, section 3.3; there the leader decides what was committed, here whoever lacks an entry asks
/// everybody.)
///
/// When a log that has everything committed does not have an entry, that goes, and all behind it. What is
/// in front of it may have been committed: from there on the chain is that log's.
package struct StartTailRepair<D: Disk>: StartRepair {
    package private(set) var remains: TailRemains<D>
    private let source: ArchiveSource<D>
    private let commitMark: CommitMark?
    private var nextID: UInt64
    private var wanted: FetchItem
    /// Entries behind `wanted`, the last one first.
    private var collected: [Entry] = []
    private var peers: RepairPeers
    /// The first entry that is given up.
    private var firstLost: LogIndex?
    /// The collected entries are from a log that has everything committed: nothing of this node's
    /// contradicts them.
    private var isAnchored = false
    private var hasSaidLacking = false
    private(set) var isOver = false

    /// `members`: the newest that can be read. `seed` begins the numbers of the questions.
    package init(remains: TailRemains<D>, disk: D, members: MemberList, seed: UInt64) {
        self.remains = remains
        source = ArchiveSource(disk: disk)
        commitMark = CommitMark.load(from: disk)
        nextID = seed
        let tail = remains.tail
        if let checksum = tail.lastChecksum {
            wanted = .entry(tail.lastPosition.index, checksum: checksum)
            // An earlier repair may have been cut short while it put that end in the place of this node's.
            firstLost = tail.isTruncation ? tail.lastPosition.index.next : nil
            isAnchored = tail.isTruncation
        } else {
            // Nothing names what this node had: as far as it may have reached, it takes another log's entries.
            wanted = .entryAt(tail.lastPosition.index)
            firstLost = tail.firstIndex
        }
        peers = RepairPeers(
            of: remains.recovered.identity.nodeID, term: remains.recovered.vote.term,
            last: tail.lastPosition, members: members, changes: tail.voterChanges)
    }

    /// When `endTurn` has something to do.
    package var deadline: Instant { peers.deadline }
    package var firstLacking: LogIndex { remains.tail.firstIndex }

    // MARK: Inputs

    /// A frame from another node, which introduced itself with `hello`. What is not about the log's end
    /// gets no answer, like from a node that is not there.
    package mutating func receive(
        _ kind: FrameKind, _ payload: Range<Int>, in bytes: Span<UInt8>, from hello: Handshake,
        now: Instant, into outcome: inout RepairOutcome
    ) {
        guard let peer = hello.node else { return }
        peers.meet(peer)
        do {
            switch kind {
            case .fetch:
                answer(try Fetch(payload, bytes), to: peer, into: &outcome)
            case .fetched:
                let fetched = try Fetched(payload, bytes)
                guard peers.accept(fetched.id, from: peer, now: now) else { return }
                take(
                    fetched, from: peer, disk: hello.incarnation, now: now,
                    into: &outcome)
            case .voteRequest:
                let message = try ConsensusFrames.read(kind, payload, bytes).message
                if case .voteRequest(let term, _, _) = message { try remains.promise(term) }
            default: break
            }
        } catch let failure as RecoveryFailure {
            fail(failure, &outcome)
        } catch {
            outcome.notices.append(.peerRefused(peer, "\(error)"))
        }
    }

    package mutating func receiving(from peer: NodeID, now: Instant) {
        peers.receiving(from: peer, now: now)
    }

    /// Goes on as far as it can alone, asks for what it lacks, and mends when it lacks nothing.
    package mutating func endTurn(now: Instant, into outcome: inout RepairOutcome) {
        advance(into: &outcome)
        guard !isOver, let peer = peers.next(id: nextID, now: now) else { return }
        let fetch = Fetch(id: nextID, item: wanted)
        nextID &+= 1
        outcome.send(.fetch, to: peer) { fetch.append(to: &$0) }
    }

    // MARK: Asking

    private mutating func take(
        _ fetched: Fetched, from peer: NodeID, disk: Identifier,
        now: Instant, into outcome: inout RepairOutcome
    ) {
        var entry: Entry?
        if fetched.outcome == .found {
            entry = try? Entry(verifying: fetched.entry)
            guard let entry, isWanted(entry.header) else {
                peers.note(nil, from: peer, now: now)
                return outcome.notices.append(.fetchedWrong(peer))
            }
            outcome.fetchedCount += 1
        }
        let answer = fetched.standing.map {
            RepairPeers.Answer(disk: disk, standing: $0, entry: entry)
        }
        peers.note(answer, from: peer, now: now)
        if case .entry = wanted, let entry { return collect(entry) }
        if let whole = peers.whole { return follow(whole, into: &outcome) }
        if let answer { urge(peer, answer.standing, into: &outcome) }
        if !hasSaidLacking, peers.haveAnswered {
            hasSaidLacking = true
            outcome.notices.append(.lacking(wanted.index, of: remains.tail))
        }
    }

    private func isWanted(_ header: EntryHeader) -> Bool {
        switch wanted {
        case .entry(let index, let checksum):
            header.index == index && header.checksum == checksum
        case .entryAt(let index): header.index == index
        case .manifest, .stateTable, .chunkDigests, .chunk, .frame, .manifestPart, .stateTablePart,
            .tree,
            .entries:
            false
        }
    }

    /// Makes a peer promise a later term than this node has, so that what it says of its log stays true
    /// for all terms in which this node acknowledged anything. Who hears a leader takes no notice.
    private func urge(
        _ peer: NodeID, _ standing: LogStanding, into outcome: inout RepairOutcome
    ) {
        let own = remains.recovered.vote.term
        guard standing.term <= own else { return }
        // A leader of an earlier term hears of the later one, as from any node.
        let message: Message =
            standing.leads
            ? .preVoteResponse(term: own, granted: false)
            : .voteRequest(term: own.next, last: .zero)
        outcome.append(to: peer) { ConsensusFrames.append(message, entries: [], to: &$0) }
    }

    private mutating func want(_ item: FetchItem) {
        wanted = item
        hasSaidLacking = false
        peers.forgetAnswers()
    }

    private mutating func collect(_ entry: Entry) {
        collected.append(entry)
        want(.entry(entry.header.index.previous, checksum: entry.header.previousChecksum))
    }

    /// Takes what this node has itself, and mends when the chain reaches what is good.
    private mutating func advance(into outcome: inout RepairOutcome) {
        let catalogue = remains.recovered.catalogue
        while !isOver {
            let index = wanted.index
            guard case .entry(_, let checksum) = wanted else {
                if index <= catalogue.lastIndex { mend(after: catalogue.lastIndex, into: &outcome) }
                return
            }
            if index <= catalogue.lastIndex {
                if (catalogue.header(at: index)?.checksum ?? 0) == checksum {
                    return mend(after: index, into: &outcome)
                }
                guard isAnchored, index > catalogue.archive.lastIndex, index > LogIndex(1) else {
                    return fail(
                        .corrupt(
                            file: remains.tail.file, offset: remains.tail.offset,
                            defect: .contradicted(by: remains.tail.lastPosition)), &outcome)
                }
            }
            guard let entry = remains.entry(at: index, checksum: checksum) else { return }
            collect(entry)
        }
    }

    // MARK: Deciding

    /// `whole` is from a log that has everything committed.
    private mutating func follow(_ whole: RepairPeers.Answer, into outcome: inout RepairOutcome) {
        if case .entryAt(let index) = wanted {
            guard let entry = whole.entry else {
                // That log ends before it.
                return want(.entryAt(min(index.previous, whole.standing.last.index)))
            }
            isAnchored = true
            return collect(entry)
        }
        // An entry of another such log that is gone again does not say where this node's own ends.
        let first = firstLost ?? wanted.index
        if firstLost == nil { outcome.notices.append(.discarded(from: first)) }
        firstLost = first
        isAnchored = false
        collected.removeAll()
        want(.entryAt(first.previous))
    }

    /// Whether peers lack an entry that this node knew to be committed, as after a rollback of their disks.
    private func dropsCommitted(after base: LogIndex) -> Bool {
        guard let commitMark, firstLost != nil, commitMark.position.index > base,
            commitMark.position.index <= remains.tail.lastPosition.index
        else { return false }
        return !collected.contains { CommitMark($0.header) == commitMark }
    }

    private mutating func mend(after base: LogIndex, into outcome: inout RepairOutcome) {
        if dropsCommitted(after: base) {
            isOver = true
            return outcome.needsSetAside = true
        }
        do {
            try remains.mend(
                after: base, with: collected.reversed(), endsThere: firstLost != nil)
        } catch {
            return fail(error, &outcome)
        }
        isOver = true
        outcome.isMended = true
    }

    private mutating func fail(_ failure: RecoveryFailure, _ outcome: inout RepairOutcome) {
        isOver = true
        outcome.failure = failure
    }

    // MARK: Answering

    private func answer(
        _ fetch: Fetch, to peer: NodeID,
        into outcome: inout RepairOutcome
    ) {
        let catalogue = remains.recovered.catalogue
        if fetch.item.isEntry, fetch.item.index > catalogue.lastIndex {
            let answer = damagedPart(fetch)
            return outcome.send(.fetched, to: peer) { answer.append(to: &$0) }
        }
        let job = FetchJob(
            destination: .peer(peer), fetch: fetch, catalogue: catalogue, standing: standing)
        outcome.append(to: peer) { job.run(source, into: &$0) }
    }

    /// Who repairs its own log counts this one only where its end is known: then it has promised a term.
    private var standing: LogStanding {
        let tail = remains.tail
        return LogStanding(
            term: tail.isDoubtful ? .zero : remains.promised, leads: false, last: tail.lastPosition)
    }

    /// About an entry in or behind the faulty part. That this node never had it, it says only of
    /// what its persist record excludes.
    private func damagedPart(_ fetch: Fetch) -> Fetched {
        let tail = remains.tail
        let index = fetch.item.index
        var isOther = false
        if case .entry(_, let checksum) = fetch.item {
            let entry =
                remains.entry(at: index, checksum: checksum)
                ?? collected.first {
                    $0.header.index == index && $0.header.checksum == checksum
                }
            if let entry {
                return Fetched(
                    id: fetch.id, standing: standing, entry: entry.bytes)
            }
            isOther = index == tail.lastPosition.index && checksum != tail.lastChecksum
        }
        guard !tail.isDoubtful, index > tail.lastPosition.index || isOther else {
            return Fetched(id: fetch.id, outcome: .damaged)
        }
        return Fetched(id: fetch.id, standing: standing, entry: nil)
    }
}

extension FetchItem {
    /// Of an entry; zero for other items.
    var index: LogIndex {
        switch self {
        case .entry(let index, _), .entryAt(let index): index
        case .manifest, .stateTable, .chunkDigests, .chunk, .frame, .manifestPart, .stateTablePart,
            .tree,
            .entries:
            .zero
        }
    }
}
