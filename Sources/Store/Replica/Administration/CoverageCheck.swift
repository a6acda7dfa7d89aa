import Bytes
import Ledger
import PeerWire
import Records
import RevisionTables
import SegmentLog

// Invariants:
// - an erasure is proposed in the turn in which its check ends, so no revision comes between them
// - a revision that cannot be read counts as neither covered nor free

/// Checks whether a case hold covers a revision of a unique_id that is to be erased. It reads every
/// revision, which for a long history takes several turns.
struct CoverageCheck {
    enum Result: Equatable {
        case free
        case covered(caseName: [UInt8])
        /// The turn has no time left, or an entry cannot be read now: see `isUnfinished`.
        case undecided
    }

    /// Revisions that are looked up at once.
    private static let pageLimit: Int = 64

    /// Whether it wants to go on in the next turn.
    private(set) var isUnfinished: Bool = false
    /// No revision before `next` is covered by the holds as they were at this entry.
    private var holdsChangedAt: LogIndex = .zero
    private var next: Sequence = .zero

    /// Returns whether it was unfinished, and clears that for the next attempt.
    mutating func takeUnfinished() -> Bool {
        defer { isUnfinished = false }
        return isUnfinished
    }

    mutating func advance(
        _ key: RevisionKey, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) throws(IndexDamage) -> Result {
        let cases: CaseHolds = log.ledger.retention.cases
        guard !cases.isEmpty else { return .free }
        if cases.changedAt != holdsChangedAt { (holdsChangedAt, next) = (cases.changedAt, .zero) }
        var sequences: [Sequence] = try log.ledger.index.revisions(
            of: key, in: next..<Sequence(.max), limit: Self.pageLimit
        ).map(\.sequence)
        let isLastPage: Bool = sequences.count < Self.pageLimit
        if isLastPage { sequences = try remainingRevisions(key, &log, &turn) }
        let first: Sequence = next
        for sequence in sequences {
            let hasTime: Bool = log.bytesReadInTurn < log.settings.readBytesPerTurn
            guard hasTime || next == first else { return pause(&turn) }
            let result: Result = Self.check(sequence, cases, &log, &turn)
            guard result == .free else { return result }
            next = sequence.advanced(by: 1)
        }
        return isLastPage ? .free : pause(&turn)
    }

    private mutating func pause(_ turn: inout Turn) -> Result {
        isUnfinished = true
        turn.wantsTurn = true
        return .undecided
    }

    /// From `next` on, with those that are only proposed.
    private func remainingRevisions(
        _ key: RevisionKey, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) throws(IndexDamage) -> [Sequence] {
        // Events of the open batch are in no entry yet.
        log.closeBatch(&turn)
        var sequences: [Sequence] = []
        try log.ledger.index.visit(key, withOverlay: true) { revision in
            guard revision.sequence >= next else { return false }
            sequences.append(revision.sequence)
            return true
        }
        return sequences.reversed()
    }

    /// Whether one revision is covered.
    static func check(
        _ sequence: Sequence, _ cases: CaseHolds, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> Result {
        guard let entry = log.entry(holding: sequence, &turn) else { return .undecided }
        let bytes: Span<UInt8> = entry.bytes.span
        let recordedAt: Timestamp = entry.header.timestamp.advanced(
            byMicroseconds: Int(sequence.value - entry.header.firstSequence.value))
        let stored: StoredRecords.Stored
        do throws(EntryDefect) {
            let offset: Int = try log.offset(of: sequence, in: entry)
            let head = try StoredHead(
                decoding: bytes, at: offset, end: entry.header.bodyRange.upperBound)
            switch head.resource {
            case .auditEvent:
                stored = .record(
                    try RecordView(decoding: bytes, at: offset, end: head.range.upperBound))
            case .stub: stored = .stub(try RecordStub(decoding: bytes, in: head.range))
            case .administration, .erased, .expired, .pruned: return .free
            }
        } catch {
            turn.failure = .ledger("event \(sequence) in entry \(entry.header.index): \(error)")
            return .undecided
        }
        for row in cases.rows where row.hold.scope.covers(stored, in: bytes, recordedAt: recordedAt)
        {
            return .covered(caseName: row.hold.name)
        }
        return .free
    }
}
