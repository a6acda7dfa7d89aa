/// Rising sequences for a message: counts all of them, and keeps the first ranges.
struct SequenceList {
    /// Ranges that are kept and shown. Further ones are only counted.
    private static let rangeLimit: Int = 20

    private(set) var count: UInt64 = 0
    private var ranges: [Range<UInt64>] = []
    private var omittedCount: Int = 0
    private var end: UInt64?

    init(_ ranges: [Range<UInt64>] = []) {
        for range in ranges { append(range) }
    }

    var isEmpty: Bool { count == 0 }
    var first: UInt64? { ranges.first?.lowerBound }

    mutating func append(_ sequence: UInt64) { append(sequence..<(sequence + 1)) }

    mutating func append(_ range: Range<UInt64>) {
        guard !range.isEmpty else { return }
        count &+= range.upperBound - range.lowerBound
        defer { end = range.upperBound }
        if end == range.lowerBound {
            guard omittedCount == 0, let last = ranges.popLast() else { return }
            ranges.append(last.lowerBound..<range.upperBound)
        } else if ranges.count < Self.rangeLimit {
            ranges.append(range)
        } else {
            omittedCount += 1
        }
    }

    /// `7`, `9 to 12`, and how many more there are.
    var words: [String] {
        let shown: [String] = ranges.map { range in
            range.upperBound - range.lowerBound == 1
                ? "\(range.lowerBound)" : "\(range.lowerBound) to \(range.upperBound - 1)"
        }
        return shown + (omittedCount > 0 ? ["and \(omittedCount) more places"] : [])
    }

    var text: String { words.joined(separator: ", ") }
}
