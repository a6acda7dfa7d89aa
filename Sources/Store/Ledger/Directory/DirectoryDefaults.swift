package import Records

// What a new cluster's directory begins with; administrators change it (docs/guides/permissions.md).

extension Directory {
    static let firstApplications = [
        ApplicationRow(number: 1, slug: "planoauth", name: "PlanoAuth"),
        ApplicationRow(number: 2, slug: "planoorder", name: "PlanoOrder"),
        ApplicationRow(number: 3, slug: "planox2", name: "PlanoX2"),
    ]

    /// The role whose permissions a new application's token gets where none are named.
    package static let tokenRole = "application"

    /// The roles of a new application, in the order of their slugs, as they are in logs with older
    /// rules.
    package static func firstRoles(of application: String) -> [RoleRow] {
        [
            ("administrator", "Administrator", ["*"]),
            (tokenRole, "Application token", ["audit_events_fmp/*", "events/*"]),
            ("client", "Client", ["audit_events_fmp/create", "audit_events_fmp/read"]),
            (
                "employee", "Employee",
                [
                    "audit_events_fmp/create", "audit_events_fmp/read", "audit_events_fmp/history",
                    "audit_events_fmp/index", "events/replay",
                ]
            ),
            (
                "liaison", "Liaison",
                ["audit_events_fmp/read", "audit_events_fmp/history", "audit_events_fmp/index"]
            ),
        ].map { slug, name, permissions in
            RoleRow(application: application, slug: slug, name: name, permissions: permissions)
        }
    }

    /// The roles of a new application where events have owners.
    package static func rolesWithReach(of application: String) -> [RoleRow] {
        firstRoles(of: application).map { role in
            var role = role
            role.reach = .own
            return role.revising
        }
    }

    /// The roles of a new application under these rules.
    package static func standardRoles(of application: String, rules: LogRules) -> [RoleRow] {
        rolesWithReach(of: application).map { rules.limitsClients ? $0.narrowed : $0 }
    }

    /// The roles `client` that still have their first permissions, with which they read others' events.
    package var wideClientRoles: [RoleRow] { roles.filter { $0.narrowed != $0 } }

    /// The changes that limit those roles to their users' own events.
    var clientNarrowings: [DirectoryCommand.Change] {
        wideClientRoles.map { role in
            let name = RoleAssignment(application: role.application, role: role.slug)
            return .directory(.updateRole(name, name: nil, permissions: role.narrowed.permissions))
        }
    }

    /// The first roles of a log that begins with `LogRules.v9`.
    mutating func beginWithNarrowClients() { roles = roles.map(\.narrowed) }
}

extension RoleRow {
    /// The role, of which an unchanged `client` reads only its user's events.
    fileprivate var narrowed: RoleRow {
        guard slug == PersonRecords.client.slugs.first,
            Set(permissions) == ["audit_events_fmp/create", "audit_events_fmp/read"]
        else { return self }
        var role: RoleRow = self
        role.permissions = ["audit_events_fmp/create", Permission.readOwn]
        return role
    }

    /// The role, of which the one that is named `employee` may revise what others recorded.
    var revising: RoleRow {
        guard slug == PersonRecords.employee.slugs.first,
            permits("audit_events_fmp", "create"), !permits("audit_events_fmp", "revise")
        else { return self }
        var role = self
        role.permissions.append("audit_events_fmp/revise")
        return role
    }
}

/// How long sessions last, and how closely their use is followed. Microseconds.
package enum SessionRules {
    /// From its creation.
    package static let lifetime = 7 * 86_400 * 1_000_000
    /// From its last recorded use.
    package static let idleTime = 72 * 3_600 * 1_000_000
    /// A use so soon after the recorded one is not recorded.
    package static let useInterval = 60 * 1_000_000
    /// How long an expired session is remembered, so that its holder is told what it is.
    static let remembrance = 30 * 86_400 * 1_000_000
}

/// Bounds of the directory, which goes to every gateway and into state tables.
package enum DirectoryLimits {
    /// Tokens that are not revoked. Beyond it only `token reset` creates one.
    package static let activeTokens: Int = 10_000
    /// Revoked tokens, which stay because they name the writers of events. With this many, only `token reset`
    /// creates a token; revoking always works.
    package static let revokedTokens: Int = 100_000
    /// Users of a cluster. One more is refused.
    package static let users = 20_000
    /// Sessions of a cluster. When there are as many after the expired ones are forgotten, one more
    /// is refused.
    package static let sessions = 50_000
    /// Sessions of one user. One more takes the place of the one that was used least recently.
    package static let sessionsOfUser = 100
    /// Applications of a cluster. One more is refused.
    package static let applications = 100
    /// Hosts that are named for contradicting an application's time zone or date order. Further ones are left
    /// out.
    package static let doubts = 10
    /// Roles of a cluster. One more is refused.
    package static let roles = 1_000
    /// Subscriptions of a cluster. One more is refused.
    package static let subscriptions = 10_000
    /// Sinks, which also count as subscriptions. One more is refused.
    package static let sinks = 100
    /// Roles that one user is given. More is `invalid-param`.
    package static let rolesOfUser = 64
}
