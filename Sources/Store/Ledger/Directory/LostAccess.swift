package import Records

// Invariants, for changes that end lost access:
// - a session outlasts a change only if its user could log in the same way both before and after it
// - a mapped role outlasts a change only if it is certain that the user's groups still give it
// Smaller losses need no change of state, because each request derives its permissions from the user's roles.
//
// The leader marks a command to which these rules apply, so old entries keep their meaning. The check
// of the state before the change ends the sessions that earlier releases only paused. A link stores the
// claim's values that gave its roles. One from before rules 6 has none, and loses a role if any row for
// it is removed.

extension Directory {
    /// The directory once a leader with these rules has committed the change; nil if it does not fit.
    package func after(_ change: DirectoryCommand.Change, rules: LogRules, at time: Timestamp)
        -> Directory?
    {
        var copy = self
        guard copy.apply(change, at: time, endingLostAccess: true) else { return nil }
        guard rules.endsTokensWithMakers else { return copy }
        for id in copy.tokens(endedBy: change, since: self) {
            _ = copy.apply(.revokeToken(id), at: time)
        }
        return copy
    }

    /// Applies a change as its command's `endsLostAccess` says; false if it does not fit.
    package mutating func apply(
        _ change: DirectoryCommand.Change, at time: Timestamp, endingLostAccess: Bool
    ) -> Bool {
        guard endingLostAccess else { return apply(change, at: time) }
        let before = self
        guard apply(change, at: time) else { return false }
        if let old = before.provider, let provider, old != provider {
            for user in linkedUsers {
                userTable.update(user.id) { $0.link?.follow(from: old, to: provider) }
            }
        }
        for session in before.sessions(affectedBy: change)
        where !before.admits(session) || !admits(session) {
            removeSession(session.id)
        }
        return true
    }

    /// Whether the change would leave a session or a mapped role behind without `endsLostAccess`.
    package func leavesLostAccess(_ change: DirectoryCommand.Change, at time: Timestamp) -> Bool {
        if case .directory(.setProvider) = change { return provider != nil }
        guard !sessions(affectedBy: change).isEmpty else { return false }
        var (keeping, ending) = (self, self)
        return keeping.apply(change, at: time, endingLostAccess: false)
            && ending.apply(change, at: time, endingLostAccess: true)
            && keeping.sessions.count != ending.sessions.count
    }

    /// Whether the user can log in with a password.
    package func admitsByPassword(_ user: UserRow) -> Bool {
        user.password != nil && !refusesPassword(of: user) && hasAnyAccess(user)
    }

    /// Whether the user can sign in at the provider, judging by the mapped roles that the user has now.
    package func admitsByProvider(_ user: UserRow) -> Bool {
        user.link?.identity.isOf(provider) == true && !user.mappedRoles.isEmpty
            && hasAnyAccess(user)
    }

    private func admits(_ session: SessionRow) -> Bool {
        guard let user = user(session.user) else { return false }
        return session.isOfProvider
            ? admitsByProvider(user) : !refusesPassword(of: user) && hasAnyAccess(user)
    }

    /// A user who may still register needs a session for that.
    private func hasAnyAccess(_ user: UserRow) -> Bool {
        guard !user.records.isEmpty else { return !keepsOut(user) }
        return user.standing.contains(.administersCluster) || !user.givenRoles.isEmpty
            || applications.contains { !roles(of: user, in: $0.slug).isEmpty }
    }

    private func sessions(affectedBy change: DirectoryCommand.Change) -> [SessionRow] {
        guard case .directory(let change) = change else { return [] }
        switch change {
        case .updateUser(let change): return sessionTable.rows(in: .user(change.id))
        case .signIn(let signIn): return sessionTable.rows(in: .user(signIn.session.user))
        case .setProvider, .deleteRole, .deleteApplication: return Array(sessions)
        default: return []
        }
    }
}

extension SessionRow {
    var isOfProvider: Bool { endsAt != nil }
}

extension ProviderLink {
    /// Drops the roles that the new settings may not give this user.
    fileprivate mutating func follow(from old: IdentityProvider, to new: IdentityProvider) {
        guard old.claim.utf8.elementsEqual(new.claim.utf8) else {
            (roles, values) = ([], nil)
            return
        }
        guard old.mapping != new.mapping else { return }
        if let values {
            let given = new.roles(for: values)
            roles.removeAll { !given.contains($0) }
        } else {
            // The user may have had the role through any of its rows.
            roles.removeAll { role in
                old.mapping.contains { $0.role == role && !new.mapping.contains($0) }
            }
        }
    }
}
