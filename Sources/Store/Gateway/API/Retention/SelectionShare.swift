import PeerWire
import Records

/// Finds out whether an erasure selects nearly all events. It counts from the log's end, and only until
/// the answer is no.
struct SelectionShare {
    /// A shorter list is read at a glance, and gets no caution.
    private static let leastSelected: Int = 10

    private let selected: Int
    private let end: Sequence
    /// Events from this sequence on are counted.
    private var next: Sequence
    private var counted: Int = 0
    private var hasGap: Bool = false

    init?(selected: Int, end: Sequence) {
        guard selected >= Self.leastSelected else { return nil }
        (self.selected, self.end, next) = (selected, end, end)
    }

    /// With this many events, less than nine in ten are selected.
    private var enough: Int { selected * 10 / 9 + 1 }

    var isOver: Bool { hasGap || counted >= enough || next == .zero }

    func question(reach: EventReach) -> SliceRequest {
        var filter = EventFilter()
        (filter.reach, filter.newestBefore) = (reach, end)
        var request = SliceRequest(
            from: .zero, until: next, form: .count, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        (request.isFalling, request.matchLimit) = (true, UInt32(clamping: enough - counted))
        return request
    }

    mutating func take(_ slice: Slice) {
        hasGap = slice.isGap
        counted += Int(slice.matchCount)
        next = min(next, slice.head.next)
    }

    var caution: String? {
        guard !hasGap, counted < enough else { return nil }
        let share = counted > selected ? "\(selected) of the \(counted)" : "all \(selected)"
        return "this query selects \(share) events that you can read. Check that you mean it"
    }
}
