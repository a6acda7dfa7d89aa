/// Limits on the size and number of a gateway's requests to the cluster.
package enum ClusterLimits {
    /// Bytes of events in one submit. What waits beyond it is the next one.
    package static let submitBytes = 768 * 1_024
    /// A bulk request's events are gathered until they take this many bytes and earlier batches are
    /// answered, or for this long. So a near leader gets one round at a time, and a distant one several.
    static let lingerBytes: Int = 64 * 1_024
    static let lingerNanoseconds: UInt64 = 10_000_000
    /// Bytes of unacknowledged events in a gateway. Beyond it requests are `not-ready`, with the outcome
    /// `none`.
    package static let waitingBytes = 128 * 1_024 * 1_024
    /// Reads at the end of the log that a node works on for one client. Further ones wait.
    static let shortReads: Int = 32
    /// The longest time that is for events alone after a page of a replay or a search.
    package static let scanPauseNanoseconds: UInt64 = 10_000_000
}
