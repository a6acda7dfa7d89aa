package import Records

/// Why a change of the directory is not made. The number is the wire's.
package enum DirectoryObjection: UInt8, CaseIterable, Error, Sendable {
    /// The author's token or session is not one, or not any more.
    case credential = 1
    /// The author does not hold the permission.
    case permission = 2
    /// It would give, or touch, what the author does not hold itself.
    case beyondAuthor = 3
    case unknownUser = 4
    case unknownSession = 5
    case unknownApplication = 6
    case unknownRole = 7
    /// Another user has the e-mail address.
    case emailTaken = 8
    /// There is one of that name already.
    case exists = 9
    /// Tokens, users or sessions depend on it.
    case inUse = 10
    /// There are as many as there may be.
    case full = 11
    /// The user is a client already.
    case registered = 12
    /// A service or route that is needed for redeploying cannot be withdrawn.
    case needed = 13
    case expired = 14
    case unknownNotification = 15
    /// The rules of mail cannot be read.
    case malformed = 16
    /// Nobody would be left who administers the cluster.
    case lastAdministrator = 17
    /// An administrator took the user's records, or made the user without any on purpose.
    case keptOut = 18
    case unknownSubscription = 19
    case unknownMonitor = 20
    /// A reset would move a reader of removals forward.
    case skipsRemovals = 21
    /// The setting from which the command was made has changed since. From `PeerVersion.v11` on.
    case outdatedBasis = 60
    case unknownTarget = 90
    /// The secret is encrypted with another key than the stored ones.
    case otherKey = 91
    case unknownQuietTime = 105
    /// No value of the provider's claim gives a role in the application.
    case noRole = 120
    /// The address is that of a user who is not linked to this identity.
    case emailRegistered = 121
    /// There is no such provider, or the sign-in was decided by a state that has changed.
    case providerChanged = 122
    /// The user is linked, or passwords are off.
    case noPassword = 123
    /// The node is no learner, or has no valid invitation with this secret.
    case unknownInvitation = 124
    /// The invitation is bound to the key of another host.
    case invitationUsed = 125
}

extension Directory {
    /// The stored setting that `change` replaces whole, although its request may name only a part; nil for
    /// other changes.
    package func basis(of change: DirectoryCommand.Change) -> [UInt8]? {
        var bytes: [UInt8] = []
        switch change {
        case .directory(.monitor(.update(let definition))):
            monitors.monitor(named: definition.name)?.definition.append(to: &bytes)
        case .directory(.setMailServer(.some)): mailServer?.append(to: &bytes)
        default: return nil
        }
        return bytes
    }

    /// Judges a change against this state, as its author at `now`; `application` is the one it acts
    /// for. The leader judges last and alone; gateways judge by it in advance.
    package func judge(
        _ change: DirectoryCommand.Change, author: TokenID, application: String, at now: Timestamp
    ) throws(DirectoryObjection) {
        if case .directory(.createSession(let row, _)) = change { return try judge(row, at: now) }
        if case .directory(.signIn(let signIn)) = change { return try judge(signIn, at: now) }
        if case .directory(.invitation(.fetch(let node, let secret, let key))) = change {
            return try invitations.validateFetch(
                of: node, secretDigest: secret, keyDigest: key, at: now)
        }
        switch standing(of: author, at: now) {
        case .usable: break
        case .expired: throw .expired
        case .unknown: throw .credential
        }
        let place = change.application ?? application
        guard let authority = authority(of: author, application: place) else { throw .credential }
        // Gateways hold it against the present password.
        if change.isPasswordAlone(of: authority.user) {
            if authority.user.flatMap(user)?.needsProvider == true { throw .noPassword }
            return
        }
        if case .directory(.updateUser(let update)) = change,
            update.onlyStopsRemembering(authority.user)
        {
            return
        }
        try authorize(change, authority)
        switch change {
        case .createToken(let row):
            guard hasRoom(forTokenOf: row.application) else { throw .full }
            try grant(row, authority)
            // Otherwise a token could outlast its expiry through one that it makes.
            if let limit = token(author)?.expiresAt, row.expiresAt.map({ $0 > limit }) ?? true {
                throw .beyondAuthor
            }
            guard row.kind == .administrator || self.application(row.application) != nil else {
                throw .unknownApplication
            }
            guard token(row.id) == nil, session(row.id) == nil else { throw .exists }
        case .directory(let change): try judge(change, authority)
        case .revokeToken(let id):
            guard id != author else { throw .permission }
            guard let row = token(id), row.kind == .administrator else { break }
            try grant(row, authority)
            try judgeLast(without: id)
        case .look, .compact, .addHold, .removeHold, .erase, .eraseRecords, .eraseBatch,
            .setRetention,
            .addCaseHold, .removeCaseHold, .stopCompaction:
            break
        }
    }

    /// Checks the change's permission, and that the author reaches every object that it touches.
    private func authorize(
        _ change: DirectoryCommand.Change, _ author: Authority
    ) throws(DirectoryObjection) {
        var needed = change.permission(of: author.id)
        if case .directory(.deleteSubscription(let id)) = change, subscription(id)?.sink != nil {
            needed = ("sinks", "delete")
        }
        guard !isOwn(change, of: author), let (resource, action) = needed else { return }
        guard author.mayAdminister || Permission.isOfEvents(resource, action),
            author.permits(resource, action)
        else { throw .permission }
        let reach = ObjectReach(of: author, to: (resource, action), in: self)
        for object in ChangedObjects(directory: self).objects(of: change) {
            guard reach.covers(object) else { throw .beyondAuthor }
        }
    }

    private func judge(
        _ change: DirectoryChange, _ author: Authority
    ) throws(DirectoryObjection) {
        switch change {
        case .createUser(let row):
            guard users.count < DirectoryLimits.users else { throw .full }
            guard user(row.id) == nil else { throw .exists }
            guard user(email: row.email) == nil else { throw .emailTaken }
            try judge(roles: row.roles)
            try grantRoles(of: row, author)
        case .updateUser(let change): try judge(change, author)
        case .deleteUser(let id):
            guard let user = user(id) else { throw .unknownUser }
            guard user.id != author.user else { throw .inUse }
            try grantRoles(of: user, author)
            try judgeLast(without: id)
        case .registerClient(let change): try judgeRegistration(change, author)
        case .deleteSession(let id):
            guard let session = session(id) else { throw .unknownSession }
            if session.user != author.user, let user = user(session.user) {
                try grantRoles(of: user, author)
            }
        case .setMailServer(let server): try validate(mailServer: server, author)
        case .setProvider(let provider, let version):
            try judge(provider: provider, replacing: version, author)
        case .createSession, .signIn, .useSessions, .backup(.report): break
        default: try judgeRest(change, author)
        }
    }

    private func judgeRest(
        _ change: DirectoryChange, _ author: Authority
    ) throws(DirectoryObjection) {
        switch change {
        case .createApplication(let slug, _, let roles, _):
            guard application(slug) == nil else { throw .exists }
            guard applications.count < DirectoryLimits.applications else { throw .full }
            try judge(first: roles ?? Self.rolesWithReach(of: slug), of: slug, author)
        case .renameApplication(let slug, _):
            guard application(slug) != nil else { throw .unknownApplication }
        case .updateApplication(let change):
            guard application(change.slug) != nil else { throw .unknownApplication }
        case .deleteApplication(let slug):
            guard application(slug) != nil else { throw .unknownApplication }
            guard !tokenTable.hasRow(in: .activeIn(application: slug)), !hasGivenRoles(in: slug)
            else { throw .inUse }
            // Made again, it has the first roles again.
            for lost in roles(in: slug) { try grant(lost, author) }
        case .createRole(let row):
            guard application(row.application) != nil else { throw .unknownApplication }
            let name = RoleAssignment(application: row.application, role: row.slug)
            guard role(name) == nil else { throw .exists }
            let own = roles(in: row.application).count
            guard SharedRoom.admits(used: roles.count, of: DirectoryLimits.roles, own: own)
            else { throw .full }
            try grant(row, author)
        case .updateRole(let name, _, let permissions, let reach):
            guard var role = role(name), offset(of: name) != nil else { throw .unknownRole }
            try grant(role, author)
            role.permissions = permissions ?? role.permissions
            role.reach = reach ?? role.reach
            try grant(role, author)
        case .deleteRole(let name):
            guard let role = role(name), offset(of: name) != nil else { throw .unknownRole }
            let holders: UserRow.Group = .role(application: name.application, slug: name.role)
            guard !userTable.hasRow(in: holders), !mappableRoles.contains(name) else {
                throw .inUse
            }
            try grant(role, author)
        case .deployService(let name, let isDeployed):
            guard isDeployed || !["services", "routes", "tokens", "sessions"].contains(name) else {
                throw .needed
            }
        case .deployRoute(let name, let isDeployed):
            guard isDeployed || !(name.hasPrefix("services/") || name.hasPrefix("routes/")) else {
                throw .needed
            }
        case .mail(.rules(let text)): if (try? MailRules(text)) == nil { throw .malformed }
        case .mail(.read(let id)):
            guard mail.notification(id) != nil else { throw .unknownNotification }
        case .target(let change): try validate(change)
        case .notify, .backup, .invitation(.create):
            guard author.administersCluster else { throw .permission }
        case .recordReads: break
        case .createSubscription(let row): try judge(row, author)
        case .deleteSubscription(let id): try judge(deletionOf: id, author)
        case .resetSubscription(let id, let position, _):
            try validate(resetOf: id, to: position, author)
        case .changeSink(let id, let change): try validate(change, of: id)
        case .monitor(let change): try monitors.validate(change)
        case .pauseSink(let id, _):
            guard subscription(id)?.sink != nil else { throw .unknownSubscription }
        case .mail, .knowOwners, .unsetDateOrders, .useSubscriptions, .leases, .invitation,
            .setClock, .setClockErrors:
            throw .permission
        default: preconditionFailure("\(change) is judged elsewhere")
        }
    }

    private func judge(_ change: UserChange, _ author: Authority) throws(DirectoryObjection) {
        guard var row = user(change.id) else { throw .unknownUser }
        if let email = change.email, let other = user(email: email), other.id != row.id {
            throw .emailTaken
        }
        try judge(roles: change.roles ?? [])
        if let identity = change.identity { try validate(linking: row, to: identity, author) }
        if change.isOfRoles { return try grantChange(of: row, to: change, author) }
        if !author.permitsForCluster("users", "update") { throw .permission }
        // An author who can change a user's password can log in as that user.
        try grantRoles(of: row, author)
        row.records = change.records ?? row.records
        row.roles = change.roles ?? row.roles
        if change.administersCluster ?? false { row.standing.insert(.administersCluster) }
        if change.hasAssignedRolesOnly == false { row.standing.remove(.assignedRolesOnly) }
        try grantRoles(of: row, author)
        if change.administersCluster == false || row.records.isEmpty {
            try judgeLast(without: row.id)
        }
    }

    private func judge(_ session: SessionRow, at now: Timestamp) throws(DirectoryObjection) {
        guard let user = user(session.user) else { throw .unknownUser }
        guard !refusesPassword(of: user) else { throw .noPassword }
        try judgeRoom(for: session, at: now)
    }

    func judgeRoom(for session: SessionRow, at now: Timestamp) throws(DirectoryObjection) {
        guard application(session.application) != nil else { throw .unknownApplication }
        guard self.session(session.id) == nil, token(session.id) == nil else { throw .exists }
        guard sessionCount(at: now) < DirectoryLimits.sessions else { throw .full }
    }

    private func hasRoom(forTokenOf application: String) -> Bool {
        let active = tokenTable.count(in: .activeIn(application: application))
        let revoked = tokenTable.count(in: .application(application)) - active
        return SharedRoom.admits(
            used: activeTokenCount, of: DirectoryLimits.activeTokens, own: active)
            && SharedRoom.admits(
                used: revokedTokenCount, of: DirectoryLimits.revokedTokens, own: revoked)
    }

    /// Whether any user was given a role of the application, or the mapping gives one.
    private func hasGivenRoles(in application: String) -> Bool {
        if mappableRoles.contains(where: { $0.application == application }) { return true }
        let start: UserRow.Group = .role(application: application, slug: "")
        guard case .role(let found, _)? = userTable.index.members(from: start).first?.group else {
            return false
        }
        return found == application
    }

    private func judge(roles: [RoleAssignment]) throws(DirectoryObjection) {
        for name in roles where role(name) == nil { throw .unknownRole }
    }
}

extension DirectoryCommand.Change {
    /// Whether it gives this user another password, and does nothing else.
    fileprivate func isPasswordAlone(of user: UserID?) -> Bool {
        guard let user, case .directory(.updateUser(let change)) = self, change.password != nil
        else { return false }
        var alone = UserChange(id: user)
        alone.password = change.password
        return change == alone
    }

    /// The application whose settings, roles or tokens it changes; nil for others.
    fileprivate var application: String? {
        switch self {
        case .createToken(let row): row.kind == .administrator ? nil : row.application
        case .directory(.createRole(let row)): row.application
        case .directory(.updateRole(let role, _, _, _)), .directory(.deleteRole(let role)):
            role.application
        case .directory(.renameApplication(let slug, _)): slug
        case .directory(.updateApplication(let change)): change.slug
        default: nil
        }
    }

    /// The permission that its author needs; nil for what everybody may do with what is their own.
    package func permission(of author: TokenID) -> (resource: String, action: String)? {
        switch self {
        case .createToken: ("tokens", "create")
        case .revokeToken: ("tokens", "revoke")
        case .compact, .stopCompaction, .setRetention: ("compactions", "create")
        case .addHold, .addCaseHold: ("holds", "create")
        case .removeHold, .removeCaseHold: ("holds", "delete")
        case .erase, .eraseRecords, .eraseBatch: ("audit_events_fmp", "erase")
        // The gateway has judged what is looked at.
        case .look: nil
        case .directory(let change): change.permission(of: author)
        }
    }
}

extension DirectoryChange {
    fileprivate func permission(of author: TokenID) -> (resource: String, action: String)? {
        switch self {
        case .createUser: ("users", "create")
        case .updateUser: ("users", "update")
        case .deleteUser: ("users", "delete")
        case .registerClient, .createSession, .signIn, .useSessions: nil
        case .deleteSession(let id): id == author ? nil : ("sessions", "delete")
        case .createApplication: ("applications", "create")
        case .renameApplication, .updateApplication: ("applications", "update")
        case .deleteApplication: ("applications", "delete")
        case .createRole: ("roles", "create")
        case .updateRole: ("roles", "update")
        case .deleteRole: ("roles", "delete")
        case .deployService(_, let isDeployed): ("services", isDeployed ? "deploy" : "withdraw")
        case .deployRoute(_, let isDeployed): ("routes", isDeployed ? "deploy" : "withdraw")
        case .mail(.read): ("notifications", "read")
        case .mail, .knowOwners, .unsetDateOrders: ("alerts", "update")
        case .target(let change): change.permission
        case .invitation: ("members", "create")
        case .backup(.report): ("cluster", "backup")
        case .notify, .recordReads, .setProvider, .setMailServer, .backup: ("cluster", "settings")
        case .createSubscription(let row) where row.sink != nil: ("sinks", "create")
        case .pauseSink, .changeSink: ("sinks", "update")
        case .monitor(let change): change.permission
        case .createSubscription, .deleteSubscription, .resetSubscription: ("events", "subscribe")
        case .useSubscriptions, .leases, .setClock, .setClockErrors: nil
        }
    }
}
