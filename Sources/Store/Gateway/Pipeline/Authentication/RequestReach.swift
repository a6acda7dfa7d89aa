import Ledger
import Records

extension Request {
    /// The stored objects that the request reaches with its route's permission.
    func reach(_ state: GatewayState) throws(Refusal) -> ObjectReach {
        guard let permission = route.permission else {
            preconditionFailure("\(route.label) has no permission, and so no reach")
        }
        return try credential.reach(to: permission, state)
    }
}

extension Credential {
    /// Refuses a credential that needs `audit_events_fmp/index` too, and lacks it.
    func reach(to permission: Route.Permission, _ state: GatewayState) throws(Refusal)
        -> ObjectReach
    {
        if ObjectReach.readsRuns(permission) { _ = try EventAccess(self, to: .index, state) }
        return ObjectReach(of: authority, to: permission, in: state.directory ?? Directory())
    }
}

extension ObjectReach {
    func require(_ object: StoredObject) throws(Refusal) {
        guard !covers(object) else { return }
        let reason: String
        switch object {
        case .subscription(let row) where row.reach == .all: throw .subscriptionOfAll
        case .dismissal:
            throw Refusal(
                .permissionDenied, "You may dismiss only the problems of your own application.")
        case .monitor(let rule):
            let watched = rule.reach == .all ? "all applications" : "another application"
            reason = "The monitor watches \(watched)"
        case .target: reason = "The target gets messages about other applications"
        case .subscription, .incident, .notification, .hold, .access, .clusterWide:
            reason = "This concerns other applications"
        }
        throw Refusal(.permissionDenied, "\(reason), and your scope is only your own application.")
    }
}

extension Refusal {
    static let subscriptionOfAll: Refusal = .init(
        .permissionDenied,
        "This subscription has the events of all applications, so its readers need the "
            + "scope `all`. With the scope `own` they would skip events unseen.")
}
