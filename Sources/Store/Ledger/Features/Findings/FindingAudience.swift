import Records

/// The recipients of Daybook's own problems.
package struct FindingAudience: Equatable, Sendable {
    /// The setting `notify`, or else the first targets of the monitors of all scripts of all
    /// applications. At most `MonitorLimits.targets`.
    package let recipients: [String]
    /// The first sender of mail that such a monitor names; empty for the default one.
    package let sender: String

    package init(_ directory: Directory) {
        var targets: [String] = []
        var sender = ""
        for row in directory.monitors.monitors {
            let (rule, delivery) = (row.definition.rule, row.definition.delivery)
            guard rule.owner == nil, rule.query.isEmpty, rule.grouping != .whole else { continue }
            if sender.isEmpty { sender = delivery.sender }
            for target in delivery.targets
            where targets.count < MonitorLimits.targets && !targets.contains(target) {
                targets.append(target)
            }
        }
        recipients = directory.findings.notify ?? targets
        self.sender = sender
    }
}
