import Bytes
package import Records
package import SegmentLog

// Invariants:
// - `segments` are all of the archive that an expiry has changed, in order
// - a table whose stamp is that of its range has no row of an expired event
// - in any other table, a mask covers every such row
// - a table that was written since an event was added to `erased` has no row of it

/// The rows that tables still have although their events expired or were erased. Look-ups, merges and passes skip
/// them, so a long run rewrites no table before its end.
///
/// Only `erased` is stored (`ErasedRows`). A table's header has a *stamp* of the segments that it agrees with, and
/// a start reads the segments of tables with another stamp.
package struct ExpiredRows: Equatable, Sendable {
    /// A segment that an expiry has changed.
    package struct Segment: Equatable, Sendable {
        package let sequences: Range<Sequence>
        /// Part of the file's digest.
        let fingerprint: UInt64

        package init(sequences: Range<Sequence>, fingerprint: UInt64) {
            self.sequences = sequences
            self.fingerprint = fingerprint
        }

        package static func all(in archive: Manifest) -> [Segment] {
            archive.segments.filter { $0.hasExpiry && $0.firstSequence < $0.nextSequence }.map {
                Segment(
                    sequences: $0.firstSequence..<$0.nextSequence, fingerprint: $0.digest.start.0)
            }
        }
    }

    private struct Mask: Equatable, Sendable {
        let segment: Segment
        /// The events that keep their rows.
        let survivors: SequenceBits
    }

    private var segments: [Segment] = []
    private var masks: [Mask] = []
    /// Erased events that may still have rows, in ascending order.
    package private(set) var erased: [Sequence] = []

    package init() {}

    package var isEmpty: Bool { masks.isEmpty && erased.isEmpty }

    func contains(_ sequence: Sequence) -> Bool {
        if !erased.isEmpty, hasErased(in: sequence..<sequence.advanced(by: 1)) { return true }
        guard !masks.isEmpty, let mask = firstMask(endingAfter: sequence) else { return false }
        return mask.segment.sequences.contains(sequence) && !mask.survivors[sequence]
    }

    private func hasErased(in range: Range<Sequence>) -> Bool {
        let offset = erased.partitionPoint { $0 < range.lowerBound }
        return offset < erased.count && erased[offset] < range.upperBound
    }

    mutating func insert(erased sequences: [Sequence]) {
        erased = Set(erased + sequences).sorted()
    }

    /// Whether rows of `range` may be expired.
    func overlaps(_ range: Range<Sequence>) -> Bool {
        firstMask(endingAfter: range.lowerBound)?.segment.sequences.overlaps(range) ?? false
    }

    /// Stands for the changed segments that overlap `range`; 0 if there are none.
    package func stamp(of range: Range<Sequence>) -> UInt64 {
        let start: Int = segments.partitionPoint { $0.sequences.upperBound <= range.lowerBound }
        let end: Int = segments.partitionPoint { $0.sequences.lowerBound < range.upperBound }
        return segments[start..<end].reduce(0) { $0 &+ $1.fingerprint }
    }

    func needsPurge(_ table: IndexTable) -> Bool {
        isStale(table) || hasErased(in: table.sequences)
    }

    package func isStale(_ table: IndexTable) -> Bool {
        table.header.expiryStamp != stamp(of: table.sequences)
    }

    /// The same for an archive whose changed segments are `next`. `survivors` reads a segment; it
    /// is asked only about new ones that overlap a stale table.
    package func following<Failure: Error>(
        _ next: [Segment], tables: [IndexTable],
        survivors: (Segment) throws(Failure) -> SequenceBits
    ) throws(Failure) -> ExpiredRows {
        var result = ExpiredRows()
        (result.segments, result.erased) = (next, erased)
        let stale: [IndexTable] = tables.filter(result.isStale)
        for segment in next {
            guard stale.contains(where: { $0.sequences.overlaps(segment.sequences) }) else {
                continue
            }
            let first: Sequence = segment.sequences.lowerBound
            let offset: Int = segments.partitionPoint { $0.sequences.lowerBound < first }
            if offset == segments.count || segments[offset] != segment {
                result.masks.append(Mask(segment: segment, survivors: try survivors(segment)))
            } else if let mask = firstMask(endingAfter: first), mask.segment == segment {
                result.masks.append(mask)
            }
        }
        return result
    }

    /// Drops what none of `tables` needs, now that one was written for `range`.
    mutating func release(_ range: Range<Sequence>, unusedBy tables: [IndexTable]) {
        erased.removeAll(where: range.contains)
        guard !masks.isEmpty else { return }
        let stale: [IndexTable] = tables.filter(isStale)
        masks.removeAll { mask in !stale.contains { $0.sequences.overlaps(mask.segment.sequences) }
        }
    }

    private func firstMask(endingAfter sequence: Sequence) -> Mask? {
        let offset: Int = masks.partitionPoint { $0.segment.sequences.upperBound <= sequence }
        return offset < masks.count ? masks[offset] : nil
    }
}
