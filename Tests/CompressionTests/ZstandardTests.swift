import Compression
import Testing

struct ZstandardTests {
    private let zstd: Zstandard = .init()
    private let text: [UInt8] = Array(String(repeating: "an audit event, ", count: 4_096).utf8)

    @Test(arguments: [100, 4_096, 1 << 20])
    func `a decoder gives a stream back in bounded pieces, and ends only with a frame`(
        limit: Int
    ) throws {
        let frame: [UInt8] = zstd.compress(text)
        let stream: [UInt8] = frame + frame
        let decoder = ZstandardDecoder()
        var output: [UInt8] = []
        var longest: Int = 0
        for offset in stream.indices {
            decoder.append(stream[offset...offset])
            var before: Int = output.count
            while try decoder.read(limit: limit, into: &output) {
                longest = max(longest, output.count - before)
                before = output.count
            }
            #expect(decoder.isAtEnd == (offset + 1).isMultiple(of: frame.count))
        }
        #expect(output == text + text && longest <= limit)
    }

    @Test func `a frame is smaller than its content, and gives it back`() {
        let frame: [UInt8] = zstd.compress(text)
        #expect(frame.count < text.count / 100)
        #expect(zstd.decompress(frame, byteCount: text.count) == text)
    }

    @Test(arguments: [0, 1, 65_535, 65_537])
    func `a frame of another size than the stated one is refused`(byteCount: Int) {
        #expect(zstd.decompress(zstd.compress(text), byteCount: byteCount) == nil)
    }

    @Test func `a frame that does not state its size cannot outgrow the limit`() {
        // No content size, a window of 128 KiB, and 8,000 blocks that each repeat a byte 128 Ki times.
        var frame: [UInt8] = [0x28, 0xb5, 0x2f, 0xfd, 0x00, 0x38]
        for _ in 0..<8_000 { frame += [0x02, 0x00, 0x10, 0x41] }
        frame += [0x01, 0x00, 0x00]
        #expect(zstd.decompress(frame, byteCount: 65_536) == nil)
        let oneBlock: [UInt8] = Array(frame.prefix(10) + frame.suffix(3))
        #expect(zstd.decompress(oneBlock, byteCount: 131_072)?.count == 131_072)
    }

    @Test func `a cut frame is refused, and the next one is read`() {
        let frame: [UInt8] = zstd.compress(text)
        for length in 0..<frame.count {
            #expect(zstd.decompress(Array(frame.prefix(length)), byteCount: text.count) == nil)
        }
        #expect(zstd.decompress(frame, byteCount: text.count) == text)
    }
}
