import Bytes
import Records

/// The newest removal records of each segment, as far as this node has applied or audited them.
struct KnownRemovals {
    /// Older records of a segment are forgotten. Each names all stubs, so one would do.
    static let keptPerSegment = 4

    /// By the segment's first sequence, newest first.
    private var records: [Sequence: [RecordedRemoval]] = [:]

    mutating func insert(_ removals: [RecordedRemoval]) {
        for removal in removals {
            var known: [RecordedRemoval] = records[removal.range.first] ?? []
            guard !known.contains(removal) else { continue }
            known.insert(removal, at: known.count { $0.index > removal.index })
            records[removal.range.first] = Array(known.prefix(Self.keptPerSegment))
        }
    }

    /// nil if a record names exactly these stubs.
    func alteration(of stubs: RemovalRange) -> Alteration? {
        let known: [RemovalRange] = records[stubs.first]?.map(\.range) ?? []
        guard !known.contains(stubs) else { return nil }
        let (found, expected): (Digest, Digest?) =
            known.first?.compacted == stubs.compacted
            ? (stubs.erased, known.first?.erased) : (stubs.compacted, known.first?.compacted)
        return Alteration(.unrecorded, at: stubs.first, found: found, expected: expected ?? .zero)
    }
}
