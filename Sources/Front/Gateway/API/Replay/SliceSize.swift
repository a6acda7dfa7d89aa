import Records

/// How much a replay enlarges its slices. Each slice costs a turn of two loops and wakes three threads,
/// so large ones are faster. But a receipt waits behind a slice, and a slow client leaves it in memory.
struct SliceSize: Sendable {
    /// From `GatewayLimits.pageBytes` to 512 KiB. Slices that are read ahead double once more,
    /// because two readers both read the entry in which their slices meet.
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
    private var hasSeveralReaders: Bool = false

    var doublings: Int { quickCount / Self.slicesPerDoubling }

    /// Whether client and network are fast enough for several slices at once.
    var readsAhead: Bool { hasSeveralReaders && doublings > 0 }

    /// A slice has arrived. `isDrained`: the connection has no output waiting.
    mutating func note(logEnd: Sequence, isDrained: Bool, readerCount: Int, now: Instant) {
        defer { previous = (now, logEnd) }
        guard let last = previous else { return }
        if logEnd > last.logEnd { smallUntil = now.advanced(byNanoseconds: Self.quietNanoseconds) }
        hasSeveralReaders = readerCount > 1
        let interval = now.nanoseconds(since: last.arrivedAt)
        // Slices that are read ahead arrive in bursts, so only their rate counts.
        let isQuick =
            readsAhead
            ? interval <= Self.quickNanoseconds << doublings
            : isDrained && interval <= Self.quickNanoseconds
        if now < smallUntil {
            quickCount = 0
        } else if isQuick {
            let limit = Self.doublingLimit + (hasSeveralReaders ? 1 : 0)
            quickCount = min(quickCount + 1, limit * Self.slicesPerDoubling)
        } else {
            quickCount = max(quickCount - Self.slicesPerDoubling, 0)
        }
    }
}
