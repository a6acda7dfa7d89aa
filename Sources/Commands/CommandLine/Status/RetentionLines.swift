import Bytes
package import Diagnosis
import Records
import Times

/// The lines about retention in `daybook status`, `doctor` and `retention`.
package enum RetentionLines {
    /// Empty without a leader.
    package static func text(_ status: ClusterView) -> String {
        guard let retention = status.retention else { return "" }
        var lines = [headline(summary(retention), retention.schedule)]
        for node in status.nodes {
            guard let own = node.retention else { continue }
            if let flags = own.ignoredFlags {
                lines.append("the setting overrides node \(node.id)'s flags: \(schedule(flags))")
            }
            // A node that lags has an earlier setting, but never leads with it.
            if retention.schedule.source != "setting", own.rule != retention.schedule.rule {
                lines.append(
                    "retention differs on node \(node.id), and applies when it leads: "
                        + schedule(own.rule))
            }
        }
        lines.append("oldest event: \(oldestEvent(retention))")
        return lines.map { Printable.text($0) + "\n" }.joined() + baseline(status)
    }

    package static func text(_ setting: RetentionSettingView) -> String {
        let lines = [
            headline(summary(setting), setting.schedule),
            CompactionObstacles.heldBack(setting.schedule, advises: true),
            suspension(setting.schedule),
        ]
        return lines.compactMap(\.self).map { Printable.text($0) + "\n" }.joined()
    }

    package static func summary(_ setting: RetentionSettingView) -> String {
        summary(setting.schedule, periods: list(setting.periods))
    }

    package static func summary(_ retention: RetentionView) -> String {
        if let own = retention.ownPeriod {
            let period =
                ", with a period of \(Counted.text(own.days, "day")) for \(own.application)"
            return summary(retention.schedule, periods: period)
        }
        let count = retention.periodCount
        let periods = ", with \(Counted.text(count, "shorter period")) (`daybook retention show`)"
        return summary(retention.schedule, periods: count > 0 ? periods : "")
    }

    /// The schedule in force, and where it comes from.
    private static func summary(_ retention: RetentionView.Schedule, periods: String) -> String {
        let text = schedule(retention.rule) + periods
        return switch retention.source {
        case "setting": "\(text), the cluster's setting"
        case "flags": "\(text), from the leader's flags"
        default: text
        }
    }

    /// One line with the schedule of each node whose flags have one, or may have one.
    package static func flagsAfterClearing(_ status: ClusterView) -> [String] {
        status.nodes.compactMap { node in
            guard node.isReachable, let own = node.retention else {
                return "node \(node.id): not known"
            }
            // A node that lags has not applied the setting yet.
            let flags = own.ignoredFlags ?? (own.source == "flags" ? own.rule : nil)
            return flags.map { "node \(node.id): \(schedule($0))" }
        }
    }

    /// Empty unless earlier removals are being recorded.
    package static func baseline(_ status: ClusterView) -> String {
        guard let count = status.retention?.segmentsToRecord, count > 0 else { return "" }
        return "recording earlier removals: \(Counted.text(count, "segment")) to go; "
            + "until then they cannot be proven\n"
    }

    package static func schedule(_ policy: String, seconds: UInt64) -> String {
        "\(policy) every \(DurationText.text(seconds: seconds))"
            + (policy.hasPrefix("latest") ? " (removes earlier revisions, not old events)" : "")
    }

    package static func list(_ periods: [String]) -> String {
        periods.isEmpty ? "" : " (periods: \(periods.joined(separator: ", ")))"
    }

    private static func headline(_ summary: String, _ retention: RetentionView.Schedule) -> String {
        "retention: \(summary)"
            + (retention.nextRunAt.map { "; next compaction \(RFC3339.text($0))" } ?? "")
    }

    private static func schedule(_ rule: RetentionView.Rule) -> String {
        guard let policy = rule.policy, let seconds = rule.everySeconds else {
            return "no schedule, events are kept"
        }
        return schedule(policy, seconds: seconds)
    }

    private static func suspension(_ retention: RetentionView.Schedule) -> String? {
        switch retention.suspendedBy {
        case "restore":
            "retention is suspended since the restore; preview it with `daybook retention set`, "
                + "and resume it with --confirm"
        case "upgrade": "retention is suspended: its policy needs `daybook upgrade finish`"
        default: nil
        }
    }

    private static func oldestEvent(_ retention: RetentionView) -> String {
        guard let known = retention.oldestEvent else { return "not known yet" }
        guard let event = known else { return "none" }
        return "sequence \(event.sequence), recorded \(RFC3339.text(event.recordedAt))"
    }
}
