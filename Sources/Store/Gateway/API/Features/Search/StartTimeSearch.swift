import PeerWire
import Records

// Invariants:
// - `keys` has the first `wanted` matches of what was looked at, behind those that earlier answers showed, or all
//   where there are fewer
// - the stretch that an answer sorted is sorted again for the next one, and nothing else is shown before its end

/// The newest revisions by start_time. Nodes tell where matches stand and when they started; once the first of them are
/// known, segments with others alone are passed by. Then the rows of the answer are read.
struct StartTimeSearch {
    /// Rows that are asked for at a time.
    private static let rowsPerSlice = 128

    private let request: IndexRequest
    private let isFalling: Bool
    private var from: SearchPosition?
    /// The range being sorted: the whole log, unless that is more than one request may read.
    private var stretch = Sequence.zero..<Sequence.zero
    private var rest = Sequence.zero..<Sequence.zero
    private var sliceCount = 0
    private var skipped: Int
    private var count: UInt64
    private var keys: [SearchKey] = []
    /// The number of `keys`, after the skipped ones, whose rows were fetched or found erased.
    private var shownCount = 0
    private var rows: [[UInt8]] = []
    private var rowBytes = 0
    /// Those whose rows are asked for, of these the ones that nobody looked at yet, and rows that came.
    private var asked: [SearchKey] = []
    private var missing: [Sequence] = []
    private var came: [Sequence: [UInt8]] = [:]
    private(set) var isOver = false

    init(_ request: IndexRequest, from position: SearchPosition?, isFalling: Bool) {
        self.request = request
        self.isFalling = isFalling
        skipped = Int(clamping: position?.skipped ?? UInt64(request.skipped))
        count = position?.count ?? 0
        if let position { begin(position) }
    }

    private mutating func begin(_ position: SearchPosition) {
        from = position
        stretch = position.place..<(position.stretchEnd ?? position.end)
        rest = stretch
        if rest.isEmpty { isOver = true }
    }

    var heldBytes: Int {
        rowBytes + keys.count * MemoryLayout<SearchKey>.size
            + came.values.reduce(0) { $0 + $1.count }
    }

    /// Matches that can still come into the answer, and one more, which tells whether there is another page.
    private var wanted: Int { skipped + request.size + 1 }

    /// The matches of a stretch are counted when it is sorted first.
    private var counts: Bool { request.wantsCount && from?.shown == nil }

    // MARK: Slices

    func next(_ filter: EventFilter) -> SliceRequest {
        var filter = filter
        filter.newestBefore = from?.end ?? .greatest
        if let first = missing.first {
            var slice = SliceRequest(
                from: first, until: missing[missing.count - 1].advanced(by: 1),
                form: request.rowForm,
                byteLimit: GatewayLimits.pageBytes, filter: filter)
            slice.named = missing
            return slice
        }
        if !counts { narrow(&filter) }
        var slice = SliceRequest(
            from: rest.lowerBound, until: from == nil ? nil : rest.upperBound, form: .places,
            byteLimit: .max, filter: filter)
        slice.isFalling = isFalling
        return slice
    }

    /// Asks for nothing that is surely shown already, or surely behind the answer: segments without the rest
    /// are passed by.
    private func narrow(_ filter: inout EventFilter) {
        let worst = keys.count >= wanted ? keys.last?.time : nil
        let (first, last) = isFalling ? (worst, from?.shown?.time) : (from?.shown?.time, worst)
        if let first { filter.since = max(filter.since ?? first, first) }
        if let last, last.microseconds < .max {
            let end = last.advanced(byMicroseconds: 1)
            filter.untilTime = min(filter.untilTime ?? end, end)
        }
    }

    mutating func take(_ slice: Slice, end: Sequence) {
        sliceCount += 1
        if from == nil { begin(SearchPosition(end: end, place: .zero, counted: .zero)) }
        guard missing.isEmpty else { return takeRows(slice) }
        if counts { count += UInt64(slice.matchCount) }
        for place in slice.places {
            let key = SearchKey(time: place.startedAt, sequence: place.sequence)
            let isShown = from?.shown.map { isFalling ? key >= $0 : key <= $0 }
            if isShown != true { keys.append(key) }
        }
        keys.sort { isFalling ? $1 < $0 : $0 < $1 }
        keys.removeLast(max(0, keys.count - wanted))
        let next = min(max(slice.head.next, rest.lowerBound), rest.upperBound)
        rest = isFalling ? rest.lowerBound..<next : next..<rest.upperBound
        // A stretch that was begun by an earlier answer is read to its end, as it was then.
        let limit = SearchRun.sliceLimit * (from?.shown == nil ? 1 : 2)
        if rest.isEmpty || sliceCount >= limit { askForRows() }
    }

    // MARK: Rows

    private mutating func askForRows() {
        let page = keys.dropFirst(skipped).prefix(request.size)
        asked = Array(page.dropFirst(shownCount).prefix(Self.rowsPerSlice))
        missing = asked.map(\.sequence).sorted()
        isOver = missing.isEmpty
    }

    private mutating func takeRows(_ slice: Slice) {
        for (place, row) in zip(slice.places, slice.lines) { came[place.sequence] = row }
        missing.removeAll { $0 < slice.head.next }
        guard missing.isEmpty else { return }
        for key in asked {
            if let row = came[key.sequence] {
                guard rowBytes + row.count <= SearchRun.rowBytes else {
                    isOver = true
                    return
                }
                rows.append(row)
                rowBytes += row.count
            }
            shownCount += 1
        }
        came.removeAll()
        askForRows()
    }

    // MARK: The answer

    func finish() -> SearchRun.Result {
        guard var next = from else { preconditionFailure("a search that never began") }
        var result = SearchRun.Result()
        result.rows = rows
        if request.wantsCount { result.count = count }
        let sorted =
            isFalling ? rest.upperBound..<stretch.upperBound : stretch.lowerBound..<rest.lowerBound
        result.isComplete = sorted == .zero..<next.end
        next.count = result.count
        next.counted = sorted.upperBound
        let passed = min(skipped, keys.count)
        next.skipped = UInt64(skipped - passed)
        if passed + shownCount < keys.count, shownCount > 0 {
            next.place = sorted.lowerBound
            next.stretchEnd = sorted.upperBound
            next.shown = keys[passed + shownCount - 1]
            result.next = next
            return result
        }
        next.place = isFalling ? .zero : sorted.upperBound
        next.stretchEnd = isFalling ? sorted.lowerBound : nil
        next.shown = nil
        if next.place < next.stretchEnd ?? next.end { result.next = next }
        return result
    }
}
