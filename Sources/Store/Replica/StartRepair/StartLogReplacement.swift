import Bytes
import Consensus
import Crypto
package import Ledger
import Maintenance
package import PeerWire
import Reading
package import Records
import RevisionTables
package import SegmentLog
import Transparency
import TreeFiles

// Invariants:
// - the node has no Replica meanwhile: it votes for nobody, acknowledges nothing and gives no file away
// - the archive that replaces the log ends no earlier than that log, by term and index. It is committed, so
//   it has every entry that this node acknowledged and that can ever count
// - the driver has set the log aside before the first turn
// - what differed is stored for the log's record before the wrong files are given up
// - the mark goes last: after a crash everything is done again, with the chunks that are there

/// Names the first event in which a log differs from the majority's, and replaces that log with a peer's
/// archive.
///
/// Checksums did not show the difference, so nothing of the log is believed: each segment is held against
/// the peer's digests, and state, index and tree are made anew. Segments that are the same stay.
///
/// That reads the whole log three times. Fetching the one entry would be cheaper, but index, state and
/// compacted segments were derived from it.
///
/// - If the other voters are no majority (one or two voters), the node makes its tree again, and ends
///   if that still differs.
/// - If its files show a later compaction than the majority's, it waits, and has to join again.
/// - If all nodes have trees that contradict a checkpoint, all stop serving, and wait for a peer.
package struct StartLogReplacement<D: Disk>: StartRepair {
    private enum Phase {
        case searching(DifferenceSearch)
        case manifest
        case state(Manifest)
        case segments(Manifest, StateTableFile)
        case done
    }

    package let members: MemberList
    private var peers: [NodeID]
    private let recovered: Recovered
    private let disk: D
    private var maintainer: Maintainer<D>
    private var fetcher: Fetcher
    private var plan = TransferPlan()
    private var fetches: [SegmentFetch] = []
    private var phase = Phase.manifest
    /// The majority's, from the mark.
    private let root: TreeRoot
    private var difference: DifferenceSearch.Difference?
    private var replaced = ReplacedEvents()
    private let hash = SHA256()

    /// Whether the log on `disk` has to be replaced before the node runs.
    package static func isDue(on disk: D) throws(DiskError) -> Bool {
        try DifferenceMark.root(on: disk) != nil
    }

    /// nil when it is not due.
    package init?(
        recovered: Recovered, disk: D, settings: ReplicaSettings, seed: UInt64
    ) throws(DiskError) {
        guard let root = try DifferenceMark.root(on: disk) else { return nil }
        self.root = root
        self.recovered = recovered
        self.disk = disk
        members = StartSegmentRepair.members(of: recovered, ArchiveSource(disk: disk))
        peers = members.rows.map(\.id).filter { $0 != recovered.identity.nodeID }
        maintainer = Maintainer(
            disk: disk, manifest: recovered.catalogue.archive,
            tables: IndexTables(seed: RevisionKey.Seed(0)))
        fetcher = Fetcher(
            bytesPerSecond: settings.fetchBytesPerSecond,
            answerNanoseconds: settings.consensus.electionTimeoutNanoseconds, seed: seed)
        // A shorter tree would seem to differ wherever it lacks a hash.
        if try EventTree(on: disk).size >= root.size {
            goOn(with: DifferenceSearch(from: root))
        } else {
            askForManifest()
        }
    }

    package var deadline: Instant { fetcher.deadline }
    package var firstLacking: LogIndex { LogIndex(1) }

    package mutating func receive(
        _ kind: FrameKind, _ payload: Range<Int>, in bytes: Span<UInt8>, from hello: Handshake,
        now: Instant, into outcome: inout RepairOutcome
    ) {
        guard let peer = hello.node else { return }
        if !peers.contains(peer) { peers.append(peer) }
        guard kind == .fetched else { return }
        do {
            var reply = try Fetched(payload, bytes)
            // Nobody will have a pruned tile later, so the fetcher must not ask again.
            if case .searching = phase, reply.isExpired {
                reply = Fetched(id: reply.id, outcome: .found)
            }
            guard let (item, found) = fetcher.take(reply, from: peer, now: now) else { return }
            if try !take(item, found, from: peer, &outcome) { fetcher.reject(now: now) }
        } catch let failure as ReadFailure {
            outcome.failure = RecoveryFailure(failure)
        } catch let error as DiskError {
            outcome.failure = .disk(error)
        } catch {
            outcome.notices.append(.peerRefused(peer, "\(error)"))
        }
    }

    package mutating func receiving(from peer: NodeID, now: Instant) {
        fetcher.receiving(from: peer, now: now)
    }

    package mutating func endTurn(now: Instant, into outcome: inout RepairOutcome) {
        // A file that no peer has any more was compacted or replaced meanwhile.
        switch phase {
        case .done: return outcome.isMended = true
        case .state where fetcher.missesStateTable:
            fetcher.forgetStateTables()
            askForManifest()
        case .segments: skipMissing()
        default: break
        }
        fetcher.turn(now: now) { peer, fetch in
            outcome.send(.fetch, to: peer) { fetch.append(to: &$0) }
        }
    }

    private mutating func skipMissing() {
        for name in fetcher.missingSegments {
            fetcher.forget(name)
            fetches.removeAll { $0.name == name }
            plan.isIncomplete = true
        }
        if plan.isIncomplete { continueRound() }
    }

    /// False when the same is to be asked of another peer, or later.
    private mutating func take(
        _ item: FetchItem, _ bytes: [UInt8], from peer: NodeID, _ outcome: inout RepairOutcome
    ) throws -> Bool {
        switch phase {
        case .searching(var search) where bytes.isEmpty:
            search.endAtPrunedTile(own: StoredHashes(disk))
            difference = search.difference
            goOn(with: search)
        case .searching(var search):
            let asked = search.wanted
            // A peer whose tree has the majority's root is asked first from now on.
            peers.removeAll { $0 == peer }
            let isRight = search.take(bytes, own: StoredHashes(disk))
            peers.insert(peer, at: isRight ? 0 : peers.count)
            guard isRight || search.wanted != asked else { return false }
            difference = search.difference
            if let difference { outcome.notices.append(.differs(difference)) }
            goOn(with: search)
        case .manifest: return takeManifest(bytes, from: peer, &outcome)
        case .state(let manifest):
            guard StateTableFile.digest(of: bytes, hash) == manifest.segments.last?.stateTable
            else { return false }
            phase = .segments(manifest, StateTableFile(seal: manifest.lastIndex, bytes: bytes))
            _ = try maintainer.perform(.resumeFetching(manifest.segments))
            plan.beginRound(manifest.segments, from: peers)
            continueRound()
        case .segments:
            guard let index = fetches.firstIndex(where: { $0.name == item.segment })
            else { return true }
            guard try fetches[index].take(item, bytes, hash, &maintainer, &fetcher, &outcome)
            else { return false }
            if fetches[index].isDone {
                let segment: SegmentDescriptor = fetches.remove(at: index).segment
                plan.finish(segment)
                try replaced.compare(
                    segment, with: recovered.catalogue.archive, committed: root.size, on: disk)
            }
            continueRound()
        case .done: break
        }
        if case .segments(let manifest, let state) = phase, fetches.isEmpty {
            try storeReport(&outcome)
            try install(manifest, state)
        }
        return true
    }

    private mutating func goOn(with search: DifferenceSearch) {
        guard let tile = search.wanted else { return askForManifest() }
        phase = .searching(search)
        fetcher.want(
            .tree(.tile(level: UInt32(tile.level), number: tile.number, width: UInt32(tile.width))),
            from: peers)
    }

    private mutating func askForManifest() {
        phase = .manifest
        fetcher.want(.manifest, from: peers)
    }

    private mutating func takeManifest(
        _ bytes: [UInt8], from peer: NodeID, _ outcome: inout RepairOutcome
    ) -> Bool {
        let own = recovered.catalogue
        guard let manifest = Manifest(bytes.span, hash),
            manifest.clusterID == recovered.identity.clusterID,
            manifest.compactedThrough >= own.archive.compactedThrough
        else { return false }
        guard manifest.lastPosition >= own.lastPosition else {
            let request = SealRequest(through: own.lastPosition)
            outcome.send(.sealRequest, to: peer) { request.append(to: &$0) }
            return false
        }
        phase = .state(manifest)
        fetcher.want(.stateTable(manifest.lastIndex), from: peers)
        return true
    }

    /// Begins more segments. After a round that skipped some, the next manifest is asked for.
    private mutating func continueRound() {
        let own = recovered.catalogue.archive
        plan.beginSegments(
            &fetches, &fetcher, file: { own.names($0) ? $0.file : FetchedFiles.name(of: $0) })
        if fetches.isEmpty, plan.isIncomplete { askForManifest() }
    }

    /// An attempt that a crash cut short may have stored it, and seen more of the wrong files.
    private func storeReport(_ outcome: inout RepairOutcome) throws(DiskError) {
        var alterations: Alterations = replaced.alterations
        if alterations.isEmpty, let difference {
            alterations.append(
                Alteration(
                    .tree, at: Sequence(difference.leaf), found: difference.own ?? .zero,
                    expected: difference.other))
        }
        guard !alterations.isEmpty else { return }
        var occasion: [UInt8] = []
        root.append(to: &occasion)
        let report = IntegrityReport(
            node: recovered.identity.nodeID, isRepaired: true, alterations, occasion: occasion)
        let stored: [IntegrityReport] = UnrecordedRepairs.reports(
            in: try disk.contents(of: UnrecordedRepairs.file))
        guard !stored.contains(where: { $0.id == report.id }) else { return }
        try UnrecordedRepairs.store(stored + [report], on: disk)
        outcome.notices.append(.replaced(alterations))
    }

    private mutating func install(_ manifest: Manifest, _ state: StateTableFile) throws {
        try LogDirectory.raiseTerm(of: recovered, to: manifest.lastPosition.term, on: disk)
        try IndexTables.removeAll(on: disk)
        if try disk.byteCount(of: FileName.treeHead) != nil { try disk.remove(FileName.treeHead) }
        try CommitMark.remove(from: disk)
        _ = try maintainer.perform(.install(manifest, state, erased: []))
        try disk.remove(FileName.difference)
        phase = .done
    }
}
