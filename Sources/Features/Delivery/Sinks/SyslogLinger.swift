/// How long a syslog connection stays open after its batch.
///
/// A server that rejects a batch for its framing or for missing TLS may read all of it and close in
/// order, without a word: syslog-ng does. Only the timing tells this from success, because it closes
/// first. So the sender waits before it closes. Times are nanoseconds of a monotonic clock.
package struct SyslogLinger: Sendable {
    /// The wait for the first batch, and after a failure.
    package static let longNanoseconds: UInt64 = 2_000_000_000
    package static let shortNanoseconds: UInt64 = 250_000_000
    /// Batches of this size mean a backlog, which waiting would slow down. A server that rejects one
    /// usually leaves bytes unread, and so resets the connection.
    static let largeBatchBytes: Int = 64 * 1_024
    /// How long after a large batch the backlog is taken to go on.
    private static let backlogNanoseconds: UInt64 = 1_000_000_000

    private var hasSucceeded: Bool = false
    private var backlogEnd: UInt64 = 0

    package init() {}

    /// The time to wait after the batch that begins now. It counts as failed until `succeed`.
    package mutating func begin(now: UInt64) -> UInt64 {
        defer { hasSucceeded = false }
        guard hasSucceeded else { return Self.longNanoseconds }
        return now < backlogEnd ? 0 : Self.shortNanoseconds
    }

    package mutating func succeed(byteCount: Int, now: UInt64) {
        hasSucceeded = true
        if byteCount >= Self.largeBatchBytes { backlogEnd = now + Self.backlogNanoseconds }
    }
}
