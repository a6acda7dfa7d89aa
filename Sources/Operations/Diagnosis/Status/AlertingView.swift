/// The state of Daybook's ways to raise an alarm. Only the cluster's administrators see it.
package struct AlertingView: StatusObject {
    package struct FailingTarget: StatusObject {
        package var name: String = ""
        package var error: String = ""

        package init() {}

        package init(_ name: String, error: String) { (self.name, self.error) = (name, error) }

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("name", &name)
            coder.member("error", &error)
        }
    }

    /// The recipients of Daybook's own problems.
    package var notify: [String]?
    package var isNotifyDefault: Bool = false
    /// The target of this gateway's heartbeat.
    package var heartbeat: String?
    /// The targets of alerts whose last delivery failed.
    package var failingTargets: [FailingTarget] = []
    /// The addresses of alerts whose last mail the server did not accept.
    package var failingAddresses: [FailingTarget] = []
    /// The targets and addresses that have refused a message, and may take others.
    package var refusingTargets: [FailingTarget] = []
    /// A sentence about monitors that are not evaluated.
    package var monitorProblem: String?
    /// The first monitors that count several scripts as one job, because that was once the default.
    package var spanningMonitors: [String] = []

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.optional("notify", &notify)
        coder.member("notify_is_default", &isNotifyDefault)
        coder.optional("heartbeat", &heartbeat)
        coder.member("failing_targets", &failingTargets)
        coder.member("failing_addresses", &failingAddresses, unless: [])
        coder.member("refusing_targets", &refusingTargets, unless: [])
        coder.optional("monitor_problem", &monitorProblem)
        coder.member("spanning_monitors", &spanningMonitors, unless: [])
    }
}
