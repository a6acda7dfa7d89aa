package import Records

/// Decides when a gateway records its refused attempts: at once after a quiet time, and then after
/// pauses that grow, so that a flood adds few records.
package struct RefusalSchedule: Sendable {
    static let firstPauseNanoseconds: UInt64 = 4_000_000_000
    /// After so long without a refusal the pauses begin anew.
    static let longestPauseNanoseconds: UInt64 = 600_000_000_000

    package private(set) var revokedTokens: RevokedTokenTries = .init()
    private var counts: RefusalCounts = .init()
    private var recordedAt: Instant = .zero
    private var pauseNanoseconds: UInt64 = 0

    package init() {}

    /// Takes over what one loop has counted.
    package mutating func add(_ more: inout RefusalCounts) {
        counts.add(more)
        more.noteRevokedTokens(in: &revokedTokens)
        more = RefusalCounts()
    }

    /// The records that are due. `isLast`: the gateway stops, so all are.
    package mutating func takeRecords(now: Instant, isLast: Bool, _ state: GatewayState)
        -> [[UInt8]]
    {
        let elapsed = now.nanoseconds(since: recordedAt)
        if counts.isEmpty, elapsed >= Self.longestPauseNanoseconds { pauseNanoseconds = 0 }
        guard !counts.isEmpty, isLast || elapsed >= pauseNanoseconds else { return [] }
        recordedAt = now
        pauseNanoseconds = min(
            max(4 * pauseNanoseconds, Self.firstPauseNanoseconds), Self.longestPauseNanoseconds)
        defer { counts = RefusalCounts() }
        return counts.records(state)
    }
}
