import Records

/// How much a replay enlarges its slices. Each slice costs a turn of two loops and wakes three threads,
/// so large ones are faster. But a receipt waits behind a slice, and a slow client leaves it in memory.
struct SliceSize: Sendable {
    /// From `GatewayLimits.pageBytes` to 512 KiB.
    static let doublingLimit: Int = 2
    /// Quick slices after which the size doubles. One that is not quick halves it.
    static let slicesPerDoubling: Int = 4
    /// A slice is quick if it arrives within this time of the previous one, and the client has taken
    /// that. It includes the node's work, the network and the gateway's work, such as gzip.
    static let quickNanoseconds: UInt64 = 4_000_000
    /// Slices stay small for so long after the log has grown.
    static let quietNanoseconds: UInt64 = 1_000_000_000

    private var quickCount: Int = 0
    private var previous: (arrivedAt: Instant, logEnd: Sequence)?
    private var smallUntil: Instant = .zero

    var doublings: Int { quickCount / Self.slicesPerDoubling }

    /// A slice has arrived. `isDrained`: the connection has no output waiting.
    mutating func note(logEnd: Sequence, isDrained: Bool, now: Instant) {
        defer { previous = (now, logEnd) }
        guard let last = previous else { return }
        if logEnd > last.logEnd { smallUntil = now.advanced(byNanoseconds: Self.quietNanoseconds) }
        if now < smallUntil {
            quickCount = 0
        } else if isDrained, now.nanoseconds(since: last.arrivedAt) <= Self.quickNanoseconds {
            quickCount = min(quickCount + 1, Self.doublingLimit * Self.slicesPerDoubling)
        } else {
            quickCount = max(quickCount - Self.slicesPerDoubling, 0)
        }
    }
}
