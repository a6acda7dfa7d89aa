import Bytes
import CommandLine
import Diagnosis
import Records

/// The parts of `daybook status` that only a terminal gets.
enum StatusSummary {
    /// The first lines, in the words of the Cluster tab.
    static func headline(_ examination: ClusterExamination) -> String {
        let summary = ClusterSummary(examination)
        let pointer = "To see whether your scripts are working, run `daybook scripts`."
        let lines = [
            summary.headline + ".", summary.outlook, examination.takesEvents ? pointer : "",
        ]
        return lines.filter { !$0.isEmpty }.map { Printable.text($0) + "\n" }.joined()
    }

    /// A row for each node of a cluster, and the notes on them.
    static func nodes(_ view: ClusterView) -> String {
        guard view.nodes.count > 1 else { return "" }
        var table = Table([
            ("NODE", .right), ("ADDRESS", .left), ("STATE", .left), ("POSITION", .left),
            ("FREE", .left),
        ])
        var notes = ""
        for node in view.nodes {
            let summary = NodeSummary(node, in: view)
            table.append([
                "\(node.id)", node.address, summary.state, summary.position,
                summary.space ?? "-",
            ])
            if let note = summary.note { notes += "\(view.title(of: node.id)): \(note)\n" }
        }
        return table.text() + notes
    }

    /// One line on the alerts and mail that wait; none if there are none.
    static func unsentMessages(_ view: ClusterView) -> String {
        guard let mail = view.mail, mail.owed > 0, let oldest = mail.oldestOwedAt else { return "" }
        let since = EventTimes.local(RFC3339.text(oldest))
        return Printable.text(
            "not sent yet: \(Counted.text(mail.owed, "email or chat message")), waiting since \(since)"
        )
            + "\n"
    }

    /// Two lines on who hears of Daybook's own problems; none for a reader who may not know.
    static func alerting(_ view: ClusterView) -> String {
        guard let alerting = view.alerting else { return "" }
        let targets: [String] = alerting.notify ?? []
        let recipients: String =
            targets.isEmpty
            ? "nobody yet; choose somebody with `daybook settings notify=TARGET`"
            : targets.joined(separator: ", ")
        let outage =
            alerting.heartbeat.map { "the heartbeat to \($0) stops" }
            ?? "nobody is alerted, because this server has no \(view.installation.setting("heartbeat"))"
        return [
            "alerts about Daybook itself go to \(recipients)", "if all of Daybook stops, \(outage)",
        ]
        .map { Printable.text($0) + "\n" }.joined()
    }

    /// The version, how long events are kept, and a single server's disk.
    static func facts(_ view: ClusterView) -> String {
        var lines = ["version: \(view.version)"]
        if let retention = view.retention {
            let isScheduled = retention.schedule.rule.everySeconds != nil
            lines.append(
                "old events: "
                    + (isScheduled ? "see `daybook retention show`" : "not deleted automatically"))
        }
        if view.nodes.count == 1, let space = NodeSummary(view.nodes[0], in: view).space {
            lines.append("free disk space: \(space)")
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }
}
