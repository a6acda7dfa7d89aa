package import Diagnosis
import Ledger
import Records

/// Makes the member `alerting` of the cluster's status.
package enum AlertingStatus {
    static let schema: Schema = .object([
        .optional("notify", .array(.text())), .required("notify_is_default", .flag),
        .optional("heartbeat", .text()), .optional("monitor_problem", .text()),
        .required(
            "failing_targets",
            .array(.object([.required("name", .text()), .required("error", .text())]))),
    ])

    /// `ownProblem`: this gateway's trouble with monitors.
    package static func view(_ state: GatewayState, ownProblem: String?) -> AlertingView? {
        guard let directory = state.directory else { return nil }
        var view = AlertingView()
        if state.logRules >= .v6 { view.notify = FindingAudience(directory).recipients }
        view.isNotifyDefault = directory.findings.notify == nil
        view.heartbeat = state.targetSite.heartbeat
        view.monitorProblem = ownProblem ?? loggedMonitorProblem(state)
        let failures = directory.targets.failures
        let uses = failures.isEmpty ? [:] : directory.targetUses
        // A sink has findings of its own.
        for outcome in failures
        where uses[outcome.name]?.contains(where: { !$0.label.hasPrefix("sink ") }) == true {
            var target = AlertingView.FailingTarget()
            (target.name, target.error) = (outcome.name, outcome.error ?? "")
            view.failingTargets.append(target)
        }
        view.failingTargets.sort { $0.name < $1.name }
        return view
    }

    /// Only one gateway evaluates the monitors. The others learn of its trouble from the log.
    package static func loggedMonitorProblem(_ state: GatewayState) -> String? {
        let key = LastingFinding.Key(kind: FindingKind.monitorUnevaluated.rawValue)
        return state.directory?.findings.openRow(key)?.finding.problem
    }
}
