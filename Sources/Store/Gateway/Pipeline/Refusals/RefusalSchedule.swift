package import Records

/// The refused attempts of a gateway's loops, until the next round of its `RefusalPace`.
package struct RefusalSchedule: Sendable {
    package private(set) var revokedTokens: RevokedTokenTries = .init()
    private var counts: RefusalCounts = .init()
    private var pace: RefusalPace = .init()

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
        guard pace.takeRound(hasCounts: !counts.isEmpty, isUrgent: isLast, now: now) else {
            return []
        }
        defer { counts = RefusalCounts() }
        return counts.records(state)
    }
}
