import JSON
import Ledger
import Records

/// The parameters of `users/create` and `users/update`.
struct UserParameters {
    /// Those after `email`.
    static let declared: [RouteParameter] = [
        .optional(.password, .password), .optional(.firstName, .name), .optional(.lastName, .name),
        .optional(.phone, .slug), .optional(.companyName, .name), .optional(.records, .texts),
        .optional(.roles, .texts), .optional(.rememberMe, .flag),
        .optional(.clusterAdministrator, .flag), .optional(.access, .name),
    ]

    private(set) var change: UserChange
    let password: String?
    private let hasAccess: Bool

    /// Reads them and the views. Their errors are collected in `parameters`.
    init(
        of id: UserID, _ parameters: inout ParameterReader, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) {
        var change = UserChange(id: id)
        let stored: UserRow? = state.directory?.user(id)
        change.email = NewNames.email(stored: stored?.email, &parameters)
        password = Self.newPassword(.password, &parameters)
        Self.readContact(into: &change, stored: stored, &parameters)
        change.records = Self.records(&parameters, bytes)
        change.roles = Self.roles(&parameters, bytes, state)
        change.remembersMe = parameters.flag(.rememberMe)
        change.administersCluster = parameters.flag(.clusterAdministrator)
        let access: String? = parameters.text(.access)
        if let access { Self.readAccess(access, into: &change, stored: stored, &parameters, state) }
        hasAccess = access != nil
        parameters.readViews()
        self.change = change
    }

    /// The user that `users/create` makes of them, still without a password.
    func newUser() -> UserRow {
        var change = change
        // Without a record, an auditor would have to register as a client, and could then write.
        if change.records == nil,
            change.roles?.contains(where: { AuditorRole.slugs.contains($0.role) }) == true
        {
            (change.records, change.hasAssignedRolesOnly) = (.liaison, true)
        }
        var row = UserRow(id: change.id, email: change.email ?? "")
        row.firstName = change.firstName ?? ""
        row.lastName = change.lastName ?? ""
        row.phone = change.phone ?? ""
        row.companyName = change.companyName ?? ""
        row.records = change.records ?? []
        row.roles = change.roles ?? []
        row.remembersMe = change.remembersMe ?? false
        // An empty list of records keeps the user out on purpose.
        if change.records == nil { row.standing.insert(.mayRegister) }
        if change.administersCluster ?? false { row.standing.insert(.administersCluster) }
        if change.hasAssignedRolesOnly ?? false { row.standing.insert(.assignedRolesOnly) }
        return row
    }

    /// The command for `change`. A password is hashed first.
    func plan(
        _ directoryChange: DirectoryChange, stopsAtLockout: Bool = false, _ request: inout Request,
        _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) -> RequestPlan {
        let command: CommandPlan = DirectoryPlan.command(
            .directory(directoryChange), subject: change.id.description, details: auditDetails,
            setsAccess: hasAccess, &request, bytes, state)
        guard let password else {
            return DirectoryPlan.reporting(command, stopsAtLockout: stopsAtLockout, request, state)
        }
        // The report needs only that there is a password. Hashing replaces this digest.
        let salt = request.entropy().salt
        let pending = PasswordHash(
            cost: .current, salt: salt,
            digest: .init(repeating: 0, count: PasswordHash.digestByteCount))
        return DirectoryPlan.reporting(
            command.with(pending), stopsAtLockout: stopsAtLockout, request, state
        ) {
            .hash(.setting(Array(password.utf8), salt: salt, in: $0))
        }
    }

    /// Names the members that change, and the rights. Personal values stay out of the event.
    private var auditDetails: JSONObject {
        let roles: [String] = (change.roles ?? []).map { "\($0.application)/\($0.role)" }
        let rights: [String] = (change.records?.slugs ?? []) + roles
        let members: [(name: String, isChanged: Bool)] = [
            ("email", change.email != nil), ("first_name", change.firstName != nil),
            ("last_name", change.lastName != nil), ("phone", change.phone != nil),
            ("company_name", change.companyName != nil), ("records", change.records != nil),
            ("roles", change.roles != nil), ("remember_me", change.remembersMe != nil),
            ("cluster_administrator", change.administersCluster == true),
            ("no_cluster_administrator", change.administersCluster == false),
            ("assigned_roles_only", change.hasAssignedRolesOnly != nil),
            ("password", password != nil), ("sso_subject", change.identity != nil),
        ]
        let changed: [String] = members.filter(\.isChanged).map(\.name)
        return ["changed": changed.joined(separator: ","), "rights": rights.joined(separator: ",")]
    }

    /// A password that is to be set.
    static func newPassword(_ name: ParameterName, _ parameters: inout ParameterReader) -> String? {
        let password: String? = parameters.text(name)
        if let password, password.utf8.count < 8 {
            parameters.fault(name, .notAllowed, "8 bytes at least")
        }
        return password
    }

    /// Reads names, phone number and company.
    static func readContact(
        into change: inout UserChange, stored: UserRow?, _ parameters: inout ParameterReader
    ) {
        change.firstName = NewNames.name(.firstName, stored: stored?.firstName, &parameters)
        change.lastName = NewNames.name(.lastName, stored: stored?.lastName, &parameters)
        change.phone = NewNames.name(.phone, stored: stored?.phone, &parameters)
        change.companyName = NewNames.name(.companyName, stored: stored?.companyName, &parameters)
    }

    /// Reads a parameter that only `users/update` has.
    mutating func readAssignedRolesOnly(_ parameters: inout ParameterReader) {
        guard let isOnly = parameters.flag(.assignedRolesOnly) else { return }
        change.hasAssignedRolesOnly = isOnly
        if hasAccess {
            parameters.fault(.assignedRolesOnly, .notAllowed, "it cannot be combined with access")
        }
    }

    /// Reads the account at the provider to which `users/update` moves the user's link.
    mutating func readSubject(_ request: inout Request, _ state: GatewayState) throws(Refusal) {
        guard let subject = request.parameters.text(.ssoSubject) else { return }
        try ProviderRoutes.requireAdministrator(request)
        guard let directory = state.directory, let provider = directory.provider else {
            return request.parameters.fault(.ssoSubject, .notAllowed, "sign-in is not set up")
        }
        let identity = ProviderIdentity(issuer: provider.issuer, subject: subject)
        change.identity = identity
        guard let user = directory.user(change.id) else { return }
        if password != nil {
            request.parameters.fault(
                .ssoSubject, .notAllowed, "it cannot be combined with password")
        } else if user.link == nil {
            request.parameters.fault(
                .ssoSubject, .notAllowed,
                "the user is not linked yet, and links with a password at the first sign-in")
        } else if let other = directory.user(identity: identity), other.id != user.id {
            request.parameters.fault(
                .ssoSubject, .conflict, "this account is linked to the user \(other.id)")
        }
    }

    /// Reads `application/level` or `none`, which stands for the records, the roles and the marks.
    private static func readAccess(
        _ text: String, into change: inout UserChange, stored: UserRow?,
        _ parameters: inout ParameterReader, _ state: GatewayState
    ) {
        guard change.records == nil, change.roles == nil, change.administersCluster == nil else {
            return parameters.fault(
                .access, .notAllowed,
                "it cannot be combined with records, roles or cluster_administrator")
        }
        guard text != "none" else { return change.suspend(stored: stored) }
        let parts: [String] = text.split(separator: "/", omittingEmptySubsequences: false)
            .map(String.init)
        guard parts.count == 2, let level = AccessLevel(rawValue: parts[1]) else {
            return parameters.fault(
                .access, .unrecognized,
                AccessLevel.allCases.map { "APPLICATION/\($0.rawValue)" }.joined(separator: ", ")
                    + " or none")
        }
        guard state.directory?.application(parts[0]) != nil else {
            return parameters.fault(.access, .unknownID, "there is no application \(parts[0])")
        }
        if let obstacle = level.obstacle(in: parts[0], state) {
            return parameters.fault(.access, .notAllowed, obstacle)
        }
        change.limit(
            to: RoleAssignment(application: parts[0], role: level.roleSlug), stored: stored)
    }

    private static func records(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>
    ) -> PersonRecords? {
        guard let slugs = parameters.texts(.records, bytes) else { return nil }
        var records: PersonRecords = []
        for slug in slugs {
            guard let known = PersonRecords.all.first(where: { $0.slug == slug }) else {
                parameters.fault(.records, .unrecognized, "client, employee, liaison")
                return nil
            }
            records.insert(known.record)
        }
        return records
    }

    /// Each is written `application/role`.
    private static func roles(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, _ state: GatewayState
    ) -> [RoleAssignment]? {
        guard let names = parameters.texts(.roles, bytes, limit: DirectoryLimits.rolesOfUser) else {
            return nil
        }
        var roles: [RoleAssignment] = []
        for name in names {
            let parts: [Substring] = name.split(separator: "/", omittingEmptySubsequences: false)
            guard parts.count == 2 else {
                parameters.fault(
                    .roles, .unrecognized, "application/role, such as planox2/administrator")
                return nil
            }
            let role = RoleAssignment(
                application: String(parts[0]), role: String(parts[1]))
            guard state.directory?.role(role) != nil else {
                parameters.fault(.roles, .unknownID, "no such role: \(name)")
                return nil
            }
            if !roles.contains(role) { roles.append(role) }
        }
        return roles
    }
}
