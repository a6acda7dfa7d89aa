import BugZoo
import Bytes
import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog

// Proposes log entries on the leader. Events collect in a batch until the event loop iteration ends
// or another entry is proposed.

/// The events that the next entry will hold.
struct OpenBatch {
    /// Space reserved for the entry header, followed by the stored records.
    var bytes: [UInt8] = []
    var count = 0

    var isEmpty: Bool { count == 0 }
}

extension ReplicatedLog {
    /// Proposes an entry after any events in the open batch, and returns its index.
    @discardableResult
    mutating func propose(
        _ kind: EntryKind, records: Int = 0, body: [UInt8] = [], _ turn: inout Turn
    ) -> LogIndex {
        closeBatch(&turn)
        let previous = catalogue.lastHeader
        return propose(
            Entry(
                kind: kind, term: consensus.term, after: previous, recordCount: records,
                timestamp: nextTimestamp(turn), body: body), &turn)
    }

    @discardableResult
    mutating func propose(_ payload: ControlPayload, _ turn: inout Turn) -> LogIndex {
        var body: [UInt8] = []
        payload.append(to: &body)
        return propose(payload.kind, body: body, &turn)
    }

    /// Proposes a change to the cluster's metadata that the node itself makes, without an audit
    /// record.
    @discardableResult
    mutating func propose(_ change: DirectoryChange, _ turn: inout Turn) -> LogIndex {
        recordClock(&turn)
        return proposeWithoutReading(change, &turn)
    }

    /// The same for a change that needs no reading of the clock.
    @discardableResult
    mutating func proposeWithoutReading(_ change: DirectoryChange, _ turn: inout Turn) -> LogIndex {
        var body: [UInt8] = []
        DirectoryCommand(
            request: Identifier(high: 0, low: 0), author: TokenID(0), change: .directory(change)
        ).append(to: &body)
        return propose(.directory, body: body, &turn)
    }

    private mutating func propose(_ entry: Entry, _ turn: inout Turn) -> LogIndex {
        precondition(entry.header.term == consensus.term, "an entry of another term")
        write(entry, &turn)
        guard let descriptor = try? EntryDescriptor(entry) else {
            preconditionFailure("the own entry \(entry.header.index) is malformed")
        }
        consensus.propose(
            descriptor, isUrgent: entry.header.kind != .events, now: turn.now, into: &core)
        carryOut(&turn)
        return entry.header.index
    }

    /// Proposes the open batch as one entry.
    mutating func closeBatch(_ turn: inout Turn) {
        guard !batch.isEmpty else { return }
        let previous = catalogue.lastHeader
        let entry = Entry(
            sealing: &batch.bytes, kind: .events, term: consensus.term, after: previous,
            recordCount: batch.count, timestamp: nextTimestamp(turn))
        batch.count = 0
        _ = propose(entry, &turn)
    }

    /// The time that the next entry gets.
    func nextTimestamp(_ turn: borrowing Turn) -> Timestamp {
        timestamp(after: catalogue.lastHeader, wall: cappedTime(turn.wall, now: turn.now))
    }

    /// The timestamp for the entry after `previous`: the wall clock time, raised if necessary to be
    /// later than every record in `previous`.
    func timestamp(after previous: EntryHeader?, wall: Timestamp) -> Timestamp {
        guard let previous else { return wall }
        let last = previous.timestamp.advanced(byMicroseconds: max(previous.recordCount - 1, 0))
        return PlantedBug.timeGoesBack.isPlanted
            ? wall : max(last.advanced(byMicroseconds: 1), wall)
    }

    // MARK: Ending segments

    /// Ends the segment when it is full.
    mutating func sealFull(_ turn: inout Turn) {
        guard serves, catalogue.activeSegmentByteCount >= settings.log.segmentBytes else { return }
        seal(&turn)
    }

    /// Ends the segment, unless it is empty.
    mutating func seal(_ turn: inout Turn) {
        closeBatch(&turn)
        guard catalogue.lastHeader?.kind != .seal else { return }
        // A SEAL entry carries the digest of the previous segment's state snapshot, which is known
        // only once that segment's SEAL is applied.
        let isKnown = catalogue.end().segment.previous <= ledger.applied
        ledger.proposeSeal(before: catalogue.nextSequence)
        let index = propose(
            ControlPayload.seal(
                Seal(stateTable: isKnown ? ledger.stateTable : .zero, voters: sealedVoters)), &turn)
        turn.notices.append(.sealed(index))
    }

    // MARK: Gaining and losing leadership

    /// Starts this node's term as leader by proposing a no-op entry at `position`.
    mutating func beginLeading(at position: LogPosition, _ turn: inout Turn) {
        leadership = position.term
        placement.electedAt = turn.now
        let previous = catalogue.lastHeader
        _ = propose(
            Entry(
                kind: .noOperation, term: position.term, after: previous,
                timestamp: timestamp(after: previous, wall: .absent)), &turn)
    }

    /// Starts serving clients once an entry of this term is committed and applied, unless the node
    /// is transferring leadership, checking its clock or raising the rules.
    mutating func startServing(_ turn: inout Turn) {
        guard !serves, leadership != nil, consensus.transferTarget == nil,
            !placement.isCheckingClock(now: turn.now), !awaitsClocks(turn),
            PlantedBug.servesBeforeOwnCommit.isPlanted
                || consensus.hasCommittedInTerm
                    && ledger.applied == consensus.lastPosition.index
        else { return }
        if awaitsRaise { return proposeRaise(&turn) }
        guard resumeClock(&turn) else { return }
        serves = true
        turn.hasNews = true
        turn.notices.append(.serving(consensus.term))
    }

    /// Clears the leader-only state. Entries already proposed may still be committed.
    mutating func stopLeading(_ turn: inout Turn) {
        batch = OpenBatch()
        openCommand = nil
        ledger.dropOverlay()
        leadership = nil
        serves = false
        turn.hasNews = true
        signal(.stoppedLeading)
    }

    /// Starts transferring leadership to `node`, and stops accepting requests.
    mutating func handOver(to node: NodeID, _ turn: inout Turn) throws(TransferRefusal) {
        let isNew = consensus.transferTarget == nil
        closeBatch(&turn)
        try consensus.transferLeadership(to: node, now: turn.now, into: &core)
        if isNew {
            turn.notices.append(.handsOver(to: node))
            serves = false
            turn.hasNews = true
        }
        carryOut(&turn)
    }

    /// Asks a majority to confirm that this node still leads (ReadIndex); nil if it is not the
    /// leader.
    mutating func requestRead(_ turn: inout Turn) -> ReadTicket? {
        consensus.requestRead(now: turn.now, into: &core)
    }
}
