/// A set of a block's rows, one bit each. Sets that are combined belong to the same block.
@usableFromInline
package struct RowSet: Equatable, Sendable {
    /// Bit `i` of word `w` stands for row 64 `w` + `i`.
    @usableFromInline package var words: [UInt64]

    init(words: [UInt64]) { self.words = words }

    /// The rows in `range`, of a block with `rowCount` rows.
    init(_ range: Range<Int>, rowCount: Int) {
        words = [UInt64](repeating: 0, count: Self.wordCount(rowCount: rowCount))
        guard !range.isEmpty else { return }
        let (first, last): (Int, Int) = (range.lowerBound, range.upperBound - 1)
        for index in (first >> 6)...(last >> 6) { words[index] = .max }
        words[first >> 6] &= UInt64.max << (first & 63)
        words[last >> 6] &= UInt64.max >> (63 - last & 63)
    }

    static func wordCount(rowCount: Int) -> Int { (rowCount + 63) >> 6 }

    /// The empty set of the same block.
    var cleared: RowSet { RowSet(words: [UInt64](repeating: 0, count: words.count)) }

    package var isEmpty: Bool { words.allSatisfy { $0 == 0 } }
    package var count: Int { words.reduce(0) { $0 &+ $1.nonzeroBitCount } }

    @inlinable
    package func contains(_ row: Int) -> Bool {
        words[row &>> 6] &>> UInt64(truncatingIfNeeded: row) & 1 != 0
    }

    package mutating func insert(_ row: Int) { words[row >> 6] |= 1 << (row & 63) }
    package mutating func remove(_ row: Int) { words[row >> 6] &= ~(1 << (row & 63)) }

    package func union(_ other: RowSet) -> RowSet { combined(with: other) { $0 | $1 } }
    package func intersection(_ other: RowSet) -> RowSet { combined(with: other) { $0 & $1 } }
    package func subtracting(_ other: RowSet) -> RowSet { combined(with: other) { $0 & ~$1 } }

    @inline(__always)
    private func combined(with other: RowSet, _ combine: (UInt64, UInt64) -> UInt64) -> RowSet {
        var result: [UInt64] = words
        do {
            var span: MutableSpan<UInt64> = result.mutableSpan
            for index in 0..<span.count { span[index] = combine(span[index], other.words[index]) }
        }
        return RowSet(words: result)
    }

    /// The lowest row in `range`, or if `isFalling` the highest.
    package func first(in range: Range<Int>, isFalling: Bool) -> Int? {
        var (low, high): (Int, Int) = (range.lowerBound, range.upperBound - 1)
        while low <= high {
            if isFalling {
                let word: UInt64 = words[high >> 6] << (63 - high & 63)
                high -= word == 0 ? high & 63 + 1 : word.leadingZeroBitCount
                if word != 0 { return low <= high ? high : nil }
            } else {
                let word: UInt64 = words[low >> 6] >> (low & 63)
                low += word == 0 ? 64 - low & 63 : word.trailingZeroBitCount
                if word != 0 { return low <= high ? low : nil }
            }
        }
        return nil
    }

    /// All rows, in ascending order or if `isFalling` in descending order.
    package func rows(isFalling: Bool) -> [Int32] {
        var rows = [Int32](repeating: 0, count: count)
        do {
            var span: MutableSpan<Int32> = rows.mutableSpan
            var next: Int = 0
            for index in 0..<words.count {
                var word: UInt64 = words[index]
                while word != 0 {
                    span[next] = Int32(truncatingIfNeeded: index &<< 6 &+ word.trailingZeroBitCount)
                    next &+= 1
                    word &= word &- 1
                }
            }
        }
        if isFalling { rows.reverse() }
        return rows
    }
}
