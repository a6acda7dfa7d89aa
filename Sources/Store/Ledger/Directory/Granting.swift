package import Records

// Nobody gives, or touches, what they do not hold themselves in the same application, and for the events of
// as many. Who administers the cluster may give everything everywhere.

extension Directory {
    func grant(_ role: RoleRow, _ author: Authority) throws(DirectoryObjection) {
        guard role.slug != AuditorRole.clusterSlug || author.administersCluster else {
            throw .beyondAuthor
        }
        try grant(role.permissions, role.reach, in: [role.application], author)
    }

    private func grant(
        _ permissions: [String], _ reach: Reach, in applications: [String], _ author: Authority
    ) throws(DirectoryObjection) {
        guard !author.administersCluster else { return }
        for slug in applications {
            guard let there = authority(of: author.id, application: slug),
                permissions.allSatisfy({ there.mayGrant($0, reach) })
            else { throw .beyondAuthor }
        }
    }

    func grant(_ row: TokenRow, _ author: Authority) throws(DirectoryObjection) {
        guard row.kind == .administrator else {
            return try grant(row.permissions, row.reach, in: [row.application], author)
        }
        // It is good in all of them, and `*` is the whole cluster there.
        guard !row.permissions.contains("*") || author.administersCluster else {
            throw .beyondAuthor
        }
        try grant(row.permissions, row.reach, in: applications.map(\.slug), author)
    }

    /// The roles of a new application, by what their maker holds in the one it acts for.
    func judge(
        first roles: [RoleRow], of application: String, _ author: Authority
    ) throws(DirectoryObjection) {
        guard Self.fit(roles, application) else { throw .unknownRole }
        for role in roles {
            guard
                author.administersCluster
                    || role.permissions.allSatisfy({ author.mayGrant($0, role.reach) })
            else { throw .beyondAuthor }
        }
    }

    /// Whether they are roles of one application, each once.
    static func fit(_ roles: [RoleRow], _ application: String) -> Bool {
        roles.allSatisfy { $0.application == application }
            && Set(roles.map(\.slug)).count == roles.count
    }

    /// Checks that the author may grant all of the user's roles, including those that registration
    /// adds. Creating a user or setting the password lets the author log in as that user.
    func grantRoles(of user: UserRow, _ author: Authority) throws(DirectoryObjection) {
        guard !author.administersCluster else { return }
        guard !user.standing.contains(.administersCluster) else { throw .beyondAuthor }
        var user = user
        if user.standing.contains(.mayRegister) { user.records.insert(.client) }
        for application in applications {
            for role in roles(of: user, in: application.slug) { try grant(role, author) }
        }
    }

    /// The roles that the change gives and takes, each by what the author holds in its application.
    func grantChange(
        of user: UserRow, to change: UserChange, _ author: Authority
    ) throws(DirectoryObjection) {
        let (old, new) = (Set(user.roles), Set(change.roles ?? user.roles))
        // Changing nothing is no way to a user with whom the author has nothing to do.
        guard old != new || mayUpdate(user, author) else { throw .unknownUser }
        for name in old.symmetricDifference(new) {
            guard let role = role(name) else { continue }
            // Merely holding a role in that application, say as a client, does not let the author
            // grant it.
            let there = authority(of: author.id, application: name.application)
            guard there?.permits("users", "update") ?? false else { throw .beyondAuthor }
            try grant(role, author)
        }
    }

    /// Whether the author holds `users/update` for the cluster, or where the user has a role.
    private func mayUpdate(_ user: UserRow, _ author: Authority) -> Bool {
        author.permitsForCluster("users", "update")
            || applications.contains { application in
                !roles(of: user, in: application.slug).isEmpty
                    && authority(of: author.id, application: application.slug)?
                        .permits("users", "update") == true
            }
    }

    /// Registering raises nobody: it is for users who never had a record, and gives that of a client.
    func judgeRegistration(
        _ change: UserChange, _ author: Authority
    ) throws(DirectoryObjection) {
        guard let user = user(change.id), user.id == author.user else { throw .permission }
        guard !user.records.contains(.client) else { throw .registered }
        guard user.standing.contains(.mayRegister), user.records.isEmpty else { throw .keptOut }
        var allowed = UserChange(id: change.id)
        allowed.firstName = change.firstName
        allowed.lastName = change.lastName
        allowed.phone = change.phone
        allowed.companyName = change.companyName
        allowed.records = .client
        guard change == allowed else { throw .permission }
    }

    /// One's own sessions end without a permission.
    func isOwn(_ change: DirectoryCommand.Change, of author: Authority) -> Bool {
        guard let user = author.user, case .directory(.deleteSession(let id)) = change
        else { return false }
        return session(id)?.user == user
    }

    // MARK: Administrators of the cluster

    /// Refuses to take away the last who administers the cluster.
    func judgeLast(without token: TokenID) throws(DirectoryObjection) {
        if isLastWayIn(tokens: [token]) { throw .lastAdministrator }
    }

    /// The same for a user, whose tokens go too unless the user `keepsTokens`.
    func judgeLast(without user: UserID, keepsTokens: Bool = false) throws(DirectoryObjection) {
        var makers: [TokenID: UserID?] = [:]
        let made: [TokenID] = tokenTable.ids(in: .administersCluster).filter {
            !keepsTokens && maker(behind: $0, known: &makers) == user
        }
        if isLastWayIn(tokens: made, user: user) { throw .lastAdministrator }
    }

    /// Whether somebody administers the cluster for good, and nobody would without these.
    package func isLastWayIn(tokens: [TokenID], user: UserID? = nil) -> Bool {
        let lasting = Set(tokenTable.ids(in: .administersCluster))
        let users: [UserID] = firstAdministrators(2)
        return !(lasting.isEmpty && users.isEmpty) && lasting.isSubset(of: tokens)
            && users.allSatisfy { $0 == user }
    }

    /// The users who administer the cluster and can log in.
    package var administrators: [UserID] {
        userTable.rows(in: .administersCluster).filter { !$0.records.isEmpty }.map(\.id)
    }

    /// Linked users without a password do not count: they cannot log in while the provider is down.
    private func firstAdministrators(_ limit: Int) -> [UserID] {
        var found: [UserID] = []
        for member in userTable.index.members(of: .administersCluster) {
            guard found.count < limit else { break }
            if let user = user(member.row), !user.records.isEmpty, !user.needsProvider {
                found.append(member.row)
            }
        }
        return found
    }
}

extension UserChange {
    /// Whether it changes roles, and nothing else.
    var isOfRoles: Bool {
        var only = UserChange(id: id)
        only.roles = roles
        return roles != nil && self == only
    }
}
