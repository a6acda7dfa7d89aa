import PeerWire
import Records

// Invariants:
// - `rest` is what was not looked at; a match in front of it is passed by, shown, or behind the answer's last row
// - what `count` has is what matches up to `counted`, and nothing twice

/// The newest revisions in the order of the log, either way.
struct SequenceSearch {
    private let request: IndexRequest
    private let isFalling: Bool
    private var from: SearchPosition?
    /// Empty at the beginning of a search without a cursor: where the log ends is not known yet.
    private var rest = Sequence.zero..<Sequence.zero
    private var sliceCount = 0
    private var skipped: UInt64
    private var count: UInt64
    private var counted = Sequence.zero
    private var rows: [[UInt8]] = []
    private(set) var rowBytes = 0
    private var lastShown: Sequence?
    private var hasMore = false
    private(set) var isOver = false

    init(_ request: IndexRequest, from position: SearchPosition?, isFalling: Bool) {
        self.request = request
        self.isFalling = isFalling
        skipped = position?.skipped ?? UInt64(request.skipped)
        count = position?.count ?? 0
        if let position {
            begin(position)
            isOver = rest.isEmpty
        }
    }

    private mutating func begin(_ position: SearchPosition) {
        from = position
        counted = position.counted
        rest = isFalling ? .zero..<position.place : position.place..<position.end
    }

    /// Where another reading would go on: rising the next sequence, falling the one behind it.
    private var place: Sequence { isFalling ? rest.upperBound : rest.lowerBound }

    /// Whether what comes next is counted already.
    private var isCounted: Bool { isFalling ? place > counted : place < counted }

    // MARK: Slices

    func next(_ filter: EventFilter) -> SliceRequest {
        var filter = filter
        filter.newestBefore = from?.end ?? .greatest
        var slice = SliceRequest(
            from: rest.lowerBound, until: from == nil ? nil : rest.upperBound, form: .count,
            byteLimit: GatewayLimits.pageBytes, filter: filter)
        slice.isFalling = isFalling
        if from != nil, request.wantsCount, isCounted {
            // A slice is counted whole, or not at all.
            if isFalling {
                slice.from = max(slice.from, counted)
            } else {
                slice.until = min(rest.upperBound, counted)
            }
        }
        if skipped > 0 {
            slice.matchLimit = UInt32(clamping: skipped)
        } else if !hasMore {
            // One more tells whether there is another page.
            slice.matchLimit = UInt32(request.size - rows.count + 1)
            slice.form = request.rowForm
        }
        return slice
    }

    mutating func take(_ slice: Slice, end: Sequence) {
        sliceCount += 1
        if from == nil {
            let start = isFalling ? end : .zero
            begin(SearchPosition(end: end, place: start, counted: start))
        }
        if !isCounted { count += UInt64(slice.matchCount) }
        if skipped > 0 {
            skipped -= min(skipped, UInt64(slice.matchCount))
        } else if !hasMore {
            add(slice)
        }
        let next = min(max(slice.head.next, rest.lowerBound), rest.upperBound)
        rest = isFalling ? rest.lowerBound..<next : next..<rest.upperBound
        if hasMore, request.wantsCount, isCounted {
            // The rows are there: what follows matters to the count alone.
            rest = isFalling ? rest.lowerBound..<counted : counted..<rest.upperBound
        }
        isOver =
            rest.isEmpty || hasMore && !request.wantsCount
            || sliceCount >= SearchRun.sliceLimit
    }

    /// Leaves what was not looked at to the next request.
    mutating func stop() { isOver = true }

    private mutating func add(_ slice: Slice) {
        for (place, row) in zip(slice.places, slice.lines) {
            guard rows.count < request.size, rowBytes + row.count <= SearchRun.rowBytes else {
                hasMore = true
                return
            }
            rows.append(row)
            rowBytes += row.count
            lastShown = place.sequence
        }
    }

    // MARK: The answer

    func finish() -> SearchRun.Result {
        guard var next = from else { preconditionFailure("a search that never began") }
        var result = SearchRun.Result()
        result.rows = rows
        if request.wantsCount { result.count = count }
        result.isComplete = rest.isEmpty || hasMore && !request.wantsCount
        next.skipped = skipped
        next.count = result.count
        next.counted = isFalling ? min(counted, place) : max(counted, place)
        if hasMore, let lastShown {
            next.place = isFalling ? lastShown : lastShown.advanced(by: 1)
            result.next = next
        } else if !rest.isEmpty {
            next.place = place
            result.next = next
        }
        return result
    }
}

extension IndexRequest {
    /// How nodes write the rows that are shown.
    var rowForm: SliceRequest.Form {
        isListing ? .listings : view == .full ? .rows : .summaries
    }
}

extension Slice {
    /// Its rows, without their line feeds.
    var lines: [[UInt8]] {
        rows.split(separator: 0x0A, omittingEmptySubsequences: false).dropLast().map(Array.init)
    }
}
