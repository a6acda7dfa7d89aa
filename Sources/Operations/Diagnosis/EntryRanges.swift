/// Ranges of entries as `damaged_entries` has them: `1-812 2077-3011`.
package struct EntryRanges: Equatable, Sendable, CustomStringConvertible {
    private let ranges: [ClosedRange<UInt64>]

    /// Parses ranges such as `3-7 9-9`, skipping malformed ones.
    package init(_ text: String) {
        ranges = text.split(separator: " ").compactMap { part in
            let ends = part.split(separator: "-").compactMap { UInt64($0) }
            guard ends.count == 2, ends[0] <= ends[1] else { return nil }
            return ends[0]...ends[1]
        }
    }

    private init(ranges: [ClosedRange<UInt64>]) { self.ranges = ranges }

    package var isEmpty: Bool { ranges.isEmpty }

    package var description: String {
        ranges.map { "\($0.lowerBound)-\($0.upperBound)" }.joined(separator: " ")
    }

    package func overlaps(_ other: EntryRanges) -> Bool {
        ranges.contains { range in other.ranges.contains { $0.overlaps(range) } }
    }

    package func intersection(_ other: EntryRanges) -> EntryRanges {
        EntryRanges(
            ranges: ranges.flatMap { range in
                other.ranges.filter { $0.overlaps(range) }.map { $0.clamped(to: range) }
            })
    }

    /// Whether each range of `other` lies within one of these.
    package func covers(_ other: EntryRanges) -> Bool {
        other.ranges.allSatisfy { range in
            ranges.contains { $0.contains(range.lowerBound) && $0.contains(range.upperBound) }
        }
    }
}
