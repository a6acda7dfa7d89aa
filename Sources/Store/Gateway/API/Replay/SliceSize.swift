import Records

/// The bytes of rows that a replay asks for. Each slice costs a turn of two loops and wakes three threads,
/// so large ones are faster. But a receipt waits behind a slice, and a slow client leaves it in memory.
///
/// The size grows by half with each slice that the client takes, and starts again after each post.
///
/// With gzip it stays small, because posts wait while a slice is compressed.
struct SliceSize: Sendable {
    static let byteLimit: UInt32 = 512 * 1_024
    /// A slice that takes longer halves the size: on such a link it would hold up receipts.
    static let slowNanoseconds: UInt64 = 50_000_000

    private(set) var bytes: UInt32 = GatewayLimits.pageBytes
    private var previous: (arrivedAt: Instant, logEnd: Sequence)?

    /// Whether client and network are fast enough for several slices at once.
    var readsAhead: Bool { bytes >= Self.byteLimit / 2 }

    /// A slice has arrived. `isDrained`: the connection has no output waiting.
    mutating func note(logEnd: Sequence, isDrained: Bool, now: Instant) {
        defer { previous = (now, logEnd) }
        guard let last = previous else { return }
        if logEnd > last.logEnd {
            bytes = GatewayLimits.pageBytes
        } else if now.nanoseconds(since: last.arrivedAt) > Self.slowNanoseconds {
            bytes = max(bytes / 2, GatewayLimits.pageBytes)
        } else if isDrained {
            bytes = min(bytes + bytes / 2, Self.byteLimit)
        }
    }
}
