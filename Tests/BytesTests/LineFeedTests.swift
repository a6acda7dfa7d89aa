import Bytes
import Testing

struct LineFeedTests {
    @Test func `the first line feed is found wherever it stands`() {
        var random = RandomSource(seed: 7)
        for _ in 0..<2_000 {
            // Neighbours of the line feed are what a search by words could mistake for one.
            let bytes = (0..<Int(random.next() % 90)).map { _ in
                [0x0B, 0x09, 0x8A, 0x00, 0x41, 0x0A][min(Int(random.next() % 40), 5)] as UInt8
            }
            let start = Int(random.next() % UInt64(bytes.count + 1))
            let end = start + Int(random.next() % UInt64(bytes.count - start + 1))
            let expected = bytes[start..<end].firstIndex(of: 0x0A) ?? end
            #expect(bytes.span.lineFeed(from: start, end: end) == expected, "\(bytes)")
        }
    }

    @Test(arguments: [0x00, 0x1F, 0x20, 0x22, 0x3B, 0x5C, 0x80, 0xFF] as [UInt8])
    func `a copy finds a special byte anywhere, and writes nothing beside the text`(byte: UInt8) {
        for length in 1...50 {
            for position in 0..<length {
                var text = (0..<length).map { UInt8(0x41 + $0) }
                text[position] = byte
                var copy = [UInt8](repeating: 1, count: length + 2)
                let isPlain = unsafe copy.withUnsafeMutableBytes { buffer in
                    unsafe buffer.baseAddress.map {
                        unsafe text.span.copyPlain(to: $0 + 1, without: 0x3B)
                    }
                }
                let lineEnd = text.span.lineEnd(from: 0, end: length)
                #expect(lineEnd == (byte < 16 ? position : length))
                #expect(copy == [1] + text + [1])
                #expect(isPlain == (byte >= 0x20 && byte != 0x22 && byte != 0x3B))
            }
        }
    }

    @Test func `the last offset of a byte is found in every range`() {
        // 0x2D and 0xAC differ from the comma in one bit.
        let text: [UInt8] = Array("-,-aaaaaaaaaa,,-aaaaaaaaaaa".utf8) + [0xAC, 0x2D]
        for start in 0...text.count {
            for end in start...text.count {
                let found: Int? = text.span.lastOffset(of: 0x2C, in: start..<end)
                let expected: Int? = text[start..<end].lastIndex(of: 0x2C)
                #expect(found == expected)
            }
        }
    }
}
