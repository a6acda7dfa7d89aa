// Invariants: the deadline never moves back, and is never more than `HTTPLimits.bodyTime` ahead. So
// a body of n bytes ends within `bodyTime` plus n / `bodyBytesPerSecond`, and a burst buys no
// longer pause.

/// When a request's body times out. Each byte of its content postpones that.
struct BodyDeadline: Sendable {
    private(set) var time: Nanoseconds
    private var countedBytes: Int = 0

    init(now: Nanoseconds) { time = now + HTTPLimits.bodyTime }

    /// `receivedBytes`: all content so far, without the framing of chunks.
    mutating func update(receivedBytes: Int, now: Nanoseconds) {
        guard receivedBytes > countedBytes else { return }
        let earned: Nanoseconds =
            UInt64(receivedBytes - countedBytes) * 1_000_000_000 / HTTPLimits.bodyBytesPerSecond
        countedBytes = receivedBytes
        time = max(time, min(time + earned, now + HTTPLimits.bodyTime))
    }
}
