import Bytes
import Diagnosis
import JSON
import Records
import Times

/// What `daybook status`, `doctor` and `retention` say of retention.
enum RetentionLines {
    /// Empty without a leader, and for servers of older releases.
    static func text(_ status: JSONAnswer) -> String {
        let root: Int = status.document.root
        guard let retention = status.member("retention", root) else { return "" }
        var lines: [String] = [headline(retention, status)]
        for node in status.elements("nodes", root) {
            guard let own = status.member("retention", node) else { continue }
            let id: String = status.text("id", node)
            if let flags = status.member("ignored_flags", own) {
                lines.append("the setting overrides node \(id)'s flags: \(schedule(flags, status))")
            }
            // A node that lags has an earlier setting, but never leads with it.
            if status.text("source", retention) != "setting",
                schedule(own, status) != schedule(retention, status)
            {
                lines.append(
                    "retention differs on node \(id), and applies when it leads: "
                        + schedule(own, status))
            }
        }
        lines.append("oldest event: \(oldestEvent(retention, status))")
        return lines.map { Printable.text($0) + "\n" }.joined() + baseline(status)
    }

    /// The response of `GET /v1/retention`.
    static func setting(_ response: JSONAnswer) -> String {
        let root: Int = response.document.root
        let notes: [String?] = [
            CompactionObstacles.heldBack(root, response, advises: true), suspension(root, response),
        ]
        let lines: [String] = [headline(root, response)] + notes.compactMap { $0 }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// The schedule in force, and where it comes from.
    static func summary(_ retention: Int, _ response: JSONAnswer) -> String {
        var text: String =
            schedule(retention, response) + list(response.texts("periods", retention))
        if let count = UInt64(response.text("period_count", retention)), count > 0 {
            text += ", with \(Counted.text(count, "shorter period")) (`daybook retention show`)"
        }
        return switch response.text("source", retention) {
        case "setting": "\(text), the cluster's setting"
        case "flags": "\(text), from the leader's flags"
        default: text
        }
    }

    /// For each node whose flags have a schedule, or may have one, which it is.
    static func flagsAfterClearing(_ status: JSONAnswer) -> [String] {
        status.elements("nodes", status.document.root).compactMap { node in
            let name: String = "node \(status.text("id", node))"
            guard status.isTrue("reachable", node), let own = status.member("retention", node)
            else {
                return "\(name): not known"
            }
            // A node that lags has not applied the setting yet.
            let flags: Int = status.member("ignored_flags", own) ?? own
            guard flags != own || status.text("source", own) == "flags" else { return nil }
            return "\(name): \(schedule(flags, status))"
        }
    }

    /// Empty unless earlier removals are being recorded.
    static func baseline(_ status: JSONAnswer) -> String {
        guard let retention = status.member("retention", status.document.root),
            let count = UInt64(status.text("segments_to_record", retention)), count > 0
        else { return "" }
        return "recording earlier removals: \(Counted.text(count, "segment")) to go; "
            + "until then they cannot be proven\n"
    }

    static func schedule(_ policy: String, seconds: UInt64) -> String {
        "\(policy) every \(DurationText.text(seconds: seconds))"
            + (policy == "latest" ? " (removes earlier revisions, not old events)" : "")
    }

    static func list(_ periods: [String]) -> String {
        periods.isEmpty ? "" : " (periods: \(periods.joined(separator: ", ")))"
    }

    private static func headline(_ retention: Int, _ response: JSONAnswer) -> String {
        let next: String = response.text("next_run_at", retention)
        return "retention: \(summary(retention, response))"
            + (next == "-" ? "" : "; next run \(next)")
    }

    private static func schedule(_ retention: Int, _ response: JSONAnswer) -> String {
        guard let seconds = UInt64(response.text("every_seconds", retention)) else {
            return "no schedule, events are kept"
        }
        return schedule(response.text("policy", retention), seconds: seconds)
    }

    private static func suspension(_ retention: Int, _ response: JSONAnswer) -> String? {
        switch response.text("suspended_by", retention) {
        case "restore":
            "retention is suspended since the restore; preview it with `daybook retention set`, "
                + "and resume it with --confirm"
        case "upgrade": "retention is suspended: expire needs `daybook upgrade finish`"
        default: nil
        }
    }

    private static func oldestEvent(_ retention: Int, _ status: JSONAnswer) -> String {
        guard let event = status.member("oldest_event", retention) else { return "not known yet" }
        guard status.document.kind(event) == .object else { return "none" }
        return "sequence \(status.text("sequence", event)), recorded "
            + status.text("recorded_at", event)
    }
}
