import Bytes
import JSON
import Records

/// What `daybook status` says of retention.
enum RetentionLines {
    /// Empty without a leader, and for servers of older releases.
    static func text(_ status: JSONAnswer) -> String {
        let root: Int = status.document.root
        guard let retention = status.member("retention", root) else { return "" }
        let inForce: String = schedule(retention, status)
        let next: String = status.text("next_run_at", retention)
        var lines: [String] = ["retention: \(inForce)" + (next == "-" ? "" : "; next run \(next)")]
        let policy: String = status.text("policy", retention)
        let isPaused: Bool =
            policy.hasPrefix("newer-than") && CompactionObstacles(status: status).isLogAhead
        if status.isTrue("held_back", retention) {
            let advice: String =
                "; if the clock is right, catch up: daybook compact --policy \(policy)"
            lines.append(
                "retention is held back at \(status.text("time_bound", retention)), as after a "
                    + "clock jump or a downtime" + (isPaused ? "" : advice))
        }
        if isPaused { lines.append("retention is paused: \(CompactionObstacles.logAheadText)") }
        for node in status.elements("nodes", root) {
            guard let own = status.member("retention", node), schedule(own, status) != inForce
            else { continue }
            lines.append(
                "retention differs on node \(status.text("id", node)), and applies when it leads: "
                    + schedule(own, status))
        }
        lines.append("oldest event: \(oldestEvent(retention, status))")
        return lines.map { Printable.text($0) + "\n" }.joined() + baseline(status)
    }

    /// Empty unless earlier removals are being recorded.
    static func baseline(_ status: JSONAnswer) -> String {
        guard let retention = status.member("retention", status.document.root),
            let count = UInt64(status.text("segments_to_record", retention)), count > 0
        else { return "" }
        return "recording earlier removals: \(Counted.text(count, "segment")) to go; "
            + "until then they cannot be proven\n"
    }

    private static func schedule(_ retention: Int, _ status: JSONAnswer) -> String {
        guard let seconds = UInt64(status.text("every_seconds", retention)) else {
            return "no schedule, events are kept"
        }
        let policy: String = status.text("policy", retention)
        return "\(policy) every \(interval(seconds))"
            + (policy == "latest" ? " (removes earlier revisions, not old events)" : "")
    }

    /// In the units of `--compact-every`.
    private static func interval(_ seconds: UInt64) -> String {
        if seconds > 86_400, seconds.isMultiple(of: 86_400) { return "\(seconds / 86_400)d" }
        return seconds.isMultiple(of: 3_600) ? "\(seconds / 3_600)h" : "\(seconds / 60)m"
    }

    private static func oldestEvent(_ retention: Int, _ status: JSONAnswer) -> String {
        guard let event = status.member("oldest_event", retention) else { return "not known yet" }
        guard status.document.kind(event) == .object else { return "none" }
        return "sequence \(status.text("sequence", event)), recorded "
            + status.text("recorded_at", event)
    }
}
