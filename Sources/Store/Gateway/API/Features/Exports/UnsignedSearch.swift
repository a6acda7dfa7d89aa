import PeerWire
import Records

/// Looks behind the checkpoint of a tar export for an event that the export selects.
struct UnsignedSearch: Sendable {
    enum Result {
        case unfinished, nothing
        /// The log has to be signed through this event.
        case found(through: Sequence)
    }

    private(set) var nextRead: SliceRequest

    init(_ filter: EventFilter, from: Sequence, until: Sequence?) {
        nextRead = SliceRequest(
            from: from, until: until, form: .places, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        nextRead.matchLimit = 1
    }

    /// Takes the response to `nextRead`. The export has put its own record into the log, so the
    /// log's last event is no older than the export.
    mutating func take(_ slice: Slice) -> Result {
        let end: Sequence = slice.head.end
        let until: Sequence = nextRead.until ?? (end > .zero ? end.advanced(by: -1) : end)
        if let match = slice.places.first, match.sequence < until {
            return .found(through: until.advanced(by: -1))
        }
        guard slice.places.isEmpty, slice.head.next < min(until, end) else { return .nothing }
        (nextRead.from, nextRead.until) = (slice.head.next, until)
        return .unfinished
    }
}
