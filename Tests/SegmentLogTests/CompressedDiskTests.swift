import Bytes
import SegmentLog
import Simulation
import Testing

struct CompressedDiskTests {
    private let chunkBytes: Int = CompressibleSegment.chunkBytes
    /// The size of one header and a table of three chunks.
    private let copyBytes: Int = 88

    @Test func `any range reads as it did before compression`() throws {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        let size: Int = made.bytes.count
        #expect(try made.disk.byteCount(of: made.file) == size)
        let edges: [Int] = [
            0, 1, chunkBytes - 1, chunkBytes, chunkBytes + 1, size - 1, size, size + 1,
        ]
        for offset in edges {
            for count in edges + [Int.max] {
                let expected: [UInt8] = Array(made.bytes[min(offset, size)...].prefix(count))
                #expect(try made.disk.read(made.file, at: offset, count: count) == expected)
            }
        }
    }

    @Test func `small reads in either direction read each chunk once`() throws {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        let offsets: [Int] = Array(stride(from: 0, to: made.bytes.count, by: 500))
        for order in [offsets, offsets.reversed()] {
            made.disk.clearCache()
            made.disk.readCounts = [:]
            for offset in order { _ = try made.disk.read(made.file, at: offset, count: 500) }
            // The header, the table and three chunks.
            #expect(made.disk.readCounts == [made.file: 5])
        }
    }

    @Test func `the cache hides no damage from a read of whole chunks, and no removal`() throws {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        _ = try made.disk.read(made.file, at: 10, count: 10)
        made.disk.files.flipBit(8 * (copyBytes + 20), of: made.file)
        #expect(try made.badChunks() == [0])
        _ = try made.disk.read(made.file, at: chunkBytes, count: 10)
        made.disk.files.lose(made.file)
        #expect(throws: DiskError(operation: "read", file: made.file, code: DiskError.absent)) {
            try made.disk.read(made.file, at: chunkBytes, count: 10)
        }
    }

    @Test func `a reader follows when another thread changes how the file is stored`() throws {
        let made = CompressibleSegment()
        let reader = SimulatedDisk(made.disk.files)
        for _ in 0..<2 {
            #expect(try made.badChunks(on: reader) == [])
            _ = try made.compress()
            #expect(try made.badChunks(on: reader) == [])
            try made.disk.write([[made.bytes[70]]], to: made.file, at: 70)
            #expect(made.stored == made.bytes)
        }
    }

    @Test func `a flipped bit costs one chunk at most, is noticed, and is repaired in place`()
        throws
    {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        let good: [UInt8] = made.stored
        let frames: Range<Int> = copyBytes..<(good.count - copyBytes)
        made.disk.capacity = good.count
        for offset in good.indices where offset % (frames.contains(offset) ? 499 : 5) == 0 {
            made.disk.flipBit(8 * offset + offset % 8, of: made.file)
            #expect(try made.badChunks().count == (frames.contains(offset) ? 1 : 0), "\(offset)")
            #expect(try (made.disk.tableDamage(of: made.file) == nil) == frames.contains(offset))
            try made.repair()
            try #require(made.stored == good, "\(offset)")
        }
    }

    @Test func `a cut file keeps its whole chunks, and a grown one all`() throws {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        let good: [UInt8] = made.stored
        let cases: [(length: Int, bad: [Int])] = [
            (good.count + 9, []), (good.count - 1, []), (good.count - copyBytes - 1, [2]),
            (good.count * 3 / 4, [1, 2]), (copyBytes, [0, 1, 2]), (70, [0, 1, 2]), (20, [0, 1, 2]),
        ]
        for (length, bad) in cases {
            made.disk.replace(made.file, with: Array((good + good).prefix(length)))
            #expect(try made.badChunks() == bad, "\(length)")
            #expect(try !bad.isEmpty || made.disk.tableDamage(of: made.file) != nil)
            try made.repair()
            #expect(made.stored == (length >= copyBytes ? good : made.bytes), "\(length)")
        }
    }

    @Test(arguments: [20, 70])
    func `a file that lost both headers or both tables is repaired whole`(offset: Int) throws {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        let reader = SimulatedDisk(made.disk.files)
        let copy: Int = made.stored.count - (offset < 64 ? 64 - offset : copyBytes + 64 - offset)
        for byte in [offset, copy] { made.disk.flipBit(8 * byte, of: made.file) }
        #expect(try made.badChunks(on: reader) == [0, 1, 2])
        try made.repair()
        #expect(made.stored == made.bytes)
        _ = try made.compress()
        #expect(try made.badChunks(on: reader) == [])
    }

    @Test func `a crash while a file is decompressed for a write loses no other chunk`() throws {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        var random = RandomSource(seed: 2)
        var operation: Int = 0
        while true {
            let disk = SimulatedDisk(copying: made.disk)
            disk.plan(.crash, at: operation)
            if (try? disk.write([[0xff, 0xff]], to: made.file, at: chunkBytes)) != nil { break }
            disk.restartAfterPowerLoss(&random)
            #expect(try made.badChunks(on: disk).allSatisfy { $0 == 1 }, "\(disk.interrupted)")
            operation += 1
        }
        #expect(operation >= 6)
    }

    @Test func `a compressed file that is reused keeps none of its bytes`() throws {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        let output: String = FileName.segment(made.segment.firstIndex, generation: 1)
        try made.disk.reuseUnsynced(made.file, as: output)
        try made.disk.writeUnsynced([[1, 2, 3]], to: output, at: 0)
        #expect(made.disk.files.contents(of: output) == [1, 2, 3])
    }
}
