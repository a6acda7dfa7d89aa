/// The end of a wait on a connection. The kernel takes megabytes at once and may need minutes to send
/// them, so the time starts again whenever the peer acknowledges some.
struct IdleTimeout {
    /// How often to check while bytes are on their way: no poller reports acknowledgements.
    static let intervalNanoseconds: UInt64 = 100_000_000

    private let nanoseconds: UInt64
    private var deadline: UInt64 = 0
    private var lastUnacknowledgedBytes: Int = .max

    init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    /// Nanoseconds to wait before the next call; nil when the time is over. The first call starts it.
    mutating func nextWait(unacknowledgedBytes: Int, now: UInt64) -> UInt64? {
        if unacknowledgedBytes < lastUnacknowledgedBytes { deadline = now + nanoseconds }
        lastUnacknowledgedBytes = unacknowledgedBytes
        guard now < deadline else { return nil }
        return min(deadline - now, unacknowledgedBytes > 0 ? Self.intervalNanoseconds : .max)
    }
}
