package import Records
package import SegmentLog

/// Finds the revisions that a policy by age keeps for the sake of others of their unique_id.
///
/// A revision is *continued* past a bound if it was recorded before that, and a later one below the
/// cut was not. That depends only on later rows, and a run removes rows from the oldest on. So a node
/// that restarts in the middle of a run finds the same for the segments that are left.
///
/// Rows under the key of a content are a subset of a unique_id's, so they add nothing wrong.
package struct ContinuedPass {
    /// A time bound, and the first event that was not recorded before it.
    package struct Bound: Equatable, Sendable {
        package let time: Timestamp
        package let sequence: Sequence

        package init(time: Timestamp, sequence: Sequence) {
            self.time = time
            self.sequence = sequence
        }
    }

    package struct Result: Sendable {
        /// In ascending order.
        fileprivate let bounds: [Bound]
        /// One set for each bound.
        fileprivate var continued: [SequenceBits]
        /// One set for each bound: the stops that a late start of theirs continues past it.
        fileprivate var stops: [SequenceBits]
        /// All revisions of the unique_ids that have a covered one.
        package fileprivate(set) var pinned: SequenceBits = .init()
        /// The revisions that are not their event's current one.
        package fileprivate(set) var outdated: SequenceBits = .init()

        /// The latest bound past which each of the events in `range` is continued.
        package func continued(in range: Range<Sequence>) -> [Sequence: Timestamp] {
            latestBounds(of: continued, in: range)
        }

        /// The same for stops, counting only their late starts.
        package func continuedStops(in range: Range<Sequence>) -> [Sequence: Timestamp] {
            latestBounds(of: stops, in: range)
        }

        private func latestBounds(
            of sets: [SequenceBits], in range: Range<Sequence>
        ) -> [Sequence: Timestamp] {
            var latest: [Sequence: Timestamp] = [:]
            for (bound, bits) in zip(bounds, sets) {
                for sequence in bits.elements(in: range) { latest[sequence] = bound.time }
            }
            return latest
        }
    }

    private var rows: RowPass
    private let covered: SequenceBits
    private var result: Result
    /// The key that the pass is at, and its rows so far.
    private var key: RevisionKey?
    private var revisions: [Sequence] = []
    /// The last of those rows that is no late start.
    private var current: Sequence?

    /// `covered`: the events that a hold covers. Throws like `RowPass`.
    package init(
        _ tables: IndexTables, tail: SegmentRows? = nil, cut: Sequence, bounds: [Bound],
        covered: SequenceBits = SequenceBits(), disk: some Disk
    ) throws(IndexFailure) {
        rows = try RowPass(tables, tail: tail, cut: cut, disk: disk)
        self.covered = covered
        let empty = [SequenceBits](repeating: SequenceBits(), count: bounds.count)
        result = Result(bounds: bounds.sorted { $0.time < $1.time }, continued: empty, stops: empty)
    }

    /// Handles about `byteBudget` bytes of rows; nil until all are handled.
    package mutating func step(byteBudget: Int, disk: some Disk) throws(IndexFailure) -> Result? {
        var next: RowPass = rows
        let isDone: Bool = try next.step(byteBudget: byteBudget, disk: disk) { row in
            if row.key != key { finishKey() }
            key = row.key
            revisions.append(row.sequence)
            if let outdated = row.isLateStart ? row.sequence : current {
                result.outdated.insert(outdated)
            }
            if row.isLateStart { keepStop(of: row.sequence) } else { current = row.sequence }
        }
        rows = next
        guard isDone else { return nil }
        finishKey()
        return result
    }

    private mutating func keepStop(of lateStart: Sequence) {
        let passed = result.bounds.partitionPoint { $0.sequence <= lateStart }
        guard passed > 0, let current, current < result.bounds[passed - 1].sequence else { return }
        result.stops[passed - 1].insert(current)
    }

    private mutating func finishKey() {
        current = nil
        defer { revisions.removeAll(keepingCapacity: true) }
        if !covered.isEmpty, revisions.contains(where: { covered[$0] }) {
            for sequence in revisions { result.pinned.insert(sequence) }
        }
        guard revisions.count > 1, let newest = revisions.last else { return }
        let passed: Int = result.bounds.partitionPoint { $0.sequence <= newest }
        guard passed > 0 else { return }
        let end: Sequence = result.bounds[passed - 1].sequence
        for sequence in revisions where sequence < end {
            result.continued[passed - 1].insert(sequence)
        }
    }
}
