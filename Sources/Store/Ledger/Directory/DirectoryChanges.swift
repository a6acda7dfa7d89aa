package import Records

// Applies changes to the directory. The leader judged them by the state that they meet (one command
// at a time), so one that does not fit means that the log is not what it says.

extension Directory {
    /// Carries out a change of an entry stamped `time`; false when it does not fit, and nothing is
    /// changed. Commands that are not about the directory do not come here.
    package mutating func apply(_ change: DirectoryCommand.Change, at time: Timestamp) -> Bool {
        let fits =
            switch change {
            case .createToken(let row): create(row, at: time)
            case .revokeToken(let id): revoke(id, at: time)
            case .directory(let change): apply(change, at: time)
            case .compact, .addHold, .removeHold, .erase, .eraseRecords, .eraseBatch, .look,
                .setRetention, .addCaseHold, .removeCaseHold, .stopCompaction:
                preconditionFailure("no change of the directory: \(change)")
            }
        if fits, case .directory(let change) = change {
            FindingMessages.queue(after: change, in: &self, at: clock(at: time))
        }
        if fits { version += 1 }
        return fits
    }

    private mutating func create(_ token: TokenRow, at time: Timestamp) -> Bool {
        guard self.token(token.id) == nil, session(token.id) == nil else { return false }
        var row = token
        row.createdAt = time
        tokenTable.insert(row)
        return true
    }

    private mutating func revoke(_ id: TokenID, at time: Timestamp) -> Bool {
        tokenTable.update(id) { if $0.revokedAt == nil { $0.revokedAt = time } }
        return true
    }

    /// Users and subscriptions get the log's time, because theirs are compared with those of entries.
    /// Everything else goes by the clock.
    private mutating func apply(_ change: DirectoryChange, at logTime: Timestamp) -> Bool {
        let time = clock(at: logTime)
        switch change {
        case .setClock(let clock, let movesSessions):
            setClock(clock, movesSessions: movesSessions, at: logTime)
        case .setClockErrors(let errors): clockErrors = errors
        case .createUser(let row): return create(row, at: logTime)
        case .updateUser(let change): return update(change, at: logTime)
        case .registerClient(let change): return register(change, at: logTime)
        case .deleteUser(let id):
            removeSessions(in: .user(id))
            userTable.remove(id)
            mail.forget(id)
        case .createSession(let row, let rehashed):
            guard create(row, at: time) else { return false }
            if let rehashed { rehash(row.user, to: rehashed) }
        case .deleteSession(let id): removeSession(id)
        case .useSessions(let uses): for use in uses { note(use, at: time) }
        case .createApplication(let slug, let name, let roles, let times):
            return create(slug, name, roles, times)
        case .renameApplication(let slug, let name):
            guard let place = applications.firstIndex(where: { $0.slug == slug }) else {
                return false
            }
            applications[place].name = name
        case .updateApplication(let change): return update(change, at: time)
        case .deleteApplication(let slug):
            delete(application: slug)
            send(monitors.delete(application: slug, at: time), at: time)
            mail.keepNotices(of: monitors)
            settle(nil, of: slug, at: time)
        case .createRole(let row): return create(row)
        case .updateRole(let role, let name, let permissions, let reach):
            return update(role, name, permissions, reach)
        case .deleteRole(let role):
            if let offset = offset(of: role) { roles.remove(at: offset) }
        case .deployService(let name, let isDeployed):
            Self.set(name, isWithdrawn: !isDeployed, in: &withdrawnServices)
        case .deployRoute(let name, let isDeployed):
            Self.set(name, isWithdrawn: !isDeployed, in: &withdrawnRoutes)
        case .mail(let change):
            if case .reports(let reports) = change { note(reports, at: time) }
            if case .eraseHosts(let ids) = change {
                doubts.removeAll { ids.contains($0.notification) }
            }
            return apply(mail: change, at: time)
        case .knowOwners: knowOwners()
        case .unsetDateOrders: unsetDateOrders()
        case .setMailServer(let server): set(mailServer: server, at: time)
        case .target(let change): apply(target: change, at: time)
        case .setProvider(let provider, _): set(provider: provider, at: time)
        case .signIn(let signIn): return apply(signIn, at: logTime)
        case .recordReads(let isOn): recordsReads = isOn
        case .notify(let recipients): findings.notify = recipients
        case .backup(let change): apply(backup: change, at: time)
        case .invitation(let change): invitations.apply(change)
        case .createSubscription(let row): return create(row, at: logTime)
        case .deleteSubscription(let id):
            subscriptionTable.remove(id)
            sinkIDs.removeAll { $0 == id }
        case .resetSubscription(let id, let position, let beginsCopy):
            reset(id, to: position, beginsCopy: beginsCopy, at: logTime)
        case .useSubscriptions(let uses): for use in uses { note(use, at: time) }
        case .leases(let changes): for change in changes { note(change, at: time) }
        case .pauseSink(let id, let isPaused): pause(sink: id, isPaused, at: time)
        case .changeSink(let id, let change): apply(change, to: id, at: logTime)
        case .monitor(let change): apply(monitor: change, at: time, logTime: logTime)
        }
        return true
    }

    // MARK: Users

    private mutating func create(_ user: UserRow, at time: Timestamp) -> Bool {
        guard self.user(user.id) == nil, self.user(email: user.email) == nil else { return false }
        var row = user
        row.createdAt = time
        row.updatedAt = time
        userTable.insert(row)
        return true
    }

    private mutating func update(_ change: UserChange, at time: Timestamp) -> Bool {
        guard user(change.id) != nil else { return false }
        userTable.update(change.id) { row in
            row.email = change.email ?? row.email
            row.firstName = change.firstName ?? row.firstName
            row.lastName = change.lastName ?? row.lastName
            row.phone = change.phone ?? row.phone
            row.companyName = change.companyName ?? row.companyName
            row.password = change.password ?? row.password
            if change.password != nil { row.link = nil }
            row.records = change.records ?? row.records
            row.roles = change.roles ?? row.roles
            if change.records != nil { row.standing.remove(.mayRegister) }
            if let isOnly = change.hasAssignedRolesOnly {
                row.standing.remove(.assignedRolesOnly)
                if isOnly { row.standing.insert(.assignedRolesOnly) }
            }
            if let administers = change.administersCluster {
                row.standing.remove(.administersCluster)
                if administers { row.standing.insert(.administersCluster) }
            }
            if row.link != nil, !row.standing.contains(.administersCluster) { row.password = nil }
            row.updatedAt = time
        }
        if let identity = change.identity { link(change.id, to: identity) }
        if let remembers = change.remembersMe { setRemembersMe(remembers, of: change.id) }
        // A new password ends the user's sessions, to lock out anyone who knew the old one.
        if change.password != nil { removeSessions(in: .user(change.id)) }
        endSessions(ifLockedOut: change.id)
        return true
    }

    /// Another salt means that the password was changed during the login: the new one stays.
    private mutating func rehash(_ user: UserID, to hash: PasswordHash) {
        userTable.update(user) { row in
            if row.password?.salt == hash.salt { row.password = hash }
        }
    }

    private mutating func register(_ change: UserChange, at time: Timestamp) -> Bool {
        guard update(change, at: time) else { return false }
        if mail.rules.welcomes, let user = user(change.id) {
            let order = MailOrder(recipient: user.email, subject: .welcome(user.id))
            mail.owe(order, at: clock(at: time))
        }
        return true
    }

    // MARK: Applications and roles

    private mutating func create(
        _ slug: String, _ name: String, _ roles: [RoleRow]?, _ times: TimeConventions
    ) -> Bool {
        guard application(slug) == nil, Self.fit(roles ?? [], slug) else { return false }
        applicationCount += 1
        var row = ApplicationRow(number: applicationCount, slug: slug, name: name)
        row.times = times
        applications.append(row)
        indexApplications()
        let first = knowsOwners ? Self.rolesWithReach(of: slug) : Self.firstRoles(of: slug)
        for role in roles ?? first { insert(role) }
        return true
    }

    private mutating func update(_ change: ApplicationChange, at time: Timestamp) -> Bool {
        guard let place = applications.firstIndex(where: { $0.slug == change.slug }) else {
            return false
        }
        applications[place].name = change.name ?? applications[place].name
        if let order = change.dateOrder {
            applications[place].times.dateOrder = order
            settle(.dateOrder, of: change.slug, at: time)
        }
        if let zone = change.timeZone {
            applications[place].times.timeZone = zone
            settle(.timeZone, of: change.slug, at: time)
        }
        return true
    }

    private mutating func delete(application slug: String) {
        applications.removeAll { $0.slug == slug }
        indexApplications()
        roles.removeAll { $0.application == slug }
        removeSessions(in: .application(slug))
        for id in subscriptionTable.ids(in: .application(slug)) { subscriptionTable.remove(id) }
    }

    private mutating func create(_ role: RoleRow) -> Bool {
        let name = RoleAssignment(application: role.application, role: role.slug)
        guard self.role(name) == nil, application(role.application) != nil else { return false }
        insert(role)
        return true
    }

    private mutating func insert(_ role: RoleRow) {
        let place = roles.partitionPoint { $0.key <= role.key }
        roles.insert(role, at: place)
    }

    private mutating func update(
        _ role: RoleAssignment, _ name: String?, _ permissions: [String]?, _ reach: Reach?
    ) -> Bool {
        guard let place = offset(of: role) else { return false }
        roles[place].name = name ?? roles[place].name
        roles[place].permissions = permissions ?? roles[place].permissions
        roles[place].reach = reach ?? roles[place].reach
        return true
    }

    private static func set(_ name: String, isWithdrawn: Bool, in names: inout [String]) {
        names.removeAll { $0 == name }
        guard isWithdrawn else { return }
        let place = names.firstIndex { name < $0 } ?? names.count
        names.insert(name, at: place)
    }
}
