import Ledger
import Records

/// The administration of roles. A role belongs to the application that the request acts for.
enum RoleRoutes {
    static let all: [Route] = [create, index, update, delete]

    /// The role, unless it was deleted before the response.
    private static let changed: Schema = .either([RoleJSON.schema, AccessReportJSON.outcomeSchema])

    static let create: Route = .init(
        compatible: "roles", "create", summary: "Create a role", parameters: RoleSettings.declared,
        data: changed
    ) { request, bytes, state, _ throws(Refusal) in
        let role: RoleAssignment = namedRole(&request)
        let settings = RoleSettings(of: role, &request.parameters, bytes, state)
        let row = RoleRow(
            application: role.application, slug: role.role, name: settings.name ?? role.role,
            permissions: settings.permissions ?? [], reach: settings.reach ?? .own)
        try requireReader(ofHolders: row, request.credential.authority, state)
        let gains = state.directory?.gains(from: [row], areNew: true)
        return try plan(.createRole(row), of: role, settings, gains: gains, &request, bytes, state)
    }

    static let index: Route = DirectoryIndex<RoleRow>(
        attributes: [
            .init("role") { "\($0.application)/\($0.slug)" },
            .init("application") { $0.application },
            .init("slug") { $0.slug },
            .init("name") { $0.name },
        ],
        rows: { reader, state in
            DirectoryScope(of: reader, "roles", state).roles(in: state.directory ?? Directory())
        },
        json: { role, _ in RoleJSON.json(role) }
    ).route("roles", summary: "List roles", row: RoleJSON.schema)

    static let update: Route = .init(
        compatible: "roles", "update", summary: "Change a role's name, permissions or scope",
        parameters: RoleSettings.declared, data: changed
    ) { request, bytes, state, _ throws(Refusal) in
        let role: RoleAssignment = existingRole(&request, state)
        let settings = RoleSettings(of: role, &request.parameters, bytes, state)
        let change: DirectoryChange = .updateRole(
            role, name: settings.name, permissions: settings.permissions, reach: settings.reach)
        var row = state.directory?.role(role)
        if let permissions = settings.permissions { row?.permissions = permissions }
        if let reach = settings.reach { row?.reach = reach }
        let gains = row.flatMap { state.directory?.gains(from: [$0], areNew: false) }
        return try plan(change, of: role, settings, gains: gains, &request, bytes, state)
    }

    static let delete: Route = .init(
        compatible: "roles", "delete", summary: "Delete a role",
        parameters: [.required(.slug, .slug), .optional(.stopAtLockout, .flag)],
        options: .destructive,
        data: AccessReportJSON.outcomeSchema
    ) { request, bytes, state, _ throws(Refusal) in
        let role: RoleAssignment = existingRole(&request, state)
        let stops = request.parameters.flag(.stopAtLockout) ?? false
        return try plan(
            .deleteRole(role), of: role, RoleSettings(), gains: nil, stopsAtLockout: stops,
            &request, bytes, state)
    }

    /// A part that is missing or malformed is empty, and its error is collected.
    private static func namedRole(_ request: inout Request) -> RoleAssignment {
        let application: String = request.credential.application
        if application.isEmpty {
            request.parameters.fault(.application, .missing, "the role's application")
        }
        return RoleAssignment(
            application: application, role: AccessParameters.slug(&request.parameters) ?? "")
    }

    private static func existingRole(
        _ request: inout Request, _ state: GatewayState
    ) -> RoleAssignment {
        let role: RoleAssignment = namedRole(&request)
        if !role.role.isEmpty, !role.application.isEmpty, state.directory?.role(role) == nil {
            request.parameters.fault(.slug, .unknownID, "no such role in \(role.application)")
        }
        return role
    }

    /// The role of a record would show all users with that record to the application's administrators.
    private static func requireReader(
        ofHolders role: RoleRow, _ author: Authority, _ state: GatewayState
    ) throws(Refusal) {
        let name = RoleAssignment(application: role.application, role: role.slug)
        guard !author.isOfCluster, state.directory?.role(name) == nil,
            PersonRecords.all.contains(where: { $0.slug == role.slug })
        else { return }
        throw Refusal(
            .permissionDenied,
            "Every user of the cluster with the account type \(role.slug) would have this role. "
                + "Choose another name, or ask an administrator of the cluster to create it.")
    }

    /// Reads the views, and refuses if any parameter had an error. `gains` is nil if the role goes.
    private static func plan(
        _ change: DirectoryChange, of role: RoleAssignment, _ settings: RoleSettings,
        gains: [AccessGain]?, stopsAtLockout: Bool = false, _ request: inout Request,
        _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        request.parameters.readViews()
        try request.parameters.validate()
        let access = WidenedAccess(gains: gains ?? [])
        let command = DirectoryPlan.command(
            .directory(change), subject: "\(role.application)/\(role.role)",
            details: access.added(to: settings.auditDetails),
            reveal: gains == nil ? .nothing : .role(role, access), &request, bytes, state)
        return DirectoryPlan.reporting(command, stopsAtLockout: stopsAtLockout, request, state)
    }
}
