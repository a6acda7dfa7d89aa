import Bytes
import Ledger
import Records

// The administration of roles, services and routes.

extension GatewayCore {
    mutating func admitRole(
        _ route: Route, _ credential: Credential, _ bytes: Span<UInt8>, _ request: Identifier
    ) throws(Refusal) -> Admission {
        beginFaults()
        if credential.application.isEmpty {
            fault(.application, .missing, "the role's application")
        }
        let slug = slug(route) ?? ""
        let role = RoleAssignment(application: credential.application, role: slug)
        if route.action != .createRole, !slug.isEmpty, !credential.application.isEmpty,
            directory?.role(role) == nil
        {
            fault(.slug, .unknownID, "no such role in \(credential.application)")
        }
        var name: String?
        var permissions: [String]?
        var reach: Reach?
        if route.action != .deleteRole {
            name = text(.name, of: route)
            permissions = self.permissions(bytes)
            reach = self.reach()
        }
        reading.readViews(set)
        try judgeFaults()
        let change: DirectoryChange
        switch route.action {
        case .createRole:
            change = .createRole(
                RoleRow(
                    application: role.application, slug: slug, name: name ?? slug,
                    permissions: permissions ?? [],
                    reach: reach ?? (knowsOwners ? .own : .all)))
        case .updateRole:
            change = .updateRole(role, name: name, permissions: permissions, reach: reach)
        default: change = .deleteRole(role)
        }
        // The command keeps the name for good, so a search of the records has to find it.
        let granted: String = permissions?.joined(separator: ",") ?? ""
        let details: KeyValuePairs<String, String> =
            if let name { ["permissions": granted, "name": name] } else { ["permissions": granted] }
        return .command(
            command(
                change, route.label, "\(role.application)/\(slug)", details, credential, request,
                reveal: route.action == .deleteRole ? .nothing : .role(role)))
    }

    /// Deploys or withdraws a service or a route.
    mutating func admitDeployment(
        _ route: Route, _ credential: Credential, _ request: Identifier
    ) throws(Refusal) -> Admission {
        beginFaults()
        let isService = route.action == .deployService || route.action == .withdrawService
        let isDeployed = route.action == .deployService || route.action == .deployRoute
        let parameter: ParameterName = isService ? .service : .route
        let name = text(parameter, of: route) ?? ""
        let known = isService ? RouteTable.services : RouteTable.names
        if !name.isEmpty, !known.contains(name) {
            fault(parameter, .unknownID, known.joined(separator: ", "))
        }
        reading.readViews(set)
        try judgeFaults()
        return .command(
            command(
                isService ? .deployService(name, isDeployed) : .deployRoute(name, isDeployed),
                route.label, name, [:], credential, request))
    }

    mutating func slug(_ route: Route) -> String? {
        guard let slug = text(.slug, of: route) else { return nil }
        if Permission.isWord(Substring(slug)) { return slug }
        fault(.slug, .notAllowed, "lower-case letters, digits and underscores")
        return nil
    }

    private mutating func permissions(_ bytes: Span<UInt8>) -> [String]? {
        guard let permissions = texts(.permissions, bytes) else { return nil }
        guard permissions.allSatisfy(Permission.isWellFormed) else {
            fault(
                .permissions, .unrecognized,
                "strings such as audit_events_fmp/create, audit_events_fmp/* or *")
            return nil
        }
        if let unknown = unknownPermission(in: permissions) {
            fault(.permissions, .unrecognized, "nothing asks for \(unknown)")
            return nil
        }
        return permissions
    }
}
