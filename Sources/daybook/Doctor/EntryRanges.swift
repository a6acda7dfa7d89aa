/// Ranges of entries as `damaged_entries` has them: `1-812 2077-3011`.
struct EntryRanges: Equatable, Sendable {
    private let ranges: [ClosedRange<UInt64>]

    /// What is no range is passed over.
    init(_ text: String) {
        ranges = text.split(separator: " ").compactMap { part in
            let ends = part.split(separator: "-").compactMap { UInt64($0) }
            guard ends.count == 2, ends[0] <= ends[1] else { return nil }
            return ends[0]...ends[1]
        }
    }

    var isEmpty: Bool { ranges.isEmpty }

    func overlaps(_ other: EntryRanges) -> Bool {
        ranges.contains { range in other.ranges.contains { $0.overlaps(range) } }
    }
}
