import Bytes
import Ledger
import Records
import RevisionTables
import SegmentLog

// Invariants:
// - a step is completed in the turn in which the check reaches the log's end, so no revision comes between them
// - each repetition of a step is for a unique_id that has caused none before, so repetitions end

/// Finds events that come under a case hold while a step of a run is being made. The step does not
/// know of their covered revision, and would remove the earlier ones.
struct LateCoverage {
    enum Result: Equatable {
        case clear
        /// The step has to be made again.
        case found
        /// The turn has no time left, or an entry cannot be read now.
        case undecided
    }

    /// Look-ups in the index in one turn.
    private static let lookupLimit: Int = 1_024

    /// The COMPACT entry. Its step is checked up to `next`.
    private var step: LogIndex = .zero
    private var next: Sequence = .zero
    private var isFound: Bool = false
    /// The sequences of its inputs.
    private var inputs: Range<Sequence> = Sequence.zero..<Sequence.zero
    /// The unique_ids that were found, which later steps know to be held.
    private var known: Set<RevisionKey> = []
    private var knownFor: (run: LogIndex?, holds: LogIndex) = (nil, .zero)

    /// Checks the entries that were proposed since the last call.
    mutating func advance(
        _ open: OpenCompaction, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> Result {
        guard !open.cases.isEmpty else { return .clear }
        if step != open.index {
            (step, next, isFound) = (open.index, open.cases.end, false)
            inputs = Self.sequences(of: open, in: log.catalogue.archive)
        }
        let current: (LogIndex?, LogIndex) = (log.ledger.retention.run?.index, open.cases.changedAt)
        if knownFor != current { (known, knownFor) = ([], current) }
        var lookups: Int = 0
        let first: Sequence = next
        while let end = log.catalogue.lastHeader?.nextSequence, next < end {
            guard next == first || Self.hasTime(log, lookups) else {
                turn.wantsTurn = true
                return .undecided
            }
            guard let entry = log.entry(holding: next, &turn) else { return .undecided }
            do throws(EntryDefect) {
                try check(entry, open, &lookups, &log, &turn)
            } catch {
                turn.failure = .ledger("entry \(entry.header.index): \(error)")
            }
            guard turn.failure == nil else { return .undecided }
        }
        return isFound ? .found : .clear
    }

    private static func hasTime(_ log: ReplicatedLog, _ lookups: Int) -> Bool {
        lookups < lookupLimit && log.bytesReadInTurn < log.settings.readBytesPerTurn
    }

    /// Moves `next` to the end of the entry, or as far as the turn has time for.
    private mutating func check(
        _ entry: Entry, _ open: OpenCompaction, _ lookups: inout Int, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) throws(EntryDefect) {
        let bytes: Span<UInt8> = entry.bytes.span
        var records = StoredRecords(entry.header, at: 0)
        while let stored = try records.next(bytes) {
            guard records.sequence >= next, case .record(let record) = stored,
                record.revision != Revision(1)
            else { continue }
            var isCovered: Bool = false
            for scope in open.cases.scopes where !isCovered {
                isCovered = scope.covers(record, in: bytes, recordedAt: records.recordedAt)
            }
            guard isCovered else { continue }
            check(log.ledger.index.key(bytes, record.uniqueID), &log, &turn)
            lookups += 1
            next = records.sequence.advanced(by: 1)
            guard Self.hasTime(log, lookups) else { return }
        }
        next = entry.header.nextSequence
    }

    /// Notes the unique_id if the step may remove a revision of it.
    private mutating func check(_ key: RevisionKey, _ log: inout ReplicatedLog, _ turn: inout Turn)
    {
        guard !known.contains(key) else { return }
        let earlier: Sequence?
        do throws(IndexDamage) {
            earlier = try log.ledger.index.revisions(of: key, in: inputs, limit: 1).first?.sequence
        } catch {
            turn.failure = .index(error.reason)
            return
        }
        guard let earlier else { return }
        // The step has found that revision itself, and keeps all of them.
        if case .covered = CoverageCheck.check(earlier, log.ledger.retention.cases, &log, &turn) {
            return
        }
        known.insert(key)
        isFound = true
    }

    /// Those of the step's inputs, or all below its cut if this node lacks the inputs.
    private static func sequences(of open: OpenCompaction, in archive: Manifest) -> Range<Sequence>
    {
        let inputs: [Digest] = open.compaction.inputs
        guard let first = archive.segments.firstIndex(where: { $0.digest == inputs.first }),
            let last = archive.segments[first...].first(where: { $0.digest == inputs.last })
        else { return .zero..<open.compaction.cut }
        return archive.segments[first].firstSequence..<last.nextSequence
    }
}
