import PeerWire
import Records

// Invariants:
// - the parts cover the rest of the read in order, without gap or overlap
// - the reader gets only the first part, and only when it asks; to it that is a slice that ended early
// - no further part is requested while twice as many as the node has readers are under way or held

/// Spreads one rising read over a node's readers, by requesting later parts of its range early.
///
/// Access checks, cursors and damage need no second code path. Earlier slices show how long a part
/// should be.
///
/// - A replay reads ahead only if it does not follow, and its slices have reached 256 KiB.
/// - A count reads ahead after its first 8,192 matches or its first full slice. It requests no further
///   parts early while the log grows between slices.
/// - Held slices are dropped when the gateway has heard of an erasure, when the request changes, and
///   after a second without a request.
/// - Each loop spreads one request at a time, which bounds the memory. Other requests take turns with
///   its slices.
struct ReadAhead {
    private struct Part {
        var range: Range<Sequence>
        /// nil until it is requested.
        var queryID: UInt64?
        var result: ClusterResult?
        /// The bytes of its stored entries while they are rendered.
        var storedBytes: Int?
    }

    /// The most slices that are under way, however many readers the node has.
    static let widthLimit: Int = 8
    /// Bytes of held slices from which nothing more is requested early.
    static let heldByteLimit: Int = 8 * 1_024 * 1_024
    /// All slices are dropped if the reader does not ask for so long.
    static let idleNanoseconds: UInt64 = 1_000_000_000
    /// A count's first slice ends after so many matches, because the others need the log's end
    /// from it. The rest is not divided into parts of fewer sequences until a slice ends early.
    static let firstMatches: UInt32 = 8_192

    let exchange: ExchangeID
    /// The newest erasure that was known at the start.
    let erasedThrough: LogIndex
    /// Every slice must come from a node that has applied this much.
    let logEnd: Sequence
    /// nil while the reader waits for a slice.
    private(set) var expiresAt: Instant?
    private var request: SliceRequest
    private var parts: [Part]
    /// The sequences that one slice is expected to cover; nil until a slice has shown it.
    private var span: UInt64?
    private var newestEnd: Sequence
    /// Whether events were posted between the last two slices. Then it reads one at a time.
    private var isLogGrowing: Bool = false
    /// Whether nodes may answer with stored entries.
    private var takesStored: Bool
    /// Whether most sequences of the last slice had a row. If not, rows are shorter than stored entries.
    private var isDense: Bool = false
    /// From the last answer if that had stored entries, and else nil.
    private var entryStarts: [Sequence]?

    /// nil if the request cannot be divided.
    init?(
        _ request: SliceRequest, after logEnd: Sequence, exchange: ExchangeID,
        erasedThrough: LogIndex, readerCount: Int
    ) {
        guard readerCount > 1, let until = request.until, request.from < until, until <= logEnd,
            !request.isFalling, !request.waits, request.named.isEmpty, request.matchLimit == .max
        else { return nil }
        self.request = request
        self.logEnd = logEnd
        self.exchange = exchange
        self.erasedThrough = erasedThrough
        takesStored = request.isUnfiltered && request.check == nil
        newestEnd = logEnd
        parts = [Part(range: request.from..<until)]
        if request.form == .aggregate {
            let width = UInt64(min(readerCount, Self.widthLimit))
            span = max((until.value - request.from.value) / width + 1, UInt64(Self.firstMatches))
        }
    }

    var isOver: Bool { parts.isEmpty }

    private var asksForStored: Bool { takesStored && isDense && !isLogGrowing }

    /// A part of stored entries may have twice the rows, which neither cross the link nor occupy the node.
    private var byteLimit: UInt32 {
        UInt32(clamping: Int(request.byteLimit) * (asksForStored && entryStarts != nil ? 2 : 1))
    }

    /// The time of its next step: at once if the awaited part has a result.
    var deadline: Instant? { expiresAt ?? (parts.first?.result == nil ? nil : .zero) }

    /// The reader asks for its next slice. False if that does not continue this read.
    mutating func resume(with next: SliceRequest) -> Bool {
        guard let first = parts.first else { return false }
        (request.from, request.byteLimit) = (first.range.lowerBound, next.byteLimit)
        expiresAt = nil
        return request == next
    }

    /// The next slice to request, which gets `id`; nil if enough are under way.
    mutating func nextRequest(id: UInt64, readerCount: Int) -> SliceRequest? {
        guard let index = parts.firstIndex(where: { $0.queryID == nil }) else { return nil }
        let width = isLogGrowing ? 1 : min(readerCount, Self.widthLimit)
        let isAwaited = index == 0 && expiresAt == nil
        guard isAwaited || hasRoom(width: width) else { return nil }
        let range = parts[index].range
        let length = range.upperBound.value - range.lowerBound.value
        if width > 1, let span, span < length {
            // Equal parts, so that the last one is no scrap.
            let cut = Sequence(range.lowerBound.value + length / ((length - 1) / span + 1))
            let start: Sequence? = entryStarts?.last { range.lowerBound < $0 && $0 <= cut }
            split(index, at: start ?? cut)
        }
        parts[index].queryID = id
        var slice = request
        (slice.from, slice.until) = (range.lowerBound, parts[index].range.upperBound)
        (slice.byteLimit, slice.takesStored) = (byteLimit, asksForStored)
        return slice
    }

    private func hasRoom(width: Int) -> Bool {
        var (underWay, held, heldBytes) = (0, 0, 0)
        for part in parts where part.queryID != nil {
            guard let result = part.result else {
                if part.storedBytes == nil { underWay += 1 } else { held += 1 }
                heldBytes += part.storedBytes ?? 0
                continue
            }
            guard let slice = result.foundSlice else { return false }
            held += 1
            heldBytes += slice.rows.count
        }
        return width > 1 && underWay < width && underWay + held < 2 * width
            && heldBytes < Self.heldByteLimit
    }

    /// Ends a part at `cut`. Its remainder is still to be requested.
    private mutating func split(_ index: Int, at cut: Sequence) {
        let range = parts[index].range
        parts[index].range = range.lowerBound..<cut
        if index + 1 < parts.count, parts[index + 1].queryID == nil {
            parts[index + 1].range = cut..<parts[index + 1].range.upperBound
        } else {
            parts.insert(Part(range: cut..<range.upperBound), at: index + 1)
        }
    }

    /// A part has arrived as stored entries, so its node is free again. False if it is of an earlier read.
    mutating func beginRendering(_ slice: StoredSlice) -> Bool {
        guard let index = parts.firstIndex(where: { $0.queryID == slice.head.id }) else {
            return false
        }
        parts[index].storedBytes = slice.entries.count
        entryStarts = slice.entryStarts
        return true
    }

    /// Requests a part again, and only rows from now on.
    mutating func requestRows(insteadOf id: UInt64) {
        guard let index = parts.firstIndex(where: { $0.queryID == id }) else { return }
        parts[index] = Part(range: parts[index].range)
        (takesStored, entryStarts) = (false, nil)
    }

    /// Keeps the result of a query until its turn. Ignores the queries of earlier reads.
    mutating func store(_ result: ClusterResult, of id: UInt64) {
        guard let index = parts.firstIndex(where: { $0.queryID == id }) else { return }
        parts[index].result = result
        guard let slice = result.foundSlice else { return }
        isLogGrowing = slice.head.end > newestEnd
        newestEnd = max(newestEnd, slice.head.end)
        let range = parts[index].range
        let next = min(max(slice.head.next, range.lowerBound), range.upperBound)
        isDense = 2 * UInt64(slice.matchCount) > next.value - range.lowerBound.value
        if parts[index].storedBytes == nil { entryStarts = nil }
        if next < range.upperBound { split(index, at: next) }
        adjustSpan(
            covered: next.value - range.lowerBound.value, byteCount: slice.rows.count,
            endedEarly: next < range.upperBound)
    }

    /// Aims at slices that are seven eighths full, because a remainder costs a slice of its own.
    private mutating func adjustSpan(covered: UInt64, byteCount: Int, endedEarly: Bool) {
        // A short remainder says little.
        guard endedEarly || covered >= (span ?? 0) / 2 else { return }
        let eighths = endedEarly ? 7 : 7 * Double(byteLimit) / Double(byteCount + 1)
        span = UInt64(min(Double(covered) * min(eighths / 8, 2), 0x1p62)) + 1
    }

    /// The result that the reader waits for, if it has arrived. A failure ends the read.
    mutating func takeResult(now: Instant) -> ClusterResult? {
        guard expiresAt == nil, let result = parts.first?.result else { return nil }
        if result.foundSlice == nil { parts.removeAll() } else { parts.removeFirst() }
        expiresAt = now.advanced(byNanoseconds: Self.idleNanoseconds)
        return result
    }
}

extension ClusterResult {
    fileprivate var foundSlice: Slice? {
        if case .slice(_, let slice) = self, slice.head.outcome == .found { slice } else { nil }
    }
}
