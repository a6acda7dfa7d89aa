/// How long to try again: until so many seconds have gone by without progress, with growing pauses.
///
/// The time counts from the first failure, because noticing a silent connection can take all of it.
package struct Patience: Sendable {
    package static let standardSeconds: UInt64 = 60
    static let firstPauseNanoseconds: UInt64 = 50_000_000
    static let longestPauseNanoseconds: UInt64 = 2_000_000_000
    /// Longest pause that a service may ask for.
    static let longestRetryAfterSeconds: UInt64 = 10

    private let limitNanoseconds: UInt64
    /// The first failure since the last progress.
    private var failedAt: UInt64?
    private var pauseNanoseconds = firstPauseNanoseconds

    package init(seconds: UInt64) { limitNanoseconds = seconds * 1_000_000_000 }

    /// Something was done: the time begins anew.
    package mutating func progress() {
        failedAt = nil
        pauseNanoseconds = Self.firstPauseNanoseconds
    }

    /// How long to pause before the next attempt; nil when it is time to give up.
    package mutating func pause(now: UInt64, retryAfterSeconds: UInt64? = nil) -> UInt64? {
        let since = failedAt ?? now
        failedAt = since
        let gone = now - min(since, now)
        guard gone < limitNanoseconds else { return nil }
        let asked = min(retryAfterSeconds ?? 0, Self.longestRetryAfterSeconds) * 1_000_000_000
        let pause = min(max(pauseNanoseconds, asked), limitNanoseconds - gone)
        pauseNanoseconds = min(pauseNanoseconds * 2, Self.longestPauseNanoseconds)
        return pause
    }
}
