import PeerWire
import Records

// Invariant: what was added up is everything in front of `next`, once.

/// Sums over the newest revision of each event that matches, slice after slice of the log.
struct CountSearch {
    private var next = Sequence.zero
    private(set) var end: Sequence?
    private(set) var sums = EventSums()
    private(set) var isOver = false
    /// A stretch whose durations are too long for one frame's sum: it is read in smaller slices.
    private var narrowed: (until: Sequence, matchLimit: UInt32)?

    func question(_ filter: EventFilter) -> SliceRequest {
        var filter = filter
        filter.newestBefore = end ?? .greatest
        var slice = SliceRequest(
            from: next, until: end, form: .sums, byteLimit: GatewayLimits.factBytes, filter: filter)
        if let narrowed, next < narrowed.until { slice.matchLimit = narrowed.matchLimit }
        return slice
    }

    /// `attributes`: those whose values are counted.
    mutating func take(_ slice: Slice, end: Sequence, by attributes: [Int]) {
        self.end = end
        guard let part = try? EventSums(slice.rows.span) else { return stop() }
        guard part.total.count <= part.total.exactCount else {
            narrowed = (slice.head.next, UInt32(clamping: part.total.exactCount))
            return
        }
        sums.add(part, by: attributes)
        next = max(slice.head.next, next)
        isOver = next >= end
    }

    /// Answers with what was added up so far.
    mutating func stop() { isOver = true }

    /// How much of the log was looked at; nil: all.
    var searched: (events: UInt64, all: UInt64)? {
        guard let end, next < end else { return nil }
        return (next.value, end.value)
    }
}

/// Where the log was at some times. Sequences have no gaps, so their differences count what was recorded.
struct VolumeSearch {
    /// Parts of the time, at most.
    static let largestCount: UInt64 = 1_000

    private let count: Int
    private let until: Timestamp
    private var times: [Timestamp] = []
    private var from = Sequence.zero
    private(set) var moments: [(time: Timestamp, sequence: Sequence)] = []

    /// `since`: nil for the log's beginning.
    init(count: Int, since: Timestamp?, until: Timestamp) {
        self.count = count
        self.until = until
        if let since { begin(since) }
    }

    private mutating func begin(_ since: Timestamp) {
        let length = max(until.microseconds - since.microseconds, 0)
        times = (0...count).map { part in
            since.advanced(
                byMicroseconds: Int(length) / count * part + Int(length) % count * part / count)
        }
    }

    var isOver: Bool { !times.isEmpty && moments.count == times.count }

    /// What is there at the next time, whatever it is.
    var question: SliceRequest {
        var filter = EventFilter()
        filter.resources = .all
        if !times.isEmpty { filter.recordedSince = times[moments.count] }
        var slice = SliceRequest(
            from: from, until: nil, form: .moments, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        slice.matchLimit = 1
        return slice
    }

    mutating func take(_ slice: Slice) {
        let found = slice.places.first
        from = found?.sequence ?? max(slice.head.next, from)
        guard found != nil || from >= slice.head.end else { return }
        if times.isEmpty {
            begin(min(found?.startedAt ?? until, until))
        } else {
            moments.append((times[moments.count], from))
        }
    }
}
