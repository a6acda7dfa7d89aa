import Crypto
import Records
package import SegmentInspection
package import SegmentLog

// Invariants:
// - no intact entry of the damaged file is lost
// - a result either has the manifest's digest, or has more intact entries, each from a copy whose own
//   manifest names the same digest

/// Puts an archived segment together from the intact entries of several copies.
package struct SegmentMerge {
    package private(set) var bytes: [UInt8]
    package private(set) var isWhole: Bool
    /// Whether a copy has added anything.
    package private(set) var hasGained: Bool = false
    private let file: SegmentFile
    private let segment: SegmentDescriptor

    /// nil for a segment of the tail, which no backup has.
    package init?(_ file: SegmentFile, on disk: some Disk) throws(DiskError) {
        guard let segment = file.descriptor else { return nil }
        (self.file, self.segment) = (file, segment)
        bytes = try SegmentBytes.contents(of: file, on: disk) ?? []
        isWhole = SourceSegments.digest(of: bytes) == segment.digest
    }

    package mutating func add(from copy: some Disk) {
        guard !isWhole, let other = try? SegmentBytes.contents(of: file, on: copy) else { return }
        if SourceSegments.digest(of: other) == segment.digest {
            return (bytes, isWhole, hasGained) = (other, true, true)
        }
        guard let manifest = try? Manifest.load(from: copy, SHA256()),
            manifest.segments.contains(where: { $0.digest == segment.digest })
        else { return }
        let own = intactRanges(in: bytes)
        var merged = segment.header(after: file.previous).encoded
        merged += repeatElement(0, count: max(segment.byteCount - merged.count, 0))
        for range in intactRanges(in: other) { merged[range] = other[range] }
        for range in own { merged[range] = bytes[range] }
        let found = intactRanges(in: merged)
        isWhole = SourceSegments.digest(of: merged) == segment.digest
        // Valid checksums throughout, with another digest, are an edit.
        let hasGap = found.reduce(file.headerByteCount) { $0 + $1.count } < merged.count
        if isWhole || hasGap && Set(found).isStrictSuperset(of: own) {
            (bytes, hasGained) = (merged, true)
        }
    }

    private func intactRanges(in bytes: [UInt8]) -> [Range<Int>] {
        var ranges: [Range<Int>] = []
        var entries = SegmentEntries(bytes.span, file: file)
        while let step = entries.next(bytes.span) {
            guard case .entry(let entry, let offset) = step else { continue }
            ranges.append(offset..<offset + entry.byteCount)
        }
        return ranges.filter { $0.upperBound <= segment.byteCount }
    }
}
