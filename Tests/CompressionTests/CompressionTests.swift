import Bytes
import Compression
import Testing

@Suite struct CompressionTests {
    /// Half of it repeats, half is noise.
    private static func sample(_ count: Int, seed: UInt64 = 1) -> [UInt8] {
        var random = RandomSource(seed: seed)
        return (0..<count).map { $0 % 200 < 100 ? UInt8($0 % 100) : UInt8(random.below(256)) }
    }

    private static func packed(_ bytes: [UInt8]) -> [UInt8] {
        var output: [UInt8] = []
        Deflation().pack(bytes.span, flush: .end, to: &output)
        return output
    }

    @Test(arguments: [0, 1, 65_535, 65_536, 300_000])
    func `what was packed is unpacked the same`(count: Int) throws {
        let sample = Self.sample(count)
        let packed = Self.packed(sample)
        #expect(packed.prefix(2) == [0x1F, 0x8B])
        let inflation = Inflation()
        var output: [UInt8] = []
        var offset = 0
        try inflation.unpack(packed.span, from: &offset, limit: .max, to: &output)
        #expect(output == sample)
        #expect(offset == packed.count && inflation.isAtEnd)
    }

    @Test func `input and output may come in pieces of any size`() throws {
        let sample = Self.sample(5_000)
        let packed = Self.packed(Array(sample[..<2_000])) + Self.packed(Array(sample[2_000...]))
        var random = RandomSource(seed: 7)
        let inflation = Inflation()
        var output: [UInt8] = []
        var held: [UInt8] = []
        var next = 0
        while next < packed.count || !held.isEmpty {
            let end = min(packed.count, next + Int(random.below(40)))
            held += packed[next..<end]
            next = end
            var offset = 0
            let before = output.count
            let limit = 1 + Int(random.below(90))
            try inflation.unpack(held.span, from: &offset, limit: limit, to: &output)
            #expect(output.count - before <= limit)
            held.removeFirst(offset)
        }
        while case let before = output.count, !inflation.isAtEnd {
            var offset = 0
            try inflation.unpack(held.span, from: &offset, limit: 90, to: &output)
            try #require(output.count > before || inflation.isAtEnd)
        }
        #expect(output == sample)
    }

    @Test(arguments: [0, 1, 300_000])
    func `a zstd stream in pieces is one frame, and its memory is known from the start`(count: Int)
    {
        let sample = Self.sample(count)
        let stream = ZstandardStream()
        let heldBytes = stream.heldBytes
        var random = RandomSource(seed: 3)
        var (rest, frame) = (sample[...], [UInt8]())
        while !rest.isEmpty {
            let piece = Array(rest.prefix(random.below([3, 70_000][random.below(2)])))
            stream.pack(piece.span, flush: random.below(2) == 0 ? .none : .all, to: &frame)
            rest = rest.dropFirst(piece.count)
        }
        stream.pack(rest.span, flush: .end, to: &frame)
        #expect(Zstandard().decompress(frame, byteCount: count) == sample)
        #expect(stream.heldBytes == heldBytes && heldBytes < 400_000)
    }

    @Test func `what is flushed can be read before the end`() throws {
        let deflation = Deflation()
        let inflation = Inflation()
        for line in ["first", "second", "third"] {
            var packed: [UInt8] = []
            deflation.pack(Array(line.utf8).span, flush: .all, to: &packed)
            var output: [UInt8] = []
            var offset = 0
            try inflation.unpack(packed.span, from: &offset, limit: .max, to: &output)
            #expect(output == Array(line.utf8))
        }
        #expect(!inflation.isAtEnd)
    }

    @Test func `a little that unpacks to much is stopped at the limit`() throws {
        let packed = Self.packed([UInt8](repeating: 0, count: 50_000_000))
        #expect(packed.count < 60_000)
        var output: [UInt8] = []
        var offset = 0
        try Inflation().unpack(packed.span, from: &offset, limit: 100_001, to: &output)
        #expect(output.count == 100_001)
    }

    @Test func `every changed byte is found, or changes nothing`() throws {
        let sample = Self.sample(300)
        let packed = Self.packed(sample)
        for place in packed.indices {
            var damaged = packed
            damaged[place] ^= 0x10
            var output: [UInt8] = []
            var offset = 0
            let inflation = Inflation()
            do {
                try inflation.unpack(damaged.span, from: &offset, limit: 10_000, to: &output)
                #expect(!inflation.isAtEnd || output == sample, "byte \(place)")
            } catch {
                #expect(error.offset <= packed.count)
            }
        }
    }
}
