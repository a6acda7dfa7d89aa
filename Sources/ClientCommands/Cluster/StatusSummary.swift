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
            ("FREE", .right), ("ENOUGH FOR", .left),
        ])
        var notes = ""
        for node in view.nodes {
            let (summary, disk) = (NodeSummary(node, in: view), node.storage)
            table.append([
                "\(node.id)", node.address, summary.state, summary.position,
                disk.totalBytes > 0 ? ByteText.text(Int(clamping: disk.freeBytes)) : "-",
                period(disk) ?? "-",
            ])
            if let note = summary.note { notes += "Node \(node.id): \(note)\n" }
        }
        return table.text() + notes
    }

    /// How long the disk's free space lasts.
    private static func period(_ disk: StorageView) -> String? {
        disk.daysLeft.map {
            $0 < StatusCommand.forecastDays ? "about \(Counted.text($0, "day"))" : "decades"
        }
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
        let recipients: String =
            switch alerting.notify {
            case nil: "nobody until you run `daybook upgrade finish`"
            case []?: "nobody yet; choose somebody with `daybook settings notify=TARGET`"
            case let recipients?: recipients.joined(separator: ", ")
            }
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
        if view.nodes.count == 1, let disk = view.nodes.first?.storage, disk.totalBytes > 0 {
            let bytes = Int(clamping: disk.freeBytes)
            lines.append(
                "free disk space: \(ByteText.text(bytes))"
                    + (period(disk).map { ", enough for \($0)" } ?? ""))
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }
}
