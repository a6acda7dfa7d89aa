import PeerWire
import Records

/// Reads the log backwards to find where a replay with `newest` starts.
struct StartSearch: Equatable, Sendable {
    /// Matches that are still to be found.
    private var remaining: UInt32
    /// The oldest match so far.
    private var oldest: Sequence?
    /// The end of what is still to be searched.
    private var until: Sequence?

    init(newest: UInt32) { remaining = newest }

    /// Whether it has found fewer matches than were asked for.
    var lacksMatches: Bool { remaining > 0 }

    /// The next slice, for a replay of `range`.
    func request(in range: SliceRequest) -> SliceRequest {
        var request: SliceRequest = range
        request.isFalling = true
        // Only the export form also finds removed revisions.
        if range.form != .export { request.form = .places }
        request.matchLimit = max(remaining, 1)
        request.until = until ?? range.until
        if remaining == 0 {
            // Only the end of the log is wanted, which the reply to an empty slice has too.
            request.until = range.from
            request.filter = EventFilter()
            request.filter.resources = range.filter.resources
            request.filter.reach = range.filter.reach
            // A node that knows no queries has to be noticed before the response begins.
            request.filter.query = range.filter.query
        }
        return request
    }

    /// Takes the reply to `request`. Returns the replay's first sequence once that is known.
    mutating func take(_ slice: Slice, from lowest: Sequence, logEnd: Sequence) -> Sequence? {
        if remaining > 0 {
            remaining -= min(remaining, slice.matchCount)
            oldest = slice.places.last?.sequence ?? oldest
            until = slice.head.next
        }
        guard remaining == 0 || slice.head.next <= lowest else { return nil }
        return oldest ?? max(lowest, logEnd)
    }
}
