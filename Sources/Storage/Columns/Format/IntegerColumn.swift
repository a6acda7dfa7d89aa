import Bytes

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

    /// Little-endian multipliers from the stored form.
    func interleave(_ planes: [UInt8]) -> [UInt8] {
        let width: Int = width
        guard width > 1 else { return planes }
        let rowCount: Int = planes.count / width
        var packed = [UInt8](repeating: 0, count: planes.count)
        do {
            var span: MutableSpan<UInt8> = packed.mutableSpan
            for plane in 0..<width {
                for row in 0..<rowCount {
                    span[row &* width &+ plane] = planes[plane &* rowCount &+ row]
                }
            }
        }
        return packed
    }
}

/// A decoded column: one number for each row of a block.
@usableFromInline
package struct IntegerColumn {
    let layout: IntegerLayout
    /// `layout.width` bytes for each row.
    let packed: [UInt8]

    /// Maps times to numbers in the same order.
    @inlinable
    package static func number(ofTime microseconds: Int64) -> UInt64 {
        UInt64(bitPattern: microseconds) ^ 0x8000_0000_0000_0000
    }

    @inlinable
    package static func microseconds(ofNumber number: UInt64) -> Int64 {
        Int64(bitPattern: number ^ 0x8000_0000_0000_0000)
    }

    func select(_ rows: RowSet, within range: ClosedRange<UInt64>) -> RowSet {
        let (first, span): (UInt64, UInt64) = (
            range.lowerBound, range.upperBound - range.lowerBound
        )
        return select(rows) { $0 &- first <= span }
    }

    /// The rows whose number is an index at which `accepted` is true.
    func select(_ rows: RowSet, accepted: [Bool]) -> RowSet {
        let count = UInt64(accepted.count)
        return select(rows) { $0 < count && accepted[Int(truncatingIfNeeded: $0)] }
    }

    @inline(__always)
    private func select(_ rows: RowSet, _ test: (UInt64) -> Bool) -> RowSet {
        switch layout.width {
        case 0: test(layout.minimum) ? rows : rows.cleared
        case 1: select(rows, as: UInt8.self, test)
        case 2: select(rows, as: UInt16.self, test)
        case 4: select(rows, as: UInt32.self, test)
        default: select(rows, as: UInt64.self, test)
        }
    }

    @inline(__always)
    private func select<Packed: FixedWidthInteger & UnsignedInteger & BitwiseCopyable>(
        _ rows: RowSet, as type: Packed.Type, _ test: (UInt64) -> Bool
    ) -> RowSet {
        let (minimum, scale): (UInt64, UInt64) = (layout.minimum, layout.scale)
        let packed: [UInt8] = packed
        let bytes: Span<UInt8> = packed.span
        var result: [UInt64] = rows.words
        do {
            var words: MutableSpan<UInt64> = result.mutableSpan
            for index in 0..<words.count {
                var (rest, found): (UInt64, UInt64) = (words[index], 0)
                while rest != 0 {
                    let bit: Int = rest.trailingZeroBitCount
                    let multiplier: Packed = bytes.littleEndian(
                        at: (index &<< 6 &+ bit) &* MemoryLayout<Packed>.size)
                    let isAccepted: Bool = test(
                        minimum &+ scale &* UInt64(truncatingIfNeeded: multiplier))
                    found |= (isAccepted ? 1 : 0) &<< UInt64(truncatingIfNeeded: bit)
                    rest &= rest &- 1
                }
                words[index] = found
            }
        }
        return RowSet(words: result)
    }

    /// Writes the numbers of `rows` to the start of `numbers`.
    package func gather(_ rows: Span<Int32>, into numbers: inout [UInt64]) {
        switch layout.width {
        case 0: for index in 0..<rows.count { numbers[index] = layout.minimum }
        case 1: gather(rows, as: UInt8.self, into: &numbers)
        case 2: gather(rows, as: UInt16.self, into: &numbers)
        case 4: gather(rows, as: UInt32.self, into: &numbers)
        default: gather(rows, as: UInt64.self, into: &numbers)
        }
    }

    @inline(__always)
    private func gather<Packed: FixedWidthInteger & UnsignedInteger & BitwiseCopyable>(
        _ rows: Span<Int32>, as type: Packed.Type, into numbers: inout [UInt64]
    ) {
        let (minimum, scale): (UInt64, UInt64) = (layout.minimum, layout.scale)
        let packed: [UInt8] = packed
        let bytes: Span<UInt8> = packed.span
        var output: MutableSpan<UInt64> = numbers.mutableSpan
        for index in 0..<rows.count {
            let multiplier: Packed = bytes.littleEndian(
                at: Int(rows[index]) &* MemoryLayout<Packed>.size)
            output[index] = minimum &+ scale &* UInt64(truncatingIfNeeded: multiplier)
        }
    }
}
