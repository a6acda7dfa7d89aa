import Bytes
import CommandLine
import Diagnosis
import Records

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
        let told: String =
            switch alerting.notify {
            case nil: "nobody before `daybook upgrade finish`"
            case []?: "nobody (`daybook settings notify=TARGET`)"
            case let recipients?: recipients.joined(separator: ", ")
            }
        let outage =
            alerting.heartbeat.map { "only the missing heartbeat at \($0) shows it" }
            ?? "only a \(view.installation.setting("heartbeat")) shows it, and this server has none"
        return ["told of Daybook's problems: \(told)", "if all of Daybook stops: \(outage)"]
            .map { Printable.text($0) + "\n" }.joined()
    }

    /// The version, how long events are kept, and a single server's disk or a cluster's links.
    static func facts(_ view: ClusterView) -> String {
        var lines = ["version: \(view.version)"]
        if let retention = view.retention {
            let isScheduled = retention.schedule.rule.everySeconds != nil
            lines.append(
                "old events: "
                    + (isScheduled ? "see `daybook retention show`" : "not deleted automatically"))
        }
        if view.nodes.count != 1 {
            lines += LinkText.lines(view)
        } else if let disk = view.nodes.first?.storage, disk.totalBytes > 0 {
            let bytes = Int(clamping: disk.freeBytes)
            let period = disk.daysLeft.map {
                $0 < StatusCommand.forecastDays ? "about \(Counted.text($0, "day"))" : "decades"
            }
            lines.append(
                "free disk space: \(ByteText.text(bytes))"
                    + (period.map { ", enough for \($0)" } ?? ""))
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }
}
