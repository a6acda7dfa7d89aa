/// How many bytes of events a bulk request may have in progress: what the cluster commits in about
/// a second.
///
/// The log is one queue. On a slow line a fixed window would keep everybody's posts waiting beyond
/// the request deadline, its own events too.
package struct BulkWindow: Sendable {
    /// The first window, and the smallest one. A longer event goes alone.
    package static let minBytes: Int = 32 * 1_024
    package static let targetNanoseconds: UInt64 = 1_000_000_000

    /// Between `minBytes` and `ClusterLimits.submitBytes`.
    package private(set) var bytes: Int = BulkWindow.minBytes

    package init() {}

    /// A window of `byteCount` bytes was decided `nanoseconds` after its first event was submitted.
    /// The next one is at most twice as large: a short burst says little about a line.
    package mutating func completed(byteCount: Int, nanoseconds: UInt64) {
        let elapsed: UInt64 = max(nanoseconds, Self.targetNanoseconds / 2)
        let fitting = Int(UInt64(byteCount) * Self.targetNanoseconds / elapsed)
        let next: Int = elapsed > Self.targetNanoseconds ? min(bytes, fitting) : max(bytes, fitting)
        bytes = min(max(next, Self.minBytes), ClusterLimits.submitBytes)
    }
}
