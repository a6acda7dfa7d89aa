import Ledger
import Records

/// The scope of the data that a permission covers.
enum PermittedReach: String {
    /// The user's own sessions, and the events that the user wrote.
    case oneself = "self"
    /// The application's.
    case own
    case all

    /// Runs the checks that a request for the operation would meet, and throws its refusal. nil if the
    /// operation is allowed and needs no permission.
    static func of(
        _ credential: Credential, in operation: PermittedOperation, _ state: GatewayState
    ) throws(Refusal) -> PermittedReach? {
        if let route = operation.routes.first {
            try Authorization.requireDeployed(route.permission, state)
            guard route.needsToken else { return nil }
            try Authorization.requireKind(credential, for: route)
            try Authorization.requireRecord(credential, for: route, state)
            try Authorization.authorize(credential, for: route)
            if let check = route.selfServiceCheck {
                try check(credential, state)
                return .oneself
            }
        }
        guard let permission = operation.permission else { return nil }
        do throws(Refusal) {
            try Authorization.authorize(credential.authority, permission)
        } catch {
            if permission.action == "revise" { return try ofRevisions(by: credential) }
            // A route that lets a session in without the permission acts on that user alone.
            guard !operation.routes.isEmpty, credential.session != nil else { throw error }
            return .oneself
        }
        let authority = credential.authority
        if permission == Authorization.readEvent, authority.readsOnlyOwnEvents {
            return .oneself
        }
        switch ReachEffect(on: permission) {
        case .limitsObjects:
            return try credential.reach(to: permission, state).coversAll ? .all : .own
        case .limitsEvents:
            return authority.reach(permission.resource, permission.action) == .all ? .all : .own
        case .needsAll, .alwaysAll: return .all
        case .alwaysOwn:
            return authority.coversDirectory(permission.resource, permission.action) ? .all : .own
        }
    }

    /// Without the permission to revise, a token revises its application's events, and users their own.
    private static func ofRevisions(by credential: Credential) throws(Refusal) -> PermittedReach {
        try Authorization.authorize(credential.authority, ("audit_events_fmp", "create"))
        return credential.authority.kind == .session ? .oneself : .own
    }
}

/// The effect of a role's reach on one of its permissions.
enum ReachEffect {
    case limitsEvents, limitsObjects
    /// The permission allows nothing with the reach `own`.
    case needsAll
    /// The permission covers the cluster, or the role's application, with either reach.
    case alwaysAll, alwaysOwn

    init(on permission: Route.Permission) {
        let (resource, action) = permission
        if ["audit_events_fmp", "events", "administration"].contains(resource) {
            self = .limitsEvents
        } else if ["monitors", "scripts", "targets", "holds", "notifications"].contains(resource)
            || permission == ("cluster", "subscriptions")
        {
            self = .limitsObjects
        } else if ObjectReach.needsAll(resource) {
            self = .needsAll
        } else {
            self = Permission.isOfCluster(resource, action) ? .alwaysAll : .alwaysOwn
        }
    }
}

extension PermittedOperation {
    var needsToken: Bool { routes.first?.needsToken ?? true }
}
