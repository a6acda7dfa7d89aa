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

    init(_ request: CountRequest) {
        self.request = request
        aggregate = Aggregate(request.grouping)
    }

    var heldBytes: Int { aggregate.heldBytes }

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
            from: next, until: end, form: .aggregate,
            byteLimit: GatewayLimits.factBytes, filter: filter)
        slice.grouping = request.grouping
        return slice
    }

    func reportsMissing(in question: SliceRequest) -> Bool { true }

    mutating func take(_ slice: Slice, end: Sequence) {
        self.end = end
        guard slice.matchCount <= .max - aggregate.runCount else { return stop() }
        do throws(Refusal) {
            if !slice.isGap { try add(slice) }
            try BucketList.validateSize(of: aggregate, request)
        } catch {
            refusal = error
            return stop()
        }
        next = max(slice.head.next, next)
        isOver = next >= end
    }

    private mutating func add(_ slice: Slice) throws(Refusal) {
        do { try aggregate.merge(slice.rows.span) } catch {
            throw Refusal(.applicationCrash, "A node sent malformed counts.")
        }
    }

    /// Answers with what was added up so far.
    mutating func stop() { isOver = true }

    /// How much of the log was looked at; nil: all.
    var searched: (events: UInt64, all: UInt64)? {
        guard let end, next < end else { return nil }
        return (next.value, end.value)
    }
}
