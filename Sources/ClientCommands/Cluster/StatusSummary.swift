import Bytes
import Diagnosis
import JSON

/// The parts of `daybook status` that only a terminal gets.
enum StatusSummary {
    /// The first lines. `obstacle`: why no events are accepted, if so.
    static func sentence(obstacle: String?, _ examination: ClusterExamination) -> String {
        let count: Int = examination.findings.count
        let text: String =
            if let obstacle {
                "Daybook is not accepting events: \(obstacle)."
            } else if count > 0 {
                "Daybook itself is accepting events, but has \(Counted.text(count, "problem"))."
            } else if !examination.warnings.isEmpty {
                "Daybook itself is accepting events, with "
                    + "\(Counted.text(examination.warnings.count, "warning"))."
            } else {
                "Daybook itself is working and accepting events."
            }
        let pointer: String =
            obstacle == nil
            ? "To see whether your scripts are working, run `daybook scripts`.\n" : ""
        return Printable.text(text) + "\n" + pointer
    }

    /// One line on the alerts and mail that wait; none if there are none.
    static func unsentMessages(_ status: JSONAnswer) -> String {
        guard let mail = status.member("mail", status.document.root),
            let count = UInt64(status.text("owed", mail)), count > 0
        else { return "" }
        let since: String = MonitorText.local(status.text("oldest_owed_at", mail))
        return Printable.text(
            "not sent yet: \(Counted.text(count, "email or chat message")), waiting since \(since)")
            + "\n"
    }

    /// The version, how long events are kept, and a single server's disk or a cluster's links.
    static func facts(_ status: JSONAnswer, _ view: ClusterView) -> String {
        let root: Int = status.document.root
        var lines: [String] = ["version: \(status.text("version", root))"]
        if let retention = status.member("retention", root) {
            let isScheduled: Bool = UInt64(status.text("every_seconds", retention)) != nil
            lines.append(
                "old events: "
                    + (isScheduled ? "see `daybook retention show`" : "not deleted automatically"))
        }
        let nodes: [Int] = status.elements("nodes", root)
        if nodes.count != 1 {
            lines += LinkText.lines(view)
        } else if status.text("disk_total_bytes", nodes[0]) != "0",
            let bytes = Int(status.text("disk_free_bytes", nodes[0]))
        {
            let days: UInt64? = UInt64(status.text("days_left", nodes[0]))
            lines.append(
                "free disk space: \(ByteText.text(bytes))"
                    + (days.map { ", enough for about \(Counted.text($0, "day"))" } ?? ""))
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }
}
