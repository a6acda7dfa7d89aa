package import Records

// Invariants:
// - the mapping names only roles that exist, and users have only mapped roles that it names
// - nobody has a session by a way in that is closed: another issuer, or passwords that are off

extension IdentityProvider {
    func end(ofSessionFrom start: Timestamp) -> Timestamp {
        start.advanced(byMicroseconds: sessionHours * 3_600 * 1_000_000)
    }
}

extension Directory {
    /// In ascending order of ids.
    package var linkedUsers: [UserRow] { userTable.rows(in: .linked) }

    /// Those who cannot log in while passwords are off.
    package var passwordUsers: [UserRow] {
        users.filter { $0.password != nil && !$0.standing.contains(.administersCluster) }
    }

    /// The id of the key that new secrets must use; nil while no secret is stored.
    package var secretKeyID: UInt64? {
        targets.keyID ?? provider?.secret.keyID ?? mailServer?.login?.password.keyID
    }

    /// Whether the user has to sign in at the provider.
    package func refusesPassword(of user: UserRow) -> Bool {
        user.needsProvider
            || provider?.allowsPasswords == false && !user.standing.contains(.administersCluster)
    }

    /// The roles that the mapping names.
    var mappableRoles: [RoleAssignment] { provider?.mapping.map(\.role) ?? [] }

    func judge(provider new: IdentityProvider?, replacing: UInt64?, _ author: Authority)
        throws(DirectoryObjection)
    {
        guard author.administersCluster else { throw .permission }
        guard replacing ?? providerVersion == providerVersion else { throw .providerChanged }
        guard let new else { return }
        guard new.isWithinLimits else { throw .malformed }
        for row in new.mapping where role(row.role) == nil { throw .unknownRole }
        let isKept = new.secret == provider?.secret
        guard isKept || targets.keyID ?? new.secret.keyID == new.secret.keyID else {
            throw .otherKey
        }
    }

    mutating func set(provider new: IdentityProvider?, at time: Timestamp) {
        let previousOrder = provider?.carriesLinksSince
        provider = new
        // The order is compared with the times of sign-ins, so it gets the leader's time too.
        if let order = new?.carriesLinksSince, order != previousOrder {
            provider?.carriesLinksSince = time
        }
        providerVersion = new == nil ? 0 : version + 1
        let mappable = Set(mappableRoles)
        for user in linkedUsers {
            guard let new, user.link?.identity.isOf(new) == true else {
                removeProviderSessions(of: user.id)
                userTable.update(user.id) { $0.link?.roles = [] }
                continue
            }
            userTable.update(user.id) { $0.link?.roles.removeAll { !mappable.contains($0) } }
            // A longer time must not revive a session.
            for id in sessionTable.ids(in: .user(user.id)) {
                sessionTable.update(id) { row in
                    let end = new.end(ofSessionFrom: row.createdAt)
                    row.endsAt = row.endsAt.map { min($0, end) }
                }
            }
        }
        rebuildSessionExpiries()
        for id in Set(sessions.map(\.user)) { endSessions(ifLockedOut: id) }
    }

    mutating func removeProviderSessions(of id: UserID) {
        for row in sessionTable.rows(in: .user(id)) where row.isOfProvider { removeSession(row.id) }
    }

    /// Ends the sessions of a user who may no longer log in by password, and is not linked.
    mutating func endSessions(ifLockedOut id: UserID) {
        guard let user = user(id), user.link == nil, refusesPassword(of: user) else { return }
        removeSessions(in: .user(id))
    }
}
