import Bytes
import CommandLine
import Crypto
import Linux
import Records
import SegmentLog

/// Copies segments from one node into a backup's fetched files. It goes on where an earlier attempt
/// was cut short, also one from another node: what agrees with this node's digests is kept.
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
    private let queue: PieceQueue
    private var expected: ArraySlice<Expected> = []
    private var outstandingBytes: Int = 0
    /// Valid chunks of one file, in order, that are not written yet.
    private var unwritten: (file: String, offset: Int, chunks: [[UInt8]]) = ("", 0, [])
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
            guard bytes.count == range.count,
                ChunkDigests.digest(bytes.span, in: 0..<bytes.count, hash) == digests.chunks[number]
            else {
                let text: String =
                    "\(segment.file) from node \(node.id) does not match the digest in its manifest"
                throw BackupSource.Failure.failed(CommandFailure(.refused, text))
            }
            hasAdvanced = true
            if unwritten.chunks.isEmpty {
                unwritten = (FetchedFiles.name(of: segment), range.lowerBound, [])
            }
            unwritten.chunks.append(bytes)
            let isLast: Bool = number == digests.chunks.count - 1
            if isLast || unwritten.chunks.count == Self.writtenChunks { try write() }
            if isLast, compresses {
                _ = try SegmentCompression(of: segment, in: unwritten.file, on: disk)
                    .run(isNode: false)
            }
            return bytes.count
        }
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

    private mutating func write() throws(DiskError) {
        guard !unwritten.chunks.isEmpty else { return }
        try disk.write(unwritten.chunks, to: unwritten.file, at: unwritten.offset)
        unwritten.chunks = []
    }
}
