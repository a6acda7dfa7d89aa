import Bytes
import Records

/// The newest removal records of each segment, as far as this node has applied or audited them.
struct KnownRemovals {
    /// Older records of a segment are forgotten. Each names all stubs, so one would do.
    static let keptPerSegment = 4

    /// The removal records, keyed by the segment's first sequence, newest first.
    private var records: [Sequence: [RecordedRemoval]] = [:]

    mutating func insert(_ removals: [RecordedRemoval]) {
        for removal in removals {
            if removal.range.expired != nil { forget(mergedBy: removal) }
            var known: [RecordedRemoval] = records[removal.range.first] ?? []
            guard !known.contains(removal) else { continue }
            known.insert(removal, at: known.count { $0.index > removal.index })
            records[removal.range.first] = Array(known.prefix(Self.keptPerSegment))
        }
    }

    /// The range of a merged segment replaces those of its inputs.
    private mutating func forget(mergedBy removal: RecordedRemoval) {
        let merged: Range<Sequence> = removal.range.sequences
        records = records.filter { first, known in
            first == merged.lowerBound || !merged.contains(first)
                || known.contains { $0.index >= removal.index }
        }
    }

    /// nil if a record names exactly these stubs.
    func alteration(of stubs: RemovalRange) -> Alteration? {
        let known: [RemovalRange] = records[stubs.first]?.map(\.range) ?? []
        guard !known.contains(stubs) else { return nil }
        let newest: RemovalRange? = known.first
        var (found, expected): (Digest?, Digest?) = (stubs.compacted, newest?.compacted)
        if stubs.expired != newest?.expired {
            (found, expected) = (stubs.expired, newest?.expired)
        } else if found == expected {
            (found, expected) = (stubs.erased, newest?.erased)
        }
        return Alteration(
            .unrecorded, at: stubs.first, found: found ?? .zero, expected: expected ?? .zero)
    }
}
