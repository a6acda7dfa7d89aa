package import Records

// Resolves a credential's id to its holder and permissions. Gateways and the leader share this
// code.

/// A token or session as it acts for one application.
package struct Authority: Equatable, Sendable, PermissionHolder {
    package let id: TokenID
    package let kind: TokenKind
    /// The session's user; nil for a token.
    package let user: UserID?
    /// Empty for an administrator's token that names none.
    package let application: String
    package let permissions: [String]
    /// The subset of `permissions` that covers the events of all applications.
    package let reaching: [String]
    package let isOfCluster: Bool
    /// Whether it comes from the role of a cluster auditor.
    fileprivate var auditsCluster: Bool = false

    package init(
        id: TokenID, kind: TokenKind, user: UserID?, application: String, permissions: [String],
        reaching: [String]? = nil, isOfCluster: Bool = true
    ) {
        self.id = id
        self.kind = kind
        self.user = user
        self.application = application
        self.permissions = permissions
        self.reaching = reaching ?? permissions
        self.isOfCluster = isOfCluster
    }

    /// The scope in which `action` is permitted on `resource`; nil if it is not permitted.
    package func reach(_ resource: String, _ action: String) -> Reach? {
        guard permits(resource, action) else { return nil }
        let isWide = Permission.covers(reaching, resource, action, ofCluster: isOfCluster)
        return isWide ? .all : .own
    }

    /// Whether a permission on users, tokens or roles covers those of all applications. A stored role's
    /// reach does not widen these, but a cluster auditor has to identify the author of every change.
    package func coversDirectory(_ resource: String, _ action: String) -> Bool {
        isOfCluster || auditsCluster && (resource, action) == ("users", "read")
    }

    /// Whether it may do what touches all applications. An application's administrator may not.
    package func permitsForCluster(_ resource: String, _ action: String) -> Bool {
        let named = isOfCluster ? permissions : permissions.filter { $0 != "*" }
        return Permission.covers(named, resource, action, ofCluster: isOfCluster)
    }

    /// Whether it may give `permission` for events of such a reach.
    func mayGrant(_ permission: String, _ reach: Reach) -> Bool {
        guard mayGrant(permission) else { return false }
        // An explicit `users/update` also covers passwords and records; an application's `*` does
        // not.
        if permission == "users/update", !permitsForCluster("users", "update") { return false }
        return reach == .own
            || Held(permissions: reaching, isOfCluster: isOfCluster).mayGrant(permission)
    }

    /// The permissions that `other` lacks, or has with a smaller reach, in ascending order.
    package func permissions(beyond other: Authority) -> [String] {
        guard !other.administersCluster else { return [] }
        return Set(permissions).sorted().filter {
            administersCluster || !other.mayGrant($0, reaching.contains($0) ? .all : .own)
        }
    }

    private struct Held: PermissionHolder {
        let permissions: [String]
        let isOfCluster: Bool
    }

    /// Whether it reads the events that its user owns, and no others.
    package var readsOnlyOwnEvents: Bool {
        kind == .session && permissions.contains(Permission.readOwn)
            && !permits("audit_events_fmp", "read")
    }

    /// Whether it administers the cluster, and so may give everything everywhere.
    package var administersCluster: Bool {
        mayAdminister && isOfCluster && permissions.contains("*")
    }

    /// Whether its permissions reach administration: an application's token never does.
    package var mayAdminister: Bool { kind == .administrator || kind == .session }
}

extension Directory {
    /// A credential's validity at a given time.
    package enum Standing: Equatable, Sendable {
        case usable
        /// Not there, revoked, deleted, or of a user who is gone.
        case unknown
        case expired
    }

    package func standing(of id: TokenID, at now: Timestamp) -> Standing {
        if let token = token(id) {
            guard token.revokedAt == nil else { return .unknown }
            guard !hasLapsed(token) else { return .expired }
            return token.expiresAt.map { now < $0 } ?? true ? .usable : .expired
        }
        guard let session = session(id), user(session.user) != nil else { return .unknown }
        guard let expiry = expiry(of: session) else { return .usable }
        return now < expiry ? .usable : .expired
    }

    /// The first moment at which the session is expired; nil for one that lasts.
    package func expiry(of session: SessionRow) -> Timestamp? {
        let preference = user(session.user)?.remembersMe
        // The wish of a login counts only while the user's preference is on.
        let mayLast = !knowsOwners || preference ?? false
        let remembers = mayLast && session.remembersMe ?? preference ?? false
        guard !remembers || session.endsAt != nil else { return nil }
        return min(
            session.endsAt ?? session.createdAt.advanced(byMicroseconds: SessionRules.lifetime),
            session.usedAt.advanced(byMicroseconds: SessionRules.idleTime))
    }

    /// The credential's permissions in `application`, or in its own if that is empty; nil for an
    /// unknown credential. Validity is checked separately.
    package func authority(of id: TokenID, application: String) -> Authority? {
        if let token = token(id) {
            return Authority(
                id: id, kind: token.kind, user: nil,
                application: application.isEmpty ? token.application : application,
                permissions: token.permissions,
                reaching: token.reach == .all ? token.permissions : [])
        }
        guard let session = session(id), let user = user(session.user) else { return nil }
        return authority(
            of: user, with: id, application: application.isEmpty ? session.application : application
        )
    }

    /// The user's permissions in the application, for the session `id`.
    package func authority(
        of user: UserRow, with id: TokenID, application: String
    ) -> Authority {
        if knowsOwners, user.records.isEmpty {
            // Kept out, whatever roles there are.
            return Authority(
                id: id, kind: .session, user: user.id, application: application,
                permissions: [], isOfCluster: false)
        }
        if user.standing.contains(.administersCluster) {
            return Authority(
                id: id, kind: .session, user: user.id, application: application,
                permissions: ["*"])
        }
        return authority(
            of: roles(of: user, in: application), with: id, user: user.id, application: application)
    }

    /// The combined permissions of several roles of one application.
    package func authority(
        of roles: [RoleRow], with id: TokenID, user: UserID?, application: String
    ) -> Authority {
        var authority = Authority(
            id: id, kind: .session, user: user, application: application,
            permissions: roles.flatMap(\.permissions),
            reaching: roles.filter { $0.reach == .all }.flatMap(\.permissions),
            isOfCluster: !knowsOwners)
        authority.auditsCluster = roles.contains { $0.slug == AuditorRole.clusterSlug }
        return authority
    }

    /// The user who made the token, or the token that made it, and so on; nil if that user is deleted.
    package func user(behind id: TokenID) -> UserID? { maker(behind: id).flatMap { user($0)?.id } }

    /// The same, also if that user is deleted.
    package func maker(behind id: TokenID) -> UserID? {
        var known: [TokenID: UserID?] = [:]
        return maker(behind: id, known: &known)
    }

    /// Whether the credential, as it acts for `application`, may do `action` on an event that belongs to the
    /// application `slug`; nil: to one that nobody knows.
    package func reaches(
        _ id: TokenID, _ action: String, as application: String, eventOf slug: String?
    ) -> Bool {
        let authority = authority(of: id, application: application)
        switch authority?.reach("audit_events_fmp", action) {
        case .all: return true
        case .own: return slug == authority?.application
        case nil: return false
        }
    }

    /// The roles that a user has in an application: those of its records, and those it was given.
    package func roles(of user: UserRow, in application: String) -> [RoleRow] {
        let given = user.givenRoles.filter { $0.application == application }.map(\.role)
        return Set(user.grantingRecords.slugs + given).sorted().compactMap {
            role(RoleAssignment(application: application, role: $0))
        }.filter { !$0.isAssignedOnly || given.contains($0.slug) }
    }

    /// The groups of the users who have any of these roles, by a record or because it was given.
    package static func groups(holding roles: [RoleRow]) -> [UserRow.Group] {
        let records: [UserRow.Group] = PersonRecords.all
            .filter { record in roles.contains { $0.slug == record.slug && !$0.isAssignedOnly } }
            .map { .record(slug: $0.slug) }
        return records + roles.map { .role(application: $0.application, slug: $0.slug) }
    }
}
