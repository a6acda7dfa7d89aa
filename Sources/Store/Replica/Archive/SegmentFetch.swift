import Bytes
import Crypto
import Maintenance
import PeerWire
import Records
import SegmentLog

// Invariants:
// - nothing is written to the file but chunks whose digest was checked against the manifest's
// - a fetch is over when a survey of the whole file found every chunk good

/// Brings one file of the archive to what the manifest says of it, chunk by chunk, from whichever
/// peer has it. What is good on the disk already stays: so it goes on where an earlier life ended.
struct SegmentFetch {
    /// Chunks that are requested or wait for the disk: two full windows. The next one is requested
    /// when one is stored, so a slow disk does not fill the memory.
    static let outstandingLimit = 2 * FetchLine.maximumWindowBytes / ChunkDigests.chunkBytes

    enum Cause: Equatable {
        /// This node's own copy is damaged. `progressedAt`: when that was found, or the last chunk came.
        case damage(progressedAt: Instant)
        /// A peer's archive is taken over, or what compactions made there.
        case transfer
    }

    let segment: SegmentDescriptor
    var cause: Cause
    /// The file that is written: the segment's own, or one beside it.
    let file: String
    let peers: [NodeID]
    private var digests: ChunkDigests?
    /// Chunks that were asked for and are not yet on the disk.
    private var outstanding = 0
    /// Bad chunks that were not asked for yet, the last one first.
    private var unrequested: [Int] = []
    /// The numbers of the chunks that the maintainer is storing, in order.
    private var storing: [Int] = []
    /// Bytes that are not in the file; an estimate before the first survey.
    var lackingBytes: Int
    private(set) var isSurveyed = false
    private(set) var isDone = false

    init(_ segment: SegmentDescriptor, for cause: Cause, file: String, peers: [NodeID]) {
        self.segment = segment
        self.cause = cause
        self.file = file
        self.peers = peers
        lackingBytes = segment.byteCount
    }

    var name: SegmentName {
        SegmentName(firstIndex: segment.firstIndex, generation: segment.generation)
    }

    func begin(_ fetcher: inout Fetcher) {
        let byteCount = 8 + Digest.byteCount * ChunkDigests.chunkCount(of: segment.byteCount)
        fetcher.want(.chunkDigests(name), from: peers, byteCount: byteCount)
    }

    /// An answer about this segment. False when it is not what the manifest says.
    mutating func take(
        _ item: FetchItem, _ bytes: [UInt8], _ hash: SHA256,
        _ maintenance: inout [MaintenanceTask]
    ) -> Bool {
        switch item {
        case .chunkDigests:
            guard digests == nil else { return true }
            var cursor = ByteCursor(0..<bytes.count)
            guard let found = try? ChunkDigests(&cursor, bytes.span), cursor.remaining == 0,
                found.root(hash) == segment.digest
            else { return false }
            digests = found
            maintenance.append(.survey(file: file, found, isResumed: file != segment.file))
            return true
        case .chunk(_, let number):
            guard let digests, Int(number) < digests.chunks.count else { return false }
            let range = digests.range(of: Int(number))
            guard bytes.count == range.count,
                ChunkDigests.digest(bytes.span, in: 0..<bytes.count, hash)
                    == digests.chunks[Int(number)]
            else { return false }
            storing.append(Int(number))
            maintenance.append(.store(file: file, offset: range.lowerBound, bytes))
            return true
        default: return false
        }
    }

    /// The file was looked at: asks for the chunks that are not good.
    mutating func surveyed(bad: [Int], _ fetcher: inout Fetcher) {
        // A late answer about a fetch of the same file that was given up.
        guard let digests, outstanding == 0 else { return }
        isSurveyed = true
        isDone = bad.isEmpty
        lackingBytes = bad.reduce(0) { $0 + digests.range(of: $1).count }
        unrequested = bad.reversed()
        requestChunks(digests, &fetcher)
    }

    /// A chunk is on the disk; behind the last one the file is looked at once more.
    mutating func stored(_ fetcher: inout Fetcher, _ maintenance: inout [MaintenanceTask]) {
        guard let digests, !storing.isEmpty else { return }
        lackingBytes -= digests.range(of: storing.removeFirst()).count
        outstanding -= 1
        requestChunks(digests, &fetcher)
        if outstanding == 0 { maintenance.append(.survey(file: file, digests, isResumed: false)) }
    }

    /// The disk had no room for a chunk, which is asked for again.
    mutating func notStored(_ fetcher: inout Fetcher) {
        guard let digests, !storing.isEmpty else { return }
        unrequested.append(storing.removeFirst())
        outstanding -= 1
        requestChunks(digests, &fetcher)
    }

    private mutating func requestChunks(_ digests: ChunkDigests, _ fetcher: inout Fetcher) {
        while outstanding < Self.outstandingLimit, let number = unrequested.popLast() {
            outstanding += 1
            fetcher.want(
                .chunk(name, number: UInt32(number)), from: peers,
                byteCount: digests.range(of: number).count)
        }
    }
}
