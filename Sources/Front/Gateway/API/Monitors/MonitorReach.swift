import Ledger
import Records

/// Whose monitors, incidents and dismissals a caller reaches with one permission. They belong to the
/// application whose runs they are about. A monitor of all applications needs the reach `all`.
struct MonitorReach {
    /// Whoever has one of these learns of runs, or can send them anywhere. So they reach no further
    /// than the caller's searches.
    private static let readingRuns: [Route.Permission] = [
        ("monitors", "create"), ("monitors", "update"), ("scripts", "dismiss"),
    ]

    let reach: Reach
    /// The caller's own.
    let application: String
    private let authority: Authority
    private let needed: [Route.Permission]
    private let directory: Directory?

    /// Refuses a caller who needs `audit_events_fmp/index` too, and lacks it.
    init(
        of credential: Credential, to permission: Route.Permission, _ state: GatewayState
    ) throws(Refusal) {
        let readsRuns = Self.readingRuns.contains { $0 == permission }
        if readsRuns { _ = try EventAccess(credential, to: .index, state) }
        (authority, directory) = (credential.authority, state.directory)
        needed = [permission] + (readsRuns ? [("audit_events_fmp", "index")] : [])
        reach =
            needed.allSatisfy { credential.authority.reach($0.resource, $0.action) == .all }
            ? .all : .own
        application = credential.application
    }

    /// With the permission of the request's route. Refuses before rules 4, which have monitors.
    init(of request: Request, _ state: GatewayState) throws(Refusal) {
        try MonitorRoutes.requireMonitors(state)
        guard let permission = request.route.permission else {
            preconditionFailure("a route of monitors has no permission")
        }
        try self.init(of: request.credential, to: permission, state)
    }

    /// `owner` is nil for all applications, and empty for none.
    func covers(_ owner: String?) -> Bool {
        needed.allSatisfy { directory?.reaches(authority, $0, of: owner) ?? false }
    }

    /// Refuses if the rule sees runs beyond the reach.
    func require(_ rule: MonitorRule) throws(Refusal) {
        guard !covers(rule.owner) else { return }
        let watched: String = rule.reach == .all ? "all applications" : "another application"
        throw Refusal(
            .permissionDenied, "The monitor watches \(watched), and you reach only your own.")
    }
}
