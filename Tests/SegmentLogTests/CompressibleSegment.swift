import Bytes
import Crypto
import Records
import SegmentLog
import Simulation
import Testing

/// A segment's file on a simulated disk. Compression looks at its header and its digest only.
struct CompressibleSegment {
    static let chunkBytes: Int = ChunkDigests.chunkBytes

    let disk: SimulatedDisk = .init()
    let bytes: [UInt8]
    let segment: SegmentDescriptor
    var file: String { segment.file }
    var stored: [UInt8] { disk.files.contents(of: file) ?? [] }

    /// One byte in `randomShare` is random.
    init(byteCount: Int = 2 * chunkBytes + 1_000, randomShare: Int = 64) {
        let header = SegmentHeader(
            clusterID: Identifier(high: 1, low: 2), after: nil)
        var random = RandomSource(seed: 7)
        var bytes: [UInt8] = header.encoded + repeatElement(0x2e, count: byteCount - 64)
        for offset in stride(from: 64, to: byteCount, by: randomShare) {
            bytes[offset] = UInt8(truncatingIfNeeded: random.next())
        }
        var hasher = ChunkHasher()
        hasher.update(bytes.span, in: 0..<bytes.count)
        let digest: Digest = hasher.finish().root(SHA256())
        let seal = Entry(
            kind: .seal, term: Term(1), after: nil, timestamp: Timestamp(microseconds: 1))
        self.bytes = bytes
        segment = SegmentDescriptor(
            header: header, seal: seal.header, byteCount: byteCount, digest: digest,
            stateTable: digest)
        disk.replace(segment.file, with: bytes)
    }

    static func compressed() throws -> CompressibleSegment {
        let made = CompressibleSegment()
        _ = try made.compress()
        try #require(made.stored.count < made.bytes.count / 4)
        return made
    }

    func compress(on other: SimulatedDisk? = nil) throws(DiskError) -> CompressionOutcome {
        try SegmentCompression(of: segment, on: other ?? disk).run(isNode: true)
    }

    func chunk(_ number: Int) -> [UInt8] {
        Array(bytes[ChunkDigests.range(of: number, byteCount: bytes.count)])
    }

    /// The chunks that do not read as they were written.
    func badChunks(on other: SimulatedDisk? = nil) throws(DiskError) -> [Int] {
        var bad: [Int] = []
        for number in 0..<ChunkDigests.chunkCount(of: bytes.count) {
            let found: [UInt8] = try (other ?? disk).read(
                file, at: number * Self.chunkBytes, count: Self.chunkBytes)
            if found != chunk(number) { bad.append(number) }
        }
        return bad
    }

    /// Does what a repair from a peer does.
    func repair(on other: SimulatedDisk? = nil) throws(DiskError) {
        let disk: SimulatedDisk = other ?? disk
        for number in try badChunks(on: disk).reversed() {
            try disk.write([chunk(number)], to: file, at: number * Self.chunkBytes)
        }
        try disk.resize(file, byteCount: bytes.count)
    }
}
