import Consensus
import Ledger
package import Records
import SegmentLog

// Uses of sessions: bookkeeping that gateways report and the leader writes down, at most once a
// minute for a session, and once a day for a token or user. Gateways report again what the directory does not show.
//
// If a session's recorded use is a minute old, a request waits until a newer one is committed, so a
// session ends at most a minute early. Reporting in the background was rejected, because a lost report
// could end it two days early. The day of last use of a token or user can bear such a loss.

extension Replica {
    /// Sessions whose use waits to be recorded. More are reported again.
    static let waitingUses = 65_536

    /// Uses of sessions, from a gateway.
    package mutating func noteUses(_ uses: [SessionUse]) {
        guard log.serves else { return }
        for use in uses where isWorthRecording(use) && sessionUses.count < Self.waitingUses {
            sessionUses[use.session] = max(use.usedAt, sessionUses[use.session] ?? use.usedAt)
        }
    }

    private func isWorthRecording(_ use: SessionUse) -> Bool {
        guard let session = log.ledger.directory.session(use.session) else {
            return log.ledger.directory.isOnNewDay(use)
        }
        return use.usedAt >= session.usedAt.advanced(byMicroseconds: SessionRules.useInterval)
    }

    /// Proposes one entry for the uses that wait; those of expired sessions are forgotten: nobody
    /// comes back to life by a late report.
    mutating func proposeSessionUses(_ turn: inout Turn) {
        guard log.serves, !sessionUses.isEmpty else { return }
        // Until a step of the clock is applied, an expired session may seem usable.
        guard log.proposedReading?.since == log.ledger.directory.clockReading?.since else { return }
        let time = log.nextClock(turn)
        let uses = sessionUses.map { SessionUse(session: $0.key, usedAt: $0.value) }
            .filter { use in
                guard log.ledger.directory.session(use.session) != nil else {
                    // A day that has begun only at the gateway cannot be recorded yet.
                    return isWorthRecording(
                        SessionUse(session: use.session, usedAt: min(use.usedAt, time)))
                }
                return isWorthRecording(use)
                    && log.ledger.directory.standing(of: use.session, at: use.usedAt) == .usable
            }
            .sorted { $0.session < $1.session }
            .prefix(SessionUses.limit)
        guard !uses.isEmpty else { return sessionUses.removeAll() }
        for use in uses { sessionUses[use.session] = nil }
        log.propose(.useSessions(Array(uses)), &turn)
    }
}
