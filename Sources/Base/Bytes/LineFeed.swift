private import CSearch

extension Span<UInt8> {
    /// The offset of the first line feed from `start` on, or `end`.
    package func lineFeed(from start: Int, end: Int) -> Int {
        guard start < end else { return start }
        return unsafe extracting(start..<end).withUnsafeBytes {
            unsafe start + daybook_find_byte($0.baseAddress, $0.count, 0x0A)
        }
    }

    /// The offset of the first byte below 16 from `start` on, as both ends of a line are, or `end`.
    package func lineEnd(from start: Int, end: Int) -> Int {
        guard start < end else { return start }
        return unsafe extracting(start..<end).withUnsafeBytes {
            unsafe start + daybook_find_below_16($0.baseAddress, $0.count)
        }
    }

    /// The offset of the last `byte` in `range`; eight bytes at a time.
    @inlinable
    package func lastOffset(of byte: UInt8, in range: Range<Int>) -> Int? {
        let lowBits: UInt64 = 0x7F7F_7F7F_7F7F_7F7F
        let sought: UInt64 = 0x0101_0101_0101_0101 &* UInt64(byte)
        var end: Int = range.upperBound
        while end - 8 >= range.lowerBound {
            let word: UInt64 = littleEndian(UInt64.self, at: end - 8) ^ sought
            // The high bit of exactly those bytes that are zero.
            let marks: UInt64 = ~(((word & lowBits) &+ lowBits) | word | lowBits)
            if marks != 0 { return end - 1 - marks.leadingZeroBitCount / 8 }
            end -= 8
        }
        while end > range.lowerBound, self[end - 1] != byte { end -= 1 }
        return end > range.lowerBound ? end - 1 : nil
    }
}
