import Bytes
package import SegmentLog

/// The bytes that archived segments take on this node's disk, which compression makes fewer than the
/// manifest says. A segment counts as uncompressed until it is measured, moments after a start.
package struct StoredSizes: Sendable {
    private struct Row {
        let byteCount: Int
        let savedByteCount: Int
    }

    /// The measured sizes, keyed by the segment's digest.
    private var rows: [Digest: Row] = [:]
    /// The bytes that compression saves in the whole archive.
    package private(set) var savedByteCount: Int = 0

    package func byteCount(of segment: SegmentDescriptor) -> Int {
        rows[segment.digest]?.byteCount ?? segment.byteCount
    }

    func isMeasured(_ segment: SegmentDescriptor) -> Bool { rows[segment.digest] != nil }

    mutating func note(_ byteCount: Int, of segment: SegmentDescriptor) {
        let row = Row(byteCount: byteCount, savedByteCount: segment.byteCount - byteCount)
        let old: Row? = rows.updateValue(row, forKey: segment.digest)
        savedByteCount += row.savedByteCount - (old?.savedByteCount ?? 0)
    }

    mutating func forget(_ segment: SegmentDescriptor) {
        savedByteCount -= rows.removeValue(forKey: segment.digest)?.savedByteCount ?? 0
    }

    /// Forgets all segments but those with these digests.
    mutating func keep(_ digests: Set<Digest>) {
        rows = rows.filter { digests.contains($0.key) }
        savedByteCount = rows.values.reduce(0) { $0 + $1.savedByteCount }
    }
}

extension Replica {
    package var storedSizes: StoredSizes { log.storedSizes }
}
