import Ledger
import Records

/// Whose runs a caller may watch: those that it may search. Whoever changes a monitor can send its
/// findings anywhere, so this holds for an update as for a new monitor.
struct MonitorReach {
    let reach: Reach
    /// The caller's own.
    let application: String

    /// Refuses a caller without `audit_events_fmp/index`.
    init(of credential: Credential, _ state: GatewayState) throws(Refusal) {
        reach = try EventAccess(credential, to: .index, state).reach.auditEvents
        application = credential.application
    }

    /// Refuses if the rule sees runs that the caller does not.
    func require(_ rule: MonitorRule) throws(Refusal) {
        guard reach == .own else { return }
        if rule.reach == .own, rule.application == application, !application.isEmpty { return }
        let watched: String = rule.reach == .all ? "all applications" : rule.application
        throw Refusal(
            .permissionDenied,
            "The monitor watches \(watched), and your audit_events_fmp/index reaches only your "
                + "own application.")
    }
}
