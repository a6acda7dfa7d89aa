import Delivery
package import Diagnosis
import Ledger
import Queries
import Records
import Times

/// Makes the member `alerting` of the cluster's status.
package enum AlertingStatus {
    /// `ownProblem`: this gateway's trouble with monitors.
    package static func view(_ state: GatewayState, ownProblem: String?) -> AlertingView? {
        guard let directory = state.directory else { return nil }
        var view = AlertingView()
        view.notify = FindingAudience(directory).recipients
        view.isNotifyDefault = directory.findings.notify == nil
        view.heartbeat = state.targetSite.heartbeat
        view.monitorProblem = ownProblem ?? loggedMonitorProblem(state)
        view.spanningMonitors = directory.monitors.monitors
            .filter { spansScriptsByDefault($0.definition.rule) }.prefix(AccessStatus.nameLimit)
            .map(\.name)
        let failures = directory.targets.failures
        let uses = failures.isEmpty ? [:] : directory.targetUses
        // A sink has findings of its own, and so has a heartbeat without a target.
        let heartbeat: String? =
            state.targetSite.missingHeartbeat(directory) == nil ? view.heartbeat : nil
        for outcome in failures
        where outcome.name == heartbeat
            || uses[outcome.name]?.contains(where: { !$0.label.hasPrefix("sink ") }) == true
        {
            view.failingTargets.append(.init(outcome.name, error: outcome.error ?? ""))
        }
        view.failingTargets.sort { $0.name < $1.name }
        // While no mail gets through, only an unknown address is to blame for its own failure.
        let isMailFailing = state.lastMailError != nil
        let addresses = (failures.isEmpty ? [] : failingAddresses(directory)).filter {
            !isMailFailing || MailFailure.isUnknownAddress($0.error)
        }
        view.failingAddresses = addresses.filter { !isRefusingNotice($0, directory.mail) }
        var named = Set((view.failingTargets + view.failingAddresses).map(\.name))
        let refusing = refusingTargets(directory.mail, withMail: !isMailFailing)
        view.refusingTargets = (refusing + addresses).filter { named.insert($0.name).inserted }
        return view
    }

    /// Whether the rule counts the runs of several scripts as one job, without anybody having asked for it.
    private static func spansScriptsByDefault(_ rule: MonitorRule) -> Bool {
        guard rule.grouping == .whole, !rule.isWholeChosen else { return false }
        let query = try? EventQuery(parsing: rule.query, now: nil, times: TimeReading())
        for case .term(.pattern(.scriptName, let name)) in query?.expression.conjuncts ?? []
        where !name.hasWildcard { return false }
        return true
    }

    private static func failingAddresses(_ directory: Directory) -> [AlertingView.FailingTarget] {
        directory.alertedAddresses.sorted().compactMap { address in
            let last = directory.targets.lastDelivery(to: TargetOutcome.name(ofMailTo: address))
            return last?.outcome.error.flatMap {
                MailFailure.concernsAddress($0) ? .init(address, error: $0) : nil
            }
        }
    }

    /// Whether the server has refused the text of a message that is set aside, which says nothing
    /// against the address.
    private static func isRefusingNotice(_ address: AlertingView.FailingTarget, _ book: MailBook)
        -> Bool
    {
        MailFailure.concernsContent(address.error)
            && book.owed.contains { $0.isSetAside && $0.order.recipient == address.name }
    }

    private static func refusingTargets(_ book: MailBook, withMail: Bool) -> [AlertingView
        .FailingTarget]
    {
        book.owed.filter { $0.isSetAside && $0.isKept && (withMail || $0.order.target != nil) }.map
        { mail in
            .init(
                mail.order.target?.name ?? mail.order.recipient,
                error: book.notifications.last { $0.mail == mail.id }?.reason ?? "see Daybook's log"
            )
        }
    }

    /// Only one gateway evaluates the monitors. The others learn of its trouble from the log.
    package static func loggedMonitorProblem(_ state: GatewayState) -> String? {
        let key = LastingFinding.Key(kind: FindingKind.monitorUnevaluated.rawValue)
        return state.directory?.findings.openRow(key)?.finding.problem
    }
}
