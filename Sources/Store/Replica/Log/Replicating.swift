import BugZoo
import Consensus
import Ledger
import PeerWire
import Reading
import Records
import SegmentLog

// Carrying out what the consensus core decided: cut, append, store the vote, send.

extension ReplicatedLog {
    /// Begins a turn's end: the core does what is due.
    mutating func beginTurn(_ turn: inout Turn) {
        bytesReadInTurn = 0
        if isUnnamed { consensus.retire() }
        guard turn.now >= consensus.nextDeadline() else { return }
        consensus.tick(now: turn.now, into: &core)
        carryOut(&turn)
    }

    mutating func endTurn() {
        cache.trim(
            settled: min(ledger.applied, consensus.durablePosition.index, consensus.commitIndex))
        beginLookups()
    }

    mutating func receive(
        _ received: ConsensusFrames.Received, from peer: NodeID, _ turn: inout Turn
    ) throws(MessageDefect) {
        try consensus.receive(received.message, from: peer, now: turn.now, into: &core)
        carryOut(&turn, received: received.entries)
    }

    /// The log writer has done the next `count` tasks, durably.
    mutating func written(_ count: Int, _ turn: inout Turn) {
        precondition(count <= owed.count, "\(count) tasks done, \(owed.count) were owed")
        var mark: LogMark?
        for completion in owed.prefix(count) {
            switch completion {
            case .log(let written): mark = written
            case .vote(let vote):
                consensus.voteDurable(vote, now: turn.now, into: &core)
                carryOut(&turn)
            case .nothing: break
            }
        }
        owed.removeFirst(count)
        guard let mark else { return }
        consensus.logDurable(through: mark, now: turn.now, into: &core)
        carryOut(&turn)
    }

    /// Carries out and clears the core's outcome. `received` are the entries of the append that
    /// was its input.
    mutating func carryOut(_ turn: inout Turn, received: [Entry] = []) {
        // The term goes first: a log whose entries are of a later term than the stored one is what
        // a vote file from the past looks like, and does not start.
        if let vote = core.voteToStore {
            turn.tasks.append(.storeVote(vote))
            owed.append(.vote(vote))
        }
        if let index = core.truncateFrom { truncate(from: index, &turn) }
        if let range = core.acceptedEntries {
            for entry in received[range] { append(entry, &turn) }
        }
        if let standing = core.standing { follow(standing, &turn) }
        for node in core.installs { turn.notices.append(.followerNeedsInstall(node)) }
        if let hint = core.needsInstall { signal(.needsInstall(hint)) }
        if let node = core.transferAbandoned { signal(.notHandedOver(to: node)) }
        for envelope in core.messages { send(envelope, &turn) }
        for read in core.confirmedReads { signal(.confirmed(read)) }
        for ticket in core.failedReads { signal(.notConfirmed(ticket)) }
        let position = core.noOperation
        core.clear()
        if let position { beginLeading(at: position, &turn) }
    }

    /// Appends an entry of a leader's to log and cache.
    private mutating func append(_ entry: Entry, _ turn: inout Turn) {
        guard turn.failure == nil else { return }
        let last = catalogue.lastHeader
        guard entry.header.previousChecksum == last?.checksum ?? 0,
            entry.header.firstSequence == catalogue.nextSequence
        else {
            turn.failure = .chain(entry.header.position)
            return
        }
        write(entry, &turn)
    }

    /// Places the entry at the log's end and hands it to the log writer.
    mutating func write(_ entry: Entry, _ turn: inout Turn) {
        let membership = noteMembers(entry)
        catalogue.leavesEndOpen =
            ledger.rules.version >= .v3 && voters.contains { $0 != identity.nodeID }
        let place = catalogue.append(entry.header, setting: membership)
        cache.append(entry)
        turn.tasks.append(.append(entry.bytes, at: place))
        owed.append(.log(LogMark(position: entry.header.position, epoch: consensus.logMark.epoch)))
    }

    private mutating func truncate(from index: LogIndex, _ turn: inout Turn) {
        turn.tasks.append(.truncate(catalogue.truncate(from: index)))
        owed.append(.nothing)
        cache.truncate(from: index)
        changes.forget(from: index)
        (lastRead, lastCompared) = (nil, nil)
        turn.notices.append(.truncated(from: index))
    }

    /// Takes note of a change of role, term or leader.
    private mutating func follow(_ standing: Standing, _ turn: inout Turn) {
        turn.notices.append(.standing(standing))
        turn.hasNews = true
        if let leadership, standing.role != .leader || standing.term != leadership {
            stopLeading(&turn)
        }
    }

    private mutating func send(_ envelope: Outcome.Envelope, _ turn: inout Turn) {
        var entries: [Entry] = []
        if case .appendRequest(let request) = envelope.message {
            entries.reserveCapacity(request.entries.count)
            for descriptor in request.entries {
                guard let entry = entry(at: descriptor.position.index, &turn) else {
                    return
                }
                entries.append(entry)
            }
        }
        turn.send(to: .peer(envelope.to)) { bytes in
            ConsensusFrames.append(envelope.message, entries: entries, to: &bytes)
        }
    }

    /// The entry at `index`, from memory or disk; nil when it cannot be read: it is being repaired,
    /// or everything is opened anew for it, or a failure is set.
    mutating func entry(at index: LogIndex, _ turn: inout Turn) -> Entry? {
        if let entry = cache[index], !isRewritten(index) { return entry }
        if let lastRead, lastRead.header.index == index { return lastRead }
        guard !isDamaged(index) else { return nil }
        do {
            let entry = try source.entry(at: index, in: catalogue)
            lastRead = entry
            bytesReadInTurn += entry.header.byteCount
            return entry
        } catch {
            noteUnreadable(index, .unreadable(error), &turn)
            return nil
        }
    }

    /// Whether a compaction has replaced the entry's segment. The cache still has the removed records.
    private func isRewritten(_ index: LogIndex) -> Bool {
        guard index <= catalogue.archive.lastIndex,
            let place = catalogue.archive.place(holding: index)
        else { return false }
        return catalogue.archive.segments[place].generation > 0
    }

    /// The entry with the event, from memory or disk; nil when it cannot be read, as of `entry(at:)`.
    mutating func entry(holding sequence: Sequence, _ turn: inout Turn) -> Entry? {
        if let lastRead, lastRead.header.firstSequence <= sequence,
            sequence < lastRead.header.nextSequence
        {
            return lastRead
        }
        if let index = catalogue.index(holding: sequence) {
            return entry(at: index, &turn)
        }
        guard let place = catalogue.archive.place(holding: sequence) else {
            preconditionFailure("event \(sequence) of the index is not in the log")
        }
        let first = catalogue.archive.segments[place].firstIndex
        guard !isDamaged(first) else { return nil }
        do {
            let places = try source.places(of: place, in: catalogue.archive)
            return entry(at: places.index(holding: sequence), &turn)
        } catch {
            noteUnreadable(first, .unreadable(error), &turn)
            return nil
        }
    }

    /// Where the stored record of an event, or its pruned run, begins in its entry. Goes on from the record that was
    /// looked for last when that is in front of it.
    mutating func offset(of sequence: Sequence, in entry: Entry) throws(EntryDefect) -> Int {
        let header = entry.header
        precondition(
            header.firstSequence <= sequence && sequence < header.nextSequence,
            "event \(sequence) is not in entry \(header.index)")
        let bytes = entry.bytes.span
        var (next, offset) = (header.firstSequence, header.bodyRange.lowerBound)
        if let lastRecord, lastRecord.entry == header.index, lastRecord.sequence <= sequence {
            (next, offset) = (lastRecord.sequence, lastRecord.offset)
        }
        while next < sequence {
            let head = try StoredHead(
                decoding: bytes, at: offset, end: header.bodyRange.upperBound)
            guard next.advanced(by: head.sequenceCount) <= sequence else { break }
            offset = head.range.upperBound
            next = next.advanced(by: head.sequenceCount)
        }
        lastRecord = (header.index, next, offset)
        return offset
    }

    /// Decides about an entry that cannot be read: peers have what is archived; what is not is
    /// for the repair that comes before a start.
    private mutating func noteUnreadable(
        _ index: LogIndex, _ failure: ReplicaFailure, _ turn: inout Turn
    ) {
        // Without peers, only what was applied can be done without.
        if let place = catalogue.archive.place(holding: index),
            !peers.isEmpty || index <= ledger.applied
        {
            note(damaged: catalogue.archive.segments[place].firstIndex)
        } else if !peers.isEmpty {
            turn.wantsReopening = true
        } else if index <= ledger.applied {
            note(damagedTail: index...index, &turn)
        } else {
            turn.failure = failure
        }
    }

    /// Only a start repairs the tail, from peers. A node that serves without any would not start again.
    mutating func note(damagedTail entries: ClosedRange<LogIndex>, _ turn: inout Turn) {
        let now = turn.now
        if peers.contains(where: { !serves || consensus.isReachable($0, now: now) }) {
            turn.wantsReopening = true
        }
        guard !damagedTail.contains(where: entries.overlaps),
            damagedTail.count < ArchiveCare.damagedRanges
        else { return }
        damagedTail.append(entries)
        turn.hasNews = true
    }
}
