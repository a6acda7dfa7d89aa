import Bytes
import CommandLine
import Compression
import Crypto
import Linux
import Records
import SegmentLog

/// Copies segments from one node into a backup's fetched files. It goes on where an earlier attempt
/// was cut short, also one from another node: what agrees with this node's digests is kept.
///
/// A chunk comes as a zstd frame, or uncompressed, which its length shows. The frames of a whole
/// segment are held in memory, and become its compressed file as they are.
struct SegmentCopy {
    /// Chunks that are written at once.
    private static let writtenChunks: Int = 64
    /// Further segments are begun while fewer bytes are outstanding, so that the line does not
    /// run empty between two.
    private static let lookaheadBytes: Int = 16 * 1_024 * 1_024

    /// A piece that was asked for.
    private enum Expected {
        case digests(SegmentDescriptor)
        case chunk(Int, of: SegmentDescriptor, ChunkDigests)
    }

    private let node: BackupSource.Node
    private let disk: DirectoryDisk
    /// Whether each file is compressed as soon as it is whole.
    private let compresses: Bool
    private let hash: SHA256 = .init()
    private let zstd: Zstandard = .init()
    private let queue: PieceQueue
    private var expected: ArraySlice<Expected> = []
    private var outstandingBytes: Int = 0
    /// Valid chunks of one file that are not written yet, in order and as they came.
    private var unwritten: [(bytes: [UInt8], range: Range<Int>)] = []
    private var unwrittenFile: String = ""
    /// Whether a valid chunk has come.
    private(set) var hasAdvanced: Bool = false

    init(
        from source: BackupSource, _ node: BackupSource.Node, to disk: DirectoryDisk,
        compresses: Bool
    ) throws {
        self.compresses = compresses
        self.node = node
        self.disk = disk
        queue = try PieceQueue(source)
    }

    mutating func copy(_ segments: [SegmentDescriptor]) throws {
        var progress = ScanProgress(
            "copying", total: segments.reduce(0) { $0 + $1.byteCount })
        defer { progress.clear() }
        var remaining: ArraySlice<SegmentDescriptor> = segments[...]
        do {
            while true {
                while outstandingBytes < Self.lookaheadBytes, let segment = remaining.popFirst() {
                    queue.add(BackupSource.digestsQuery(segment, node))
                    expected.append(.digests(segment))
                    outstandingBytes += segment.byteCount
                }
                guard let piece = expected.popFirst() else { return }
                let byteCount: Int = try take(try queue.next(), as: piece)
                outstandingBytes -= byteCount
                progress.add(byteCount)
            }
        } catch let failure as BackupSource.Failure {
            try write()
            throw failure
        }
    }

    /// Returns how many bytes of a segment are done with it.
    private mutating func take(_ bytes: [UInt8], as piece: Expected) throws -> Int {
        switch piece {
        case .digests(let segment):
            var cursor = ByteCursor(0..<bytes.count)
            guard let digests = try? ChunkDigests(&cursor, bytes.span), cursor.remaining == 0,
                digests.root(hash) == segment.digest
            else { throw BackupSource.Failure.absent }
            let have: Int = try prepare(segment, digests)
            for number in have..<digests.chunks.count {
                queue.add(BackupSource.chunkQuery(number, segment, node))
                expected.append(.chunk(number, of: segment, digests))
            }
            return have == digests.chunks.count ? segment.byteCount : have * ChunkDigests.chunkBytes
        case .chunk(let number, let segment, let digests):
            let range: Range<Int> = digests.range(of: number)
            guard let chunk = uncompressed(bytes, range),
                ChunkDigests.digest(chunk.span, in: 0..<chunk.count, hash) == digests.chunks[number]
            else {
                let text: String =
                    "\(segment.file) from node \(node.id) does not match the digest in its manifest"
                throw BackupSource.Failure.failed(CommandFailure(.refused, text))
            }
            hasAdvanced = true
            unwrittenFile = FetchedFiles.name(of: segment)
            unwritten.append((bytes, range))
            let keepsFrames: Bool =
                compresses && bytes.count != range.count && unwritten.count == number + 1
            if number == digests.chunks.count - 1 {
                try finish(segment, keepsFrames: keepsFrames)
            } else if !keepsFrames, unwritten.count >= Self.writtenChunks {
                try write()
            }
            return range.count
        }
    }

    private func uncompressed(_ bytes: [UInt8], _ range: Range<Int>) -> [UInt8]? {
        bytes.count == range.count ? bytes : zstd.decompress(bytes, byteCount: range.count)
    }

    /// `keepsFrames`: `unwritten` has all chunks of the segment.
    private mutating func finish(_ segment: SegmentDescriptor, keepsFrames: Bool) throws(DiskError)
    {
        let compression = SegmentCompression(of: segment, in: unwrittenFile, on: disk)
        if keepsFrames, try compression.copyFrames(isNode: false, { unwritten[$0].bytes }) {
            return unwritten = []
        }
        try write()
        if compresses { _ = try compression.run(isNode: false) }
    }

    /// Makes the segment's file, or cuts it after its last good chunk. Returns how many it has.
    private func prepare(
        _ segment: SegmentDescriptor, _ digests: ChunkDigests
    ) throws(DiskError) -> Int {
        let name: String = FetchedFiles.name(of: segment)
        guard let bytes = try disk.contents(of: name, limit: segment.byteCount) else {
            try disk.create(name, byteCount: 0)
            return 0
        }
        var have: Int = 0
        while have < digests.chunks.count,
            case let range = digests.range(of: have), range.upperBound <= bytes.count,
            ChunkDigests.digest(bytes.span, in: range, hash) == digests.chunks[have]
        {
            have += 1
        }
        try disk.resize(name, byteCount: min(have * ChunkDigests.chunkBytes, segment.byteCount))
        return have
    }

    /// Writes the chunks uncompressed, which is the form that a later attempt can continue.
    private mutating func write() throws(DiskError) {
        for start in stride(from: 0, to: unwritten.count, by: Self.writtenChunks) {
            let chunks: [[UInt8]] = unwritten[start...].prefix(Self.writtenChunks)
                .compactMap { uncompressed($0.bytes, $0.range) }
            try disk.write(chunks, to: unwrittenFile, at: unwritten[start].range.lowerBound)
        }
        unwritten = []
    }
}
