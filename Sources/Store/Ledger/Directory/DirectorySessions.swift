package import Records

// Invariant: `sessionExpiries` has each session that expires, under its `expiry(of:)`. That time also
// depends on the user's preference and on `knowsOwners`, so the session table cannot index it.
//
// A user's `remember_me` lifts the limits of every session that is not stored with `false`. So from
// rules 7 on, a login that turns it on first stores `false` in the user's other sessions, and an update
// does so in the expired ones. The gateways' copies do not know the rules, so their frame has a mark.

extension Directory {
    /// Sessions that count towards the limit at `now`. Expired ones give way to new ones.
    package func sessionCount(at now: Timestamp) -> Int {
        sessions.count - sessionExpiries.members(through: now).count
    }

    /// Whether its application exists, and its id is free.
    func canCreate(_ session: SessionRow) -> Bool {
        application(session.application) != nil && self.session(session.id) == nil
            && token(session.id) == nil
    }

    mutating func create(_ session: SessionRow, at time: Timestamp) -> Bool {
        guard user(session.user) != nil, canCreate(session) else { return false }
        makeRoom(for: session.user, at: time)
        var row: SessionRow = session
        row.createdAt = time
        row.usedAt = time
        sessionTable.insert(row)
        indexExpiry(of: row.id)
        return true
    }

    /// Forgets sessions that nobody needs to be told of any more, and one of the user's when there
    /// are too many.
    private mutating func makeRoom(for user: UserID, at time: Timestamp) {
        let isFull: Bool = sessions.count >= DirectoryLimits.sessions
        let past: Timestamp = time.advanced(byMicroseconds: isFull ? 0 : -SessionRules.remembrance)
        let expired: [TokenID] = sessionExpiries.members(through: past).map(\.row)
        for id in expired { removeSession(id) }
        guard sessionTable.count(in: .user(user)) >= DirectoryLimits.sessionsOfUser else { return }
        let own: [SessionRow] = sessionTable.rows(in: .user(user))
        if let oldest = own.min(by: { ($0.usedAt, $0.id) < ($1.usedAt, $1.id) }) {
            removeSession(oldest.id)
        }
    }

    /// A use counts from its own time, never from a later one: a session must not expire late.
    mutating func note(_ use: SessionUse, at time: Timestamp) {
        guard session(use.session) != nil else { return noteDay(of: use, at: time) }
        unindexExpiry(of: use.session)
        sessionTable.update(use.session) { row in
            row.usedAt = max(row.usedAt, min(use.usedAt, time))
        }
        indexExpiry(of: use.session)
    }

    /// Changes the user's preference, and with it when the user's sessions expire.
    mutating func setRemembersMe(_ remembers: Bool, of user: UserID) {
        let ids: [TokenID] = sessionTable.ids(in: .user(user))
        for id in ids { unindexExpiry(of: id) }
        userTable.update(user) { $0.remembersMe = remembers }
        for id in ids { indexExpiry(of: id) }
    }

    /// The user whose `remember_me` the change turns on under these rules; nil if there is none. A
    /// login does so from rules 7 on.
    func userRemembered(by change: DirectoryCommand.Change, rules: LogRules) -> UserID? {
        let id: UserID? =
            switch change {
            case .directory(.createSession(let row, _)) where row.remembersMe == true: row.user
            case .directory(.updateUser(let update)) where update.remembersMe == true: update.id
            default: nil
            }
        return rules >= .v7 && id.flatMap(user)?.remembersMe == false ? id : nil
    }

    /// Saves the preference before the change is applied. A login lengthens no other session, and an
    /// update none that has expired.
    private mutating func saveRememberMe(for change: DirectoryCommand.Change, at time: Timestamp) {
        guard let user = userRemembered(by: change, rules: .v7) else { return }
        let isLogin = if case .directory(.createSession) = change { true } else { false }
        for id in sessionTable.ids(in: .user(user))
        where isLogin || standing(of: id, at: time) == .expired {
            // Its expiry stays the same, because the preference is still off.
            sessionTable.update(id) { $0.remembersMe = false }
        }
        setRemembersMe(true, of: user)
    }

    /// Applies a change as the ledger did; false if it does not fit.
    package mutating func apply(_ applied: AppliedChange) -> Bool {
        if applied.savesRememberMe {
            saveRememberMe(for: applied.change, at: clock(at: applied.time))
        }
        return apply(applied.change, at: applied.time, endingLostAccess: applied.endsLostAccess)
    }

    /// The session's user must still be in the directory.
    mutating func removeSession(_ id: TokenID) {
        unindexExpiry(of: id)
        sessionTable.remove(id)
    }

    mutating func removeSessions(in group: SessionRow.Group) {
        for id in sessionTable.ids(in: group) { removeSession(id) }
    }

    mutating func rebuildSessionExpiries() {
        sessionExpiries = GroupIndex()
        for row in sessions { indexExpiry(of: row.id) }
    }

    private mutating func indexExpiry(of id: TokenID) {
        guard let row = session(id), let time = expiry(of: row) else { return }
        sessionExpiries.insert(id, into: time)
    }

    private mutating func unindexExpiry(of id: TokenID) {
        guard let row = session(id), let time = expiry(of: row) else { return }
        sessionExpiries.remove(id, from: time)
    }
}

extension UserChange {
    /// Whether it turns this user's `remember_me` off, and does nothing else.
    package func onlyStopsRemembering(_ user: UserID?) -> Bool {
        var alone = UserChange(id: id)
        alone.remembersMe = false
        return id == user && self == alone
    }
}
