import Bytes
import CommandLine
import JSON
import Linux
import Records
import Times

/// A monitor of a response, for people.
package struct MonitorText {

    private let response: JSONAnswer
    private let node: Int

    /// Without `node`, the response is the monitor.
    init(_ response: JSONAnswer, node: Int? = nil) {
        self.response = response
        self.node = node ?? response.document.root
    }

    /// The table of `GET /v1/monitors`.
    static func list(_ response: JSONAnswer) -> String {
        let root: Int = response.document.root
        let monitors: [MonitorText] = response.elements("monitors", root).map {
            MonitorText(response, node: $0)
        }
        guard !monitors.isEmpty else {
            return "no monitors; try `daybook monitor preview --all-scripts`\n"
        }
        var table = Table([
            ("NAME", .left), ("OPEN", .right), ("SCHEDULE", .left), ("NEXT DUE", .left),
            ("TARGETS", .left), ("RUNS", .left),
        ])
        var notes: [String] = []
        for monitor in monitors {
            table.append([
                monitor.name, response.text("open_incidents", monitor.node),
                monitor.schedule ?? "-", monitor.dueTimes.first ?? "-", monitor.targets ?? "-",
                monitor.runs,
            ])
            for case let note? in [
                monitor.coverage, monitor.waiting, monitor.muting,
                monitor.text("error"),
            ] {
                notes.append("\(monitor.name): \(note)")
            }
            notes += monitor.quietTimes.map { "\(monitor.name): \($0)" }
        }
        if !response.isTrue("evaluated", root) {
            notes.append(
                "No gateway evaluates monitors at the moment, so no incident opens or closes. "
                    + "If this lasts, run `daybook doctor`.")
        }
        return table.text() + notes.map { Printable.text($0) + "\n" }.joined()
    }

    var name: String { response.text("name", node) }

    var muting: String? { text("muted_until").map { "muted until \(EventTimes.local($0))" } }

    /// One line for each.
    var quietTimes: [String] {
        response.elements("quiet_times", node).map { MonitorText(response, node: $0).quietTime }
    }

    /// Where `node` is a quiet time.
    private var quietTime: String {
        func time(_ name: StaticString) -> String? {
            text(name).map { EventTimes.local($0, in: text("time_zone")) }
        }
        let names = [
            text("script_name").map { "script \($0)" }, text("host_name").map { "host \($0)" },
        ]
        .compactMap { $0 }
        var parts = [names.isEmpty ? "everything" : names.joined(separator: " on ")]
        if let cron = text("cron"), let length = duration("duration_seconds") {
            let end = time("until").map { " until \($0)" } ?? ""
            parts.append("for \(length) at \(cron) (\(response.text("time_zone", node)))\(end)")
        }
        let start = time("begins_at").map { "muted from \($0)" } ?? "muted now"
        parts.append(time("ends_at").map { "\(start) until \($0)" } ?? "not due again")
        return "maintenance window \(response.text("id", node)): \(parts.joined(separator: ", "))"
    }

    /// Also of a preview.
    var watches: String? {
        response.member("watches", node).flatMap { response.optionalText("summary", $0) }
    }

    /// The jobs whose missed runs it reports; nil if that is not known.
    var scheduledCount: Int? {
        response.member("watches", node).flatMap { Int(response.text("scheduled", $0)) }
    }

    /// A stated schedule counts as one even if no run has ever matched the query.
    private var coverage: String? {
        guard StandardStream.output.isTerminal, let counts = response.member("watches", node),
            let scheduled = scheduledCount, scheduled > 0
        else { return watches.map { "watches \($0)" } }
        let others = Int(response.text("unscheduled", counts)) ?? 0
        let text: String =
            "alerts when an expected run is missing (\(Counted.text(scheduled, "schedule")))"
        guard others > 0 else { return text }
        let unlearned: String = Counted.text(others, "other job runs", "other jobs run")
        return "\(text); it has not learned yet when \(unlearned)"
    }

    private var waiting: String? {
        response.member("watches", node).flatMap { response.optionalText("waits_until", $0) }.map {
            "alerts about missed and hung runs may be delayed until \(EventTimes.local($0)), "
                + "because monitoring has just started or was interrupted"
        }
    }

    /// All settings, one a line.
    var lines: String {
        let reminders: String? = duration("reminder_seconds").map { "every \($0)" }
        let rows: [(label: String, value: String?)] = [
            ("runs", runs), ("hint", text("hint")), ("schedule", schedule),
            ("grace", duration("grace_seconds")),
            ("next due", dueTimes.isEmpty ? nil : dueTimes.joined(separator: ", ")),
            ("reports", reports), ("watches", watches), ("waits", waiting),
            ("failed if", text("failed_query")),
            ("notifies", targets ?? "nobody; `daybook incidents` lists what it finds"),
            ("mail from", text("from")), ("reminders", reminders),
            ("notes", response.isTrue("include_notes", node) ? "in messages" : nil),
            ("messages", muting), ("incidents", "\(response.text("open_incidents", node)) open"),
            ("error", text("error")),
        ]
        var output: String = Printable.text("monitor \(name)") + "\n"
        for case (let label, let value?) in rows
            + quietTimes.map({ (label: "mute", value: Optional($0)) })
        {
            let padding = String(repeating: " ", count: 11 - label.count)
            output += "  \(label)\(padding)\(Printable.text(value))\n"
        }
        return output
    }

    private var runs: String {
        let grouping: String =
            switch response.text("per", node) {
            case "script": "per script"
            case "host": "per script and host"
            default: "as one job"
            }
        let owner: String = text("application").map { " of \($0)" } ?? ""
        return "\(text("query") ?? "all")\(owner), \(grouping)"
    }

    private var schedule: String? {
        if let cron = text("cron") {
            return "\(cron) (\(response.text("time_zone_in_effect", node)))"
        }
        if let interval = duration("interval_seconds") { return "every \(interval)" }
        return response.isTrue("observed_schedule", node) ? "as observed" : nil
    }

    private var dueTimes: [String] {
        response.texts("next_due", node).map {
            EventTimes.local($0, in: text("time_zone_in_effect"))
        }
    }

    private var reports: String {
        var problems: [String] = []
        let failures: String = response.text("failures", node)
        let misses: String = response.text("misses", node)
        if failures != "0" {
            problems.append(failures == "1" ? "a failure" : "\(failures) failures in a row")
        }
        if schedule != nil {
            problems.append(misses == "1" ? "a missed run" : "\(misses) missed runs in a row")
        }
        if let limit = duration("max_duration_seconds") { problems.append("a run over \(limit)") }
        let isStated: Bool = text("cron") != nil || text("interval_seconds") != nil
        if response.isTrue("hung", node) || isStated && text("max_duration_seconds") == nil {
            problems.append("a hung run")
        }
        if response.isTrue("slower", node) { problems.append("a slowdown") }
        return problems.joined(separator: ", ")
    }

    private var targets: String? {
        let targets: [String] = response.texts("targets", node)
        return targets.isEmpty ? nil : targets.joined(separator: ", ")
    }

    /// nil if it is missing or empty.
    private func text(_ name: StaticString) -> String? {
        response.optionalText(name, node).flatMap { $0.isEmpty ? nil : $0 }
    }

    private func duration(_ name: StaticString) -> String? {
        UInt64(response.text(name, node)).map { DurationText.text(seconds: $0) }
    }
}

/// The response to `POST /v1/monitor-previews`, for people.
enum MonitorPreviewText {
    /// `zone` is that of the due times.
    static func lines(_ response: JSONAnswer, zone: String?) -> String {
        let root: Int = response.document.root
        var lines: [String] = []
        let dueTimes: [String] = response.texts("next_due", root).map {
            EventTimes.local($0, in: zone)
        }
        if !dueTimes.isEmpty { lines = ["next due:"] + dueTimes.map { "  \($0)" } }
        let period: String = "in the last \(Counted.text(response.text("days", root), "day"))"
        lines.append(
            "\(period): \(Counted.text(response.text("runs", root), "run")) of "
                + Counted.text(response.text("scripts", root), "script"))
        if let watches = MonitorText(response).watches { lines.append("it would watch \(watches)") }
        if let counts = response.member("incidents", root) {
            let problems: [StaticString] = ["failing", "overdue", "hung", "slower"]
            let parts: [String] = problems.map { "\(response.text($0, counts)) \($0)" }
            lines.append("incidents it would have opened: \(parts.joined(separator: ", "))")
        }
        for example in response.elements("examples", root) {
            let script: String = response.optionalText("script_name", example) ?? ""
            let host: String = response.optionalText("host_name", example).map { " on \($0)" } ?? ""
            lines.append(
                "  \(EventTimes.local(response.text("at", example)))  "
                    + response.text("problem", example) + (script.isEmpty ? "" : "  \(script)")
                    + host)
        }
        if !response.isTrue("complete", root) {
            lines.append("Not all runs were read, so these numbers are incomplete.")
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }
}
