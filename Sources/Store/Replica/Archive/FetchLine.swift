import PeerWire
import Records

// Invariants:
// - `requests` are in the order in which they were sent, which is the order of a peer's replies
// - a request that is overdue does not count against the window, and its reply is still accepted

/// The open requests to one peer, and the window and timeout that its replies call for.
///
/// The window is what the line delivers in one round trip plus a short queue. Heartbeats and
/// appends share the connection, and wait for that queue and one more piece at most.
///
/// The queue is at most 0.3 election timeouts long, and no setting depends on the line.
struct FetchLine {
    /// Less than a chunk, so that a slow line carries one chunk at a time.
    static let minimumWindowBytes = 32 * 1_024
    /// Bytes of segments that a node has requested from one peer; the next piece waits. It is a quarter of what
    /// a peer queues for one connection, and allows 160 MB/s at 50 ms.
    static let maximumWindowBytes = 8 * 1_024 * 1_024
    /// Requests in the window. As many overdue ones are remembered; older ones are forgotten.
    static let requestLimit = 256
    /// The timeout grows to this multiple of the shortest one at most.
    static let timeoutFactorLimit: UInt64 = 60
    /// The fastest delivery of this period and the one before it counts as the line's rate.
    /// It spans several swings of TCP's rate on a lossy line, or the peaks would go unused.
    private static let ratePeriodNanoseconds: UInt64 = 3_000_000_000
    /// The queue on a local network: enough to cover the peer's reading.
    private static let minimumQueueNanoseconds: UInt64 = 20_000_000
    /// A reply of at most this size takes one round trip on any line.
    private static let smallReplyBytes = 4 * 1_024

    struct Request {
        let id: UInt64
        /// Names what the fetcher wanted.
        let serial: UInt64
        /// The expected size of the reply.
        let byteCount: Int
        let sentAt: Instant
        /// The bytes that the connection had delivered, and since when, at the time the request was
        /// sent.
        fileprivate var deliveredBefore = 0
        fileprivate var measuredFrom = Instant.zero
        fileprivate var wasAlone = false
        fileprivate var deadline = Instant.zero
        fileprivate var isOverdue = false
        /// A later request was answered, so this one was probably lost with a connection.
        fileprivate var isOvertaken = false

        init(id: UInt64, serial: UInt64, byteCount: Int, sentAt: Instant) {
            self.id = id
            self.serial = serial
            self.byteCount = byteCount
            self.sentAt = sentAt
        }
    }

    let peer: NodeID
    /// A request timed out and the peer was not heard since: others are asked first.
    var isSilent = false
    private let minimumTimeoutNanoseconds: UInt64
    private var requests: [Request] = []
    private var inflightBytes = 0
    private var inflightCount = 0
    private var deliveredBytes = 0
    private var repliedAt = Instant.zero
    private var busySince = Instant.zero
    /// A tenth of the shortest timeout at most, until a small reply has measured it.
    private var roundTripNanoseconds: UInt64
    private var hasSmallReply = false
    /// The longest recent wait for the next reply.
    private var gapNanoseconds: UInt64 = 0
    /// Timeouts since the last reply.
    private var timeoutCount = 0
    /// Bytes per nanosecond.
    private var rate: (current: Double, previous: Double) = (0, 0)
    private var ratePeriodStart = Instant.zero

    init(peer: NodeID, minimumTimeoutNanoseconds: UInt64) {
        self.peer = peer
        self.minimumTimeoutNanoseconds = minimumTimeoutNanoseconds
        roundTripNanoseconds = minimumTimeoutNanoseconds / 10
    }

    /// When the next request may be sent, if no reply comes before.
    var roomAt: Instant {
        let never = Instant.never
        let window = windowBytes
        guard inflightCount < Self.requestLimit else { return never }
        guard inflightBytes >= window else { return .zero }
        // On a slow line one chunk is more than the window. The next one is requested when most of
        // it should have arrived, or the line would idle for a round trip after each.
        let excess = inflightBytes - window / 4 * 3
        guard bytesPerNanosecond > 0, let oldest = requests.first(where: { !$0.isOverdue }),
            excess < oldest.byteCount
        else { return never }
        let start = max(repliedAt, oldest.sentAt.advanced(byNanoseconds: roundTripNanoseconds))
        let wait = min(Double(excess) / bytesPerNanosecond, Double(timeoutNanoseconds))
        return start.advanced(byNanoseconds: UInt64(wait))
    }

    private var bytesPerNanosecond: Double { max(rate.current, rate.previous) }

    /// A queue of three round trips covers TCP's retransmissions; it stays well below the
    /// election timeout.
    private var windowBytes: Int {
        let queue = min(
            max(3 * roundTripNanoseconds, Self.minimumQueueNanoseconds),
            minimumTimeoutNanoseconds / 10 * 3)
        let bytes = bytesPerNanosecond * Double(roundTripNanoseconds + queue)
        return max(Int(min(bytes, Double(Self.maximumWindowBytes))), Self.minimumWindowBytes)
    }

    /// How long the peer may be silent while a request is open.
    private var timeoutNanoseconds: UInt64 {
        let timeout = max(minimumTimeoutNanoseconds, 3 * gapNanoseconds) << min(timeoutCount, 2)
        return min(timeout, Self.timeoutFactorLimit * minimumTimeoutNanoseconds)
    }

    var deadline: Instant {
        requests.reduce(Instant.never) { $1.isOverdue ? $0 : min($0, $1.deadline) }
    }

    mutating func send(_ request: Request) {
        var request = request
        request.deliveredBefore = deliveredBytes
        request.wasAlone = inflightCount == 0
        if request.wasAlone { busySince = request.sentAt }
        request.measuredFrom = max(repliedAt, busySince)
        request.deadline = request.sentAt.advanced(byNanoseconds: timeoutNanoseconds)
        let idle = request.sentAt.nanoseconds(since: repliedAt)
        if request.wasAlone, idle > 2 * Self.ratePeriodNanoseconds { rate = (0, 0) }
        if requests.count - inflightCount > Self.requestLimit,
            let oldest = requests.firstIndex(where: \.isOverdue)
        {
            requests.remove(at: oldest)
        }
        requests.append(request)
        count(request, 1)
    }

    /// The requests whose time has just run out.
    mutating func expire(now: Instant) -> [Request] {
        var expired: [Request] = []
        for index in requests.indices
        where !requests[index].isOverdue && requests[index].deadline <= now {
            requests[index].isOverdue = true
            count(requests[index], -1)
            expired.append(requests[index])
        }
        if expired.contains(where: { !$0.isOvertaken }) {
            isSilent = true
            timeoutCount += 1
            rate = (0, 0)
        }
        return expired
    }

    /// Takes a reply of `byteCount` bytes. Returns its request, and the overdue requests after it,
    /// which are expected again. nil for an unknown `id`.
    mutating func reply(
        to id: UInt64, byteCount: Int, now: Instant
    ) -> (request: Request, revived: [Request])? {
        guard let position = requests.firstIndex(where: { $0.id == id }) else { return nil }
        let request = requests.remove(at: position)
        if !request.isOverdue { count(request, -1) }
        measure(request, byteCount: byteCount, now: now)
        isSilent = false
        timeoutCount = 0
        for index in 0..<position { requests[index].isOvertaken = true }
        var revived: [Request] = []
        for index in position..<requests.count
        where requests[index].isOverdue && !requests[index].isOvertaken {
            requests[index].isOverdue = false
            count(requests[index], 1)
            revived.append(requests[index])
        }
        extendDeadlines(now: now)
        return (request, revived)
    }

    /// Replies are arriving, so the requests that wait for their turn are not lost.
    mutating func extendDeadlines(now: Instant) {
        let deadline = now.advanced(byNanoseconds: timeoutNanoseconds)
        for index in requests.indices where !requests[index].isOvertaken {
            requests[index].deadline = deadline
        }
    }

    private mutating func count(_ request: Request, _ sign: Int) {
        inflightBytes += sign * request.byteCount
        inflightCount += sign
    }

    private mutating func measure(_ request: Request, byteCount: Int, now: Instant) {
        let latency = max(now.nanoseconds(since: request.sentAt), 1_000)
        // The round trip may rise too, when the route changes.
        if byteCount <= Self.smallReplyBytes, request.wasAlone || !hasSmallReply {
            hasSmallReply = true
            roundTripNanoseconds = minimumTimeoutNanoseconds
        }
        roundTripNanoseconds = min(roundTripNanoseconds, latency)
        let gap = min(
            now.nanoseconds(since: max(repliedAt, request.sentAt)),
            Self.timeoutFactorLimit * minimumTimeoutNanoseconds)
        gapNanoseconds = max(gap, gapNanoseconds / 4 * 3)
        repliedAt = now
        deliveredBytes += byteCount
        if now.nanoseconds(since: ratePeriodStart) >= Self.ratePeriodNanoseconds {
            rate = (0, rate.current)
            ratePeriodStart = now
        }
        let elapsed = max(now.nanoseconds(since: request.measuredFrom), latency)
        let sample = Double(deliveredBytes - request.deliveredBefore) / Double(elapsed)
        rate.current = max(rate.current, sample)
    }
}
