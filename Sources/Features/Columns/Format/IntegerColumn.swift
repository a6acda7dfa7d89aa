import Bytes
private import CSearch

/// How the numbers of a column are packed: each is `minimum` plus a multiple of `scale`, and the
/// multiplier takes 0, 1, 2, 4 or 8 bytes.
struct IntegerLayout: Equatable, Sendable {
    let minimum: UInt64
    let maximum: UInt64
    let scale: UInt64

    init(of values: [UInt64]) {
        let minimum: UInt64 = values.min() ?? 0
        var divisor: UInt64 = 0
        for value in values {
            var other: UInt64 = value - minimum
            while divisor != 0 { (other, divisor) = (divisor, other % divisor) }
            divisor = other
            if divisor == 1 { break }
        }
        self.minimum = minimum
        maximum = values.max() ?? 0
        scale = max(divisor, 1)
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        minimum = try cursor.integer(bytes)
        maximum = try cursor.integer(bytes)
        scale = try cursor.integer(bytes)
        guard minimum <= maximum, scale > 0 else { throw ByteDefect(offset: cursor.offset) }
    }

    func append(to bytes: inout [UInt8]) {
        for number in [minimum, maximum, scale] { bytes.append(littleEndian: number) }
    }

    var width: Int {
        switch (maximum - minimum) / scale {
        case 0: 0
        case ...0xFF: 1
        case ...0xFFFF: 2
        case ...0xFFFF_FFFF: 4
        default: 8
        }
    }

    /// The stored form: the lowest byte of every row, then the next byte of every row, and so on. The
    /// upper bytes change slowly, and compress well so. Rows without a value get the minimum.
    func planes(of values: [UInt64], at rows: [Int32], rowCount: Int) -> [UInt8] {
        let width: Int = width
        var planes = [UInt8](repeating: 0, count: width * rowCount)
        do {
            var span: MutableSpan<UInt8> = planes.mutableSpan
            for index in 0..<values.count {
                var packed: UInt64 = values[index] - minimum
                if scale > 1 { packed /= scale }
                for plane in 0..<width {
                    span[plane &* rowCount &+ Int(rows[index])] = UInt8(truncatingIfNeeded: packed)
                    packed &>>= 8
                }
            }
        }
        return planes
    }

    /// Little-endian multipliers from the stored form. Zeros follow, so that readers can take whole
    /// words of rows, and 8 bytes for any row.
    func interleave(_ planes: [UInt8]) -> [UInt8] {
        let width: Int = width
        let rowCount: Int = planes.count / max(width, 1)
        let byteCount: Int = 64 * RowSet.wordCount(rowCount: rowCount) * width + 8
        var packed = [UInt8](repeating: 0, count: byteCount)
        unsafe daybook_interleave(planes, rowCount, width, &packed)
        return packed
    }
}

/// A decoded column: one number for each row of a block.
@usableFromInline
package struct IntegerColumn {
    /// The packed values, as `IntegerLayout.interleave` returns them.
    @usableFromInline let packed: [UInt8]
    @usableFromInline let minimum: UInt64
    @usableFromInline let scale: UInt64
    @usableFromInline let width: Int
    /// The greatest multiplier of that width.
    @usableFromInline let mask: UInt64

    init(layout: IntegerLayout, packed: [UInt8]) {
        self.packed = packed
        (minimum, scale, width) = (layout.minimum, layout.scale, layout.width)
        mask = UInt64.max >> (64 - 8 * width)
    }

    @inlinable
    package subscript(row: Int) -> UInt64 {
        let offset: Int = row &* width
        precondition(UInt(bitPattern: offset) <= UInt(bitPattern: packed.count &- 8), "no such row")
        let word: UInt64 = unsafe packed.withUnsafeBytes {
            unsafe $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        }
        return minimum &+ scale &* (word & mask)
    }

    /// Maps times to numbers in the same order.
    @inlinable
    package static func number(ofTime microseconds: Int64) -> UInt64 {
        UInt64(bitPattern: microseconds) ^ 0x8000_0000_0000_0000
    }

    @inlinable
    package static func microseconds(ofNumber number: UInt64) -> Int64 {
        Int64(bitPattern: number ^ 0x8000_0000_0000_0000)
    }

    /// The rows whose number is in `range`.
    func select(_ rows: RowSet, within range: ClosedRange<UInt64>) -> RowSet {
        guard range.upperBound >= minimum else { return rows.cleared }
        let below: UInt64 = max(range.lowerBound, minimum) - minimum
        let low: UInt64 = below / scale + (below.isMultiple(of: scale) ? 0 : 1)
        let high: UInt64 = min((range.upperBound - minimum) / scale, mask)
        guard low <= high else { return rows.cleared }
        guard width > 0 else { return rows }
        var words: [UInt64] = rows.words
        let count: Int = words.count
        precondition(64 * count * width <= packed.count, "\(count) words of another block")
        unsafe daybook_select(packed, width, low, high, &words, count)
        return RowSet(words: words)
    }

    /// The rows whose number is an index at which `accepted` is true.
    func select(_ rows: RowSet, accepted: [Bool]) -> RowSet {
        if let first = accepted.firstIndex(of: true), let last = accepted.lastIndex(of: true),
            !accepted[first...last].contains(false)
        {
            return select(rows, within: UInt64(first)...UInt64(last))
        }
        let count = UInt64(accepted.count)
        var result: [UInt64] = rows.words
        do {
            var words: MutableSpan<UInt64> = result.mutableSpan
            for index in 0..<words.count {
                var (rest, found): (UInt64, UInt64) = (words[index], 0)
                while rest != 0 {
                    let bit: Int = rest.trailingZeroBitCount
                    let code: UInt64 = self[index &<< 6 &+ bit]
                    let isAccepted: Bool = code < count && accepted[Int(truncatingIfNeeded: code)]
                    found |= (isAccepted ? 1 : 0) &<< UInt64(truncatingIfNeeded: bit)
                    rest &= rest &- 1
                }
                words[index] = found
            }
        }
        return RowSet(words: result)
    }
}
