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

    /// Marks, in the high bit of its byte, the first line feed of eight bytes. Marks behind it may be wrong.
    @inlinable
    func lineFeeds(at offset: Int) -> UInt64 {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let word = littleEndian(UInt64.self, at: offset) ^ (ones &* 0x0A)
        return (word &- ones) & ~word & (ones &* 0x80)
    }
}
