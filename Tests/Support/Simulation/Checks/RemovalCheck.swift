import Records
package import SegmentLog

/// Removal records say exactly what was removed, and no stub lacks one.
package struct RemovalCheck {
    private var ranges: Set<RemovalRange> = []
    /// The first record that was not true at its entry.
    private var violation: Violation?

    /// Holds the records of an entry against `model`, which has applied it. `isVoid`: the entry
    /// ended no compaction.
    mutating func add(
        _ records: [RemovalRecord], of entry: LogIndex, isVoid: Bool, model: RetentionModel,
        rows: [LogAudit.Row]
    ) {
        for range in records.flatMap(\.ranges) {
            ranges.insert(range)
            let expected: RemovalBitmaps = Self.bitmaps(range.sequences) {
                model.remainsInOutputs(of: rows[$0], at: $0)
            }
            guard violation == nil, isVoid || expected.range != range else { continue }
            violation = Violation(
                "entry \(entry) records removals in \(range.sequences) that did not happen so")
        }
    }

    /// Takes records from files that lack entries, so that no model can follow them.
    mutating func add(_ records: [RemovalRecord]) { ranges.formUnion(records.flatMap(\.ranges)) }

    /// No record excuses an event that was live or held. Needs the entries as they were proposed.
    func checkRecords() throws(Violation) {
        if let violation { throw violation }
    }

    /// Every segment with stubs has a record of exactly these. `rows` are those of the node's files.
    package func checkStubs(_ rows: [LogAudit.Row], in archive: Manifest) throws(Violation) {
        for segment in archive.segments {
            let found: RemovalBitmaps = Self.bitmaps(segment.firstSequence..<segment.nextSequence) {
                rows[$0].remains
            }
            guard !found.hasStubs || ranges.contains(found.range) else {
                throw Violation("no removal record covers the stubs of \(segment.file)")
            }
        }
    }

    private static func bitmaps(
        _ sequences: Range<Sequence>, remains: (Int) -> LogAudit.Remains
    ) -> RemovalBitmaps {
        var bitmaps = RemovalBitmaps(sequences)
        for value in sequences.lowerBound.value..<sequences.upperBound.value {
            switch remains(Int(value)) {
            case .whole: break
            case .compacted: bitmaps.insert(Resource.stub, at: Sequence(value))
            case .erased: bitmaps.insert(Resource.erased, at: Sequence(value))
            case .expired: bitmaps.insert(Resource.expired, at: Sequence(value))
            }
        }
        return bitmaps
    }
}
