import PeerWire
import Records

// Invariant: what was added up is everything in front of `next`, once.

/// Sums over the newest revision of each event that matches, slice after slice of the log.
struct CountSearch: SliceReport {
    let request: CountRequest
    private var next: Sequence = .zero
    private var end: Sequence?
    private(set) var aggregate: Aggregate
    private(set) var isOver: Bool = false
    /// Why it is over without a result.
    private(set) var refusal: Refusal?
    /// The leader speaks protocol 5, and is asked for the form `sums`.
    private var asksForSums: Bool = false
    /// A stretch whose durations are too long for that form's sum: it is read in smaller slices.
    private var narrowed: (until: Sequence, matchLimit: UInt32)?

    init(_ request: CountRequest) {
        self.request = request
        aggregate = Aggregate(request.grouping)
    }

    var heldBytes: Int { aggregate.heldBytes }
    var newerParameters: [String] { request.newerParameters }

    func response(to search: SearchRun, requestID: String) throws(Refusal) -> Response {
        try CountsResponse(self).response(
            horizon: search.horizon, missing: search.missing, pastEnd: search.pastEnd,
            views: search.views,
            requestID: requestID)
    }

    func question(_ filter: EventFilter) -> SliceRequest {
        var filter: EventFilter = filter
        filter.newestBefore = end ?? .greatest
        var slice = SliceRequest(
            from: next, until: end, form: asksForSums ? .sums : .aggregate,
            byteLimit: GatewayLimits.factBytes, filter: filter)
        if !asksForSums { slice.grouping = request.grouping }
        if let narrowed, next < narrowed.until { slice.matchLimit = narrowed.matchLimit }
        return slice
    }

    func reportsMissing(in question: SliceRequest) -> Bool { true }

    mutating func take(_ slice: Slice, end: Sequence) {
        self.end = end
        guard slice.matchCount <= .max - aggregate.runCount else { return stop() }
        do throws(Refusal) {
            guard try add(slice) else { return }
            try BucketList.validateSize(of: aggregate, request)
        } catch {
            refusal = error
            return stop()
        }
        next = max(slice.head.next, next)
        isOver = next >= end
    }

    /// False if the slice has to be read again.
    private mutating func add(_ slice: Slice) throws(Refusal) -> Bool {
        guard !slice.isGap else { return true }
        let malformed = Refusal(.applicationCrash, "A node sent malformed counts.")
        guard asksForSums else {
            do { try aggregate.merge(slice.rows.span) } catch { throw malformed }
            return true
        }
        guard let sums = try? EventSums(slice.rows.span) else { throw malformed }
        guard sums.total.count <= sums.total.exactCount else {
            narrowed = (slice.head.next, UInt32(clamping: sums.total.exactCount))
            return false
        }
        guard aggregate.merge(sums) else { throw malformed }
        return true
    }

    /// Begins again in the form `sums`. False if that was tried, or cannot answer the request.
    mutating func fallBack() -> Bool {
        guard !asksForSums, request.newerParameters.isEmpty else { return false }
        (asksForSums, next) = (true, .zero)
        aggregate = Aggregate(request.grouping)
        return true
    }

    /// Answers with what was added up so far.
    mutating func stop() { isOver = true }

    /// How much of the log was looked at; nil: all.
    var searched: (events: UInt64, all: UInt64)? {
        guard let end, next < end else { return nil }
        return (next.value, end.value)
    }
}
