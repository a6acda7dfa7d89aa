import Bytes
import PeerWire
import Records
import SegmentLog

// Invariants:
// - a segment in `complete` is whole and durable in its fetched file
// - `progress.fetchedBytes` never falls: what has to be fetched again raises the total

/// The segments that a node fetches from its peers' archive, in rounds of one manifest each.
///
/// A round skips the segments that peers have replaced meanwhile, and the next round fetches their
/// replacements only. So rounds get shorter, however large the archive is.
///
/// The transfer finishes once the state table and the segments that one erasure replaces can cross the
/// line before the next erasure.
struct TransferPlan {
    /// Segments that are fetched at once. Further ones wait.
    static let activeLimit = 256
    /// Another segment is begun while the active ones lack less than this: two full windows.
    static let lookaheadBytes = 2 * FetchLine.maximumWindowBytes

    /// nil until the disk was looked at.
    private(set) var progress: Takeover?
    /// No peer gave something of this round's manifest.
    var isIncomplete = false
    /// A chunk was stored in this round.
    var hasAdvanced = false
    /// Fetched files may be on the disk.
    private(set) var hasFiles: Bool = false
    /// Complete segments of this round for which none of the node's own was given up yet.
    var spendable: [SegmentDescriptor] = []
    /// All segments of this round.
    private var segments: [SegmentDescriptor] = []
    /// Those that were not begun, the last one first.
    private var waiting: [SegmentDescriptor] = []
    private var peers: [NodeID] = []
    /// Digests by first index.
    private var complete: [LogIndex: Digest] = [:]
    /// Sizes of the files that earlier rounds or processes left.
    private var sizes: [String: Int] = [:]

    mutating func beginRound(_ segments: [SegmentDescriptor], from peers: [NodeID]) {
        endRound()
        self.segments = segments
        self.peers = peers
        hasFiles = true
        spendable = segments.filter(isComplete)
        for segment in segments.reversed() where !isComplete(segment) {
            complete[segment.firstIndex] = nil
            waiting.append(segment)
        }
    }

    mutating func endRound() {
        segments = []
        waiting = []
        spendable = []
        sizes = [:]
        isIncomplete = false
        hasAdvanced = false
    }

    /// The fetched files are gone.
    mutating func forgetFiles() { self = TransferPlan() }

    private func isComplete(_ segment: SegmentDescriptor) -> Bool {
        complete[segment.firstIndex] == segment.digest
    }

    /// Begins segments until their requests can fill the line, and adds them to `fetches`.
    /// `file` names where a segment is written. `fits`: whether there is room for the segment's job to
    /// write so many bytes.
    mutating func beginSegments(
        _ fetches: inout [SegmentFetch], _ fetcher: inout Fetcher,
        fits: (SegmentDescriptor, Int) -> Bool = { _, _ in true },
        file: (SegmentDescriptor) -> String = FetchedFiles.name
    ) {
        guard !waiting.isEmpty else { return }
        var (count, lackingBytes) = (0, 0)
        for fetch in fetches where fetch.cause == .transfer {
            count += 1
            // A file that looks whole is still read, so it counts until it is done.
            lackingBytes += fetch.isSurveyed ? fetch.lackingBytes : fetch.segment.byteCount
        }
        while count < Self.activeLimit, lackingBytes < Self.lookaheadBytes,
            let segment = waiting.last,
            // One that is not alone also leaves room to compress the others.
            fits(segment, 2 * lackingBytes + estimatedLack(of: segment))
        {
            waiting.removeLast()
            var fetch = SegmentFetch(segment, for: .transfer, file: file(segment), peers: peers)
            fetch.lackingBytes = estimatedLack(of: segment)
            fetch.begin(&fetcher)
            fetches.append(fetch)
            count += 1
            lackingBytes += segment.byteCount
        }
    }

    /// The segments that were not begun, in log order, with the bytes that each lacks.
    var lacking: some Collection<(segment: SegmentDescriptor, byteCount: Int)> {
        waiting.reversed().lazy.map { ($0, estimatedLack(of: $0)) }
    }

    private func estimatedLack(of segment: SegmentDescriptor) -> Int {
        guard !isComplete(segment) else { return 0 }
        return max(segment.byteCount - (sizes[FetchedFiles.name(of: segment)] ?? 0), 0)
    }

    /// Counts the files on the disk as fetched until a survey knows better, so that the progress
    /// continues after a restart.
    mutating func found(_ sizes: [String: Int], _ fetches: inout [SegmentFetch]) {
        guard !segments.isEmpty else { return }
        self.sizes = sizes
        for index in fetches.indices where fetches[index].cause == .transfer {
            fetches[index].lackingBytes = estimatedLack(of: fetches[index].segment)
        }
        let lacking = UInt64(segments.reduce(0) { $0 + estimatedLack(of: $1) })
        let all = UInt64(segments.reduce(0) { $0 + $1.byteCount })
        let fetched = max(progress?.fetchedBytes ?? 0, all - lacking)
        progress = Takeover(fetchedBytes: fetched, totalBytes: fetched + lacking)
    }

    /// A segment lacks this many bytes less, or more if it is negative.
    mutating func count(gainedBytes: Int) {
        if gainedBytes >= 0 {
            progress?.fetchedBytes += UInt64(gainedBytes)
        } else {
            progress?.totalBytes += UInt64(-gainedBytes)
        }
    }

    mutating func finish(_ segment: SegmentDescriptor) {
        complete[segment.firstIndex] = segment.digest
        spendable.append(segment)
    }
}
