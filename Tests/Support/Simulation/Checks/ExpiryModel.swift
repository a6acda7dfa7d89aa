import Records

/// Which events the steps of the policy `expire` take, worked out from the committed rows.
struct ExpiryModel {
    /// The sequences that an expiry step covers, and the events that it must keep.
    struct Step {
        let compaction: Records.Compaction
        let sequences: Range<Int>
        /// The ranges of the step's removal records: they tell where its outputs begin.
        let ranges: [RemovalRange]
        let isErased: ([UInt8]) -> Bool
        let isHeld: (Int) -> Bool
    }

    /// The COMPACT entry that took each sequence.
    private(set) var expired: [Int: LogIndex] = [:]
    /// The unique_ids that lost a revision, also by a step that was undone.
    private(set) var touched: Set<[UInt8]> = []
    /// Administrative events that can expire: only an output that begins at or before this sequence
    /// drops them. Records of one entry go together.
    private var administration: [Int: Sequence] = [:]

    mutating func allow(_ sequences: Range<Sequence>, from first: Sequence = Sequence(.max)) {
        for value in sequences.lowerBound.value..<sequences.upperBound.value {
            administration[Int(value)] = first
        }
    }

    /// Removal records expire only in an output that can restate all their ranges, also those for
    /// removal rows. A record that tells readers to start again stays.
    mutating func allow(_ sequences: Range<Sequence>, ofRemovals records: [RemovalRecord]) {
        guard records.allSatisfy({ $0.restart == nil }) else { return }
        let starts = records.flatMap(\.ranges).map(\.first)
        let listed = records.flatMap(\.readers.groups).flatMap(\.ranges).map(\.lowerBound)
        allow(sequences, from: (starts + listed).min() ?? Sequence(.max))
    }

    /// Returns the revisions that become compacted stubs, because their unique_id goes on.
    mutating func take(_ step: Step, at index: LogIndex, rows: [LogAudit.Row]) -> [Int] {
        let cut: Int = min(Int(step.compaction.cut.value), rows.count)
        var newest: [[UInt8]: Timestamp] = [:]
        for sequence in 0..<cut where !rows[sequence].isAdministration && expired[sequence] == nil {
            newest[rows[sequence].uniqueID] = rows[sequence].recordedAt
        }
        var stubs: [Int] = []
        for sequence in step.sequences.clamped(to: 0..<cut) where expired[sequence] == nil {
            let row: LogAudit.Row = rows[sequence]
            if row.isAdministration {
                if drops(administration: sequence, row, step) { expired[sequence] = index }
                continue
            }
            let bound: Timestamp = Self.bound(of: row, step.compaction)
            guard row.recordedAt < bound, !step.isErased(row.uniqueID), !step.isHeld(sequence)
            else { continue }
            if newest[row.uniqueID] ?? row.recordedAt >= bound {
                stubs.append(sequence)
            } else {
                expired[sequence] = index
                touched.insert(row.uniqueID)
            }
        }
        return stubs
    }

    mutating func undo(after kept: LogIndex) { expired = expired.filter { $0.value <= kept } }

    private func drops(administration sequence: Int, _ row: LogAudit.Row, _ step: Step) -> Bool {
        guard let first = administration[sequence], row.recordedAt < step.compaction.timeBound
        else { return false }
        let output: RemovalRange? = step.ranges.first {
            $0.sequences.contains(Sequence(UInt64(sequence)))
        }
        return first == Sequence(.max) || output.map { $0.first <= first } ?? false
    }

    private static func bound(of row: LogAudit.Row, _ step: Records.Compaction) -> Timestamp {
        let own: ApplicationBound? = step.expiry?.applications.first { application in
            row.foreignOwner.map { UInt32($0) == application.number }
                ?? row.application.elementsEqual(application.slug.utf8)
        }
        return max(own?.timeBound ?? step.timeBound, step.timeBound)
    }
}
