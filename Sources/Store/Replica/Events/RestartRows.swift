import Bytes
import Ledger
import Records
import SegmentLog

// No acknowledgement moves a subscription past a restart row that is meant for its reader:
// 1. The position stops in front of the row.
// 2. If the row itself was acknowledged, a reset to 0 follows, which begins a new copy.
// 3. If a later sequence was, a reset to the row follows, so that the reader is told to read it.
// Both resets need rules 9, and wait for an open command. The gateway repeats its request until
// the deadline.

extension ReplicatedLog {
    /// Proposes the changes of leases and the resets that follow from them. Returns the index of the
    /// last entry, or zero if nothing was left to propose.
    mutating func propose(leases changes: [LeaseChange], _ turn: inout Turn) -> LogIndex {
        var allowed: [LeaseChange] = []
        var resets: [(row: SubscriptionRow, change: DirectoryChange)] = []
        for var change in changes {
            guard let restart = ledger.readerRestart?.sequence, change.position > restart,
                case .subscription(let id) = change.subject,
                let row = ledger.directory.subscription(id), row.pagesHaveRemovals,
                row.position <= restart, row.generation == change.generation
            else {
                allowed.append(change)
                continue
            }
            let hasRow: Bool? = hasRestartRow(at: restart, for: row, &turn)
            if hasRow == true, !resets.contains(where: { $0.row.id == id }) {
                let isTaken = change.position == restart.advanced(by: 1)
                let start: Sequence = isTaken ? .zero : restart
                resets.append((row, .resetSubscription(id, to: start, beginsCopy: isTaken)))
            }
            if hasRow != false { change.position = restart }
            if ledger.directory.isNews(change, at: nextClock(turn)) { allowed.append(change) }
        }
        var last: LogIndex = allowed.isEmpty ? .zero : propose(.leases(allowed), &turn)
        guard ledger.rules.version.acceptsAnyAcknowledgement, openCommand == nil else {
            return last
        }
        for (row, change) in resets {
            var record = FiledRecord("subscriptions/reset", subject: row.name, writtenBy: "leader")
            record.application = row.application
            propose(record, by: TokenID(0), with: .directory(change), &turn)
            last = catalogue.lastIndex
            // A reset may cancel the step of a compaction, which must not be completed meanwhile.
            openCommand = (last, .directory(change), nil)
        }
        return last
    }

    /// Whether the pages of `row` show the restart at `sequence`; nil if its entry cannot be read.
    private mutating func hasRestartRow(
        at sequence: Sequence, for row: SubscriptionRow, _ turn: inout Turn
    ) -> Bool? {
        guard let entry = entry(holding: sequence, &turn),
            let start = try? offset(of: sequence, in: entry),
            let stored = try? StoredHead(
                decoding: entry.bytes.span, at: start, end: entry.header.bodyRange.upperBound)
        else { return nil }
        let ordinal = Int(sequence.value - entry.header.firstSequence.value)
        let recordedAt = entry.header.timestamp.advanced(byMicroseconds: ordinal)
        return stored.resource == .administration && recordedAt >= row.copyBeganAt ?? .absent
    }
}
