import Records

/// Decides when a gateway records what it has refused: at once after a quiet time, and then after
/// pauses that grow, so that a flood adds little to the log.
struct RefusalPace: Sendable {
    private static let firstPauseNanoseconds: UInt64 = 4_000_000_000
    /// After so long without a refusal the pauses begin anew.
    private static let longestPauseNanoseconds: UInt64 = 600_000_000_000

    private var recordedAt: Instant = .zero
    private var pauseNanoseconds: UInt64 = 0

    /// Whether the counts are recorded now. `isUrgent`: they do not wait for the end of a pause.
    mutating func takeRound(hasCounts: Bool, isUrgent: Bool, now: Instant) -> Bool {
        let elapsed: UInt64 = now.nanoseconds(since: recordedAt)
        if !hasCounts, elapsed >= Self.longestPauseNanoseconds { pauseNanoseconds = 0 }
        guard hasCounts, isUrgent || elapsed >= pauseNanoseconds else { return false }
        recordedAt = now
        pauseNanoseconds = min(
            max(4 * pauseNanoseconds, Self.firstPauseNanoseconds), Self.longestPauseNanoseconds)
        return true
    }
}
