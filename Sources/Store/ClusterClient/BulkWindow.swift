/// Limits the bytes of events that a bulk request has in flight to what the cluster commits in
/// about a second.
///
/// All posts share one log. On a slow link a fixed window would delay them all, including the bulk
/// request's own, beyond the request deadline.
///
/// A request has one window in flight. With two, a repeated one could record a script's stop before its
/// start. A batch leaves once it has 64 KiB or ends a window, and the loop's earlier batches are
/// answered. It waits 10 ms at most, so distant nodes get several rounds at once. A single post never
/// waits, and takes the batch along.
package struct BulkWindow: Sendable {
    /// The initial and minimum window size. A larger event is sent alone.
    package static let minBytes: Int = 32 * 1_024
    package static let targetNanoseconds: UInt64 = 1_000_000_000

    /// The current window size, between `minBytes` and `ClusterLimits.submitBytes`.
    package private(set) var bytes: Int = BulkWindow.minBytes

    package init() {}

    /// Adjusts the size after a window of `byteCount` bytes took `nanoseconds` from its first
    /// submit to its last receipt. The size at most doubles: a short burst says little about
    /// bandwidth.
    package mutating func completed(byteCount: Int, nanoseconds: UInt64) {
        let elapsed: UInt64 = max(nanoseconds, Self.targetNanoseconds / 2)
        let fitting = Int(UInt64(byteCount) * Self.targetNanoseconds / elapsed)
        let next: Int = elapsed > Self.targetNanoseconds ? min(bytes, fitting) : max(bytes, fitting)
        bytes = min(max(next, Self.minBytes), ClusterLimits.submitBytes)
    }
}
