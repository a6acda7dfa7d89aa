extension Span<UInt8> {
    /// The offset of the first line feed from `start` on, or `end`; 32 bytes at a time, then eight.
    @inlinable
    package func lineFeed(from start: Int, end: Int) -> Int {
        var offset = start
        while offset + 32 <= end,
            lineFeeds(at: offset) | lineFeeds(at: offset + 8) | lineFeeds(at: offset + 16)
                | lineFeeds(at: offset + 24) == 0
        {
            offset += 32
        }
        while offset + 8 <= end {
            let marks = lineFeeds(at: offset)
            if marks != 0 { return offset + marks.trailingZeroBitCount / 8 }
            offset += 8
        }
        while offset < end, self[offset] != 0x0A { offset += 1 }
        return offset
    }

    /// The offset of the first byte below 16 from `start` on, as both ends of a line are, or `end`.
    @inlinable
    package func lineEnd(from start: Int, end: Int) -> Int {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var offset = start
        while offset + 8 <= end {
            let word = littleEndian(UInt64.self, at: offset)
            let marks = (word &- (ones &* 0x10)) & ~word & (ones &* 0x80)
            if marks != 0 { return offset + marks.trailingZeroBitCount / 8 }
            offset += 8
        }
        while offset < end, self[offset] >= 0x10 { offset += 1 }
        return offset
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

    /// Marks, in the high bit of its byte, the first line feed of eight bytes. Marks behind it may be wrong.
    @inlinable
    func lineFeeds(at offset: Int) -> UInt64 {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let word = littleEndian(UInt64.self, at: offset) ^ (ones &* 0x0A)
        return (word &- ones) & ~word & (ones &* 0x80)
    }
}
