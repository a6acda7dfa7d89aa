import Ledger
package import Records

/// The first use of each token and user in a day, on its way into the log. No request waits for it.
package struct DailyUses {
    private var today: Timestamp = .absent
    /// The ids of the tokens and users that were used today.
    private var seen: Set<TokenID> = []
    private var unreported: [SessionUse] = []
    /// These are reported again at `nextCheck`, unless the directory shows them by then.
    private var reported: [TokenID: SessionUse] = [:]
    private var nextCheck: Instant = .zero

    package var isEmpty: Bool { unreported.isEmpty && reported.isEmpty }

    /// `user`: of a session, whose use counts as the user's.
    mutating func note(_ id: TokenID, user: UserID?, at time: Timestamp) {
        if time.startOfDay != today { (today, seen) = (time.startOfDay, []) }
        let use =
            user.map { SessionUse(user: $0, usedAt: time) } ?? SessionUse(session: id, usedAt: time)
        if seen.insert(use.session).inserted { unreported.append(use) }
    }

    /// The uses that the leader is to be told of now.
    package mutating func take(now: Instant, _ state: GatewayState) -> [SessionUse] {
        if !reported.isEmpty, now >= nextCheck {
            unreported += reported.values
            reported = [:]
        }
        guard !unreported.isEmpty else { return [] }
        let uses = unreported.suffix(SessionUses.limit).filter {
            state.directory?.isOnNewDay($0) ?? false
        }
        unreported.removeLast(min(unreported.count, SessionUses.limit))
        if reported.isEmpty {
            nextCheck = now.advanced(byNanoseconds: WaitingSessionUses.reportNanoseconds)
        }
        for use in uses { reported[use.session] = use }
        return uses
    }
}

extension GatewayCore {
    /// Notes a use that is no authenticated request: a login, or a response that goes on.
    package mutating func noteUse(of id: TokenID, at time: Timestamp) {
        dailyUses.note(id, user: state.directory?.session(id)?.user, at: time)
    }
}
