import Ledger
package import Records

// Uses of sessions on their way into the log: one a minute for a session, and the request that needs
// it waits until it is recorded. So a session is never good longer than it should be, and at most 60
// seconds shorter, whatever becomes of gateways and leaders meanwhile.

package struct WaitingSessionUses {
    /// Uses that wait at once. Requests beyond it are `not-ready`.
    static let limit = 65_536
    /// A use that the directory does not show after so long is reported again.
    static let reportNanoseconds: UInt64 = 1_000_000_000

    /// What waits to be recorded of one session.
    private struct WaitingUse {
        var usedAt: Timestamp
        var reportedAt: Instant?
    }

    private var waitingUses: [TokenID: WaitingUse] = [:]

    package var isEmpty: Bool { waitingUses.isEmpty }

    /// Whether the credential is a session whose use must be recorded before its request is served.
    static func isDue(_ credential: Credential, at time: Moment, _ state: GatewayState) -> Bool {
        guard let id = credential.session?.id, let session = state.directory?.session(id) else {
            return false
        }
        let due: Timestamp = session.usedAt.advanced(byMicroseconds: SessionRules.useInterval)
        return time.wall >= due && state.directory?.expiry(of: session) != nil
    }

    /// The same as `isDue`; if so, the use waits from here on.
    mutating func mustWait(_ credential: Credential, at time: Moment, _ state: GatewayState)
        throws(Refusal) -> Bool
    {
        guard let id = credential.session?.id else { return false }
        guard Self.isDue(credential, at: time, state) else {
            waitingUses[id] = nil
            return false
        }
        guard waitingUses[id] == nil else { return true }
        guard waitingUses.count < Self.limit else {
            throw Refusal(.notReady, "Too many sessions wait at the moment. Send it again.")
        }
        waitingUses[id] = WaitingUse(usedAt: time.wall)
        return true
    }

    /// The uses that the leader is to be told of now.
    package mutating func take(now: Instant, _ state: GatewayState) -> [SessionUse] {
        var uses: [SessionUse] = []
        for (id, use) in waitingUses {
            let isRecorded =
                state.directory?.session(id).map {
                    use.usedAt < $0.usedAt.advanced(byMicroseconds: SessionRules.useInterval)
                } ?? true
            if isRecorded {
                waitingUses[id] = nil
            } else if uses.count < SessionUses.limit,
                use.reportedAt.map({ now.nanoseconds(since: $0) >= Self.reportNanoseconds }) ?? true
            {
                waitingUses[id]?.reportedAt = now
                uses.append(SessionUse(session: id, usedAt: use.usedAt))
            }
        }
        return uses.sorted { $0.session < $1.session }
    }

    /// The leader is another one: what the last one was told may be lost.
    package mutating func reportAgain() {
        for id in waitingUses.keys { waitingUses[id]?.reportedAt = nil }
    }
}
