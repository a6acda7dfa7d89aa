import Bytes
import CommandLine
import JSON
import Linux
import Monitoring
import Records
import Times

/// The responses about scripts, for people.
struct ScriptTables {
    private let response: JSONAnswer
    private let root: Int
    /// The time zone of the response's days; nil if this machine does not know it.
    private let zone: ZoneRules?

    init(_ response: JSONAnswer) {
        self.response = response
        root = response.document.root
        zone = EventTimes.zone(named: response.text("time_zone", response.document.root))
    }

    /// The problems, then all scripts.
    var overview: String {
        let rows: [Int] = response.elements("scripts", root)
        guard !rows.isEmpty else { return counts }
        let hasApplications: Bool = Set(rows.map { response.text("application", $0) }).count > 1
        var table = Table([
            ("SCRIPT", .left), ("FILE", .left), ("PROBLEMS", .left), ("LAST START", .left),
            ("OUTCOME", .left), ("RUNS", .right), ("FAILED", .right), ("MEDIAN", .right),
            ("SCHEDULE", .left),
        ])
        var problems: String = ""
        for row in rows {
            let application: String = response.text("application", row)
            let file: String =
                response.text("file_name", row)
                + (hasApplications && !application.isEmpty ? " (\(application))" : "")
            let names: [String] = response.texts("problems", row)
            let last: Int = response.member("last_run", row) ?? row
            table.append([
                response.text("script_name", row), file,
                names.isEmpty ? "-" : names.joined(separator: ","), time("start_time", last),
                response.text("outcome", last), response.text("runs", row),
                response.text("failures", row), duration("median_seconds", row), schedule(of: row),
            ])
            guard !names.isEmpty else { continue }
            problems += Printable.text("\(response.text("script_name", row)) in \(file)") + "\n"
            problems += sentences(of: row)
        }
        return (problems.isEmpty ? "" : problems + "\n") + table.text() + counts
    }

    private var counts: String {
        let counts: Int = response.member("counts", root) ?? root
        let problems: [StaticString] = ["failing", "overdue", "hung", "slower"]
        let parts: [String] = problems.map { "\(response.text($0, counts)) \($0)" }
        let scripts: String = Counted.text(response.text("scripts", counts), "script")
        let others: String? = Int(response.text("other_incidents", root)).map {
            "\(Counted.text($0, "open incident")) without a run to show: see `daybook incidents`."
        }
        return
            (["\(scripts): \(parts.joined(separator: ", ")). \(period)"]
            + [others].compactMap { $0 })
            .map { Printable.text($0) + "\n" }.joined()
    }

    private var period: String {
        guard let first = response.elements("days", root).first else { return "" }
        return "Runs are counted from \(response.text("date", first)), "
            + "\(response.text("time_zone", root)). For earlier runs, use --days or `daybook search`."
    }

    /// One script.
    var page: String {
        let script: Int = response.member("script", root) ?? root
        let application: String = response.text("application", script)
        let lines: [String] = [
            "\(response.text("script_name", script)) in \(response.text("file_name", script))"
                + (application.isEmpty ? "" : " (\(application))"),
            "\(Counted.text(response.text("runs", script), "run")), "
                + "\(response.text("failures", script)) failed. \(period)",
        ]
        let problems: String = sentences(of: script) + lineList("dismissed", script, ", dismissed")
        let head: String =
            lines.map { Printable.text($0) + "\n" }.joined()
            + (problems.isEmpty ? "No problems found.\n" : problems)
            + (response.member("schedule", script) == nil
                ? "Its runs show no schedule yet, so only a monitor that states one notices a missed run.\n"
                : "")
        return [head, hosts, failures, days, recentRuns].filter { !$0.isEmpty }
            .joined(separator: "\n")
    }

    private var hosts: String {
        var table = Table([
            ("HOST", .left), ("RUNS", .right), ("FAILED", .right), ("MEDIAN", .right),
            ("LAST START", .left), ("NEXT DUE", .left), ("SCHEDULE", .left),
        ])
        for host in response.elements("hosts", root) {
            table.append([
                response.text("host_name", host), response.text("runs", host),
                response.text("failures", host), duration("median_seconds", host),
                time("start_time", response.member("last_run", host) ?? host),
                time("next_due", response.member("schedule", host) ?? host), schedule(of: host),
            ])
        }
        return table.text()
    }

    private var failures: String {
        let groups: [Int] = response.elements("failures", root)
        guard !groups.isEmpty else { return "" }
        var table = Table([("FAILURES", .right), ("LAST", .left), ("LAST MESSAGE", .left)])
        for group in groups {
            let similar: String = response.isTrue("varies", group) ? " (and similar)" : ""
            table.append([
                response.text("count", group), time("last", group),
                Self.oneLine(response.text("message", group)) + similar,
            ])
        }
        let read: String = response.text("failures_read", root)
        let total: String = response.text("failures_total", root)
        let note: String = Printable.text("These are the newest \(read) of \(total) failures.")
        return table.text() + (read == total ? "" : note + "\n")
    }

    private var days: String {
        var table = Table([
            ("DAY", .left), ("RUNS", .right), ("FAILED", .right), ("MEDIAN", .right),
            ("P95", .right),
        ])
        for day in response.elements("days", root) {
            table.append([
                response.text("date", day), response.text("runs", day),
                response.text("failures", day), duration("median_seconds", day),
                duration("p95_seconds", day),
            ])
        }
        return table.text()
    }

    private var recentRuns: String {
        var table = Table([
            ("RECENT START", .left), ("DURATION", .right), ("OUTCOME", .left), ("HOST", .left),
            ("UNIQUE_ID", .left),
        ])
        for run in response.elements("recent_runs", root) {
            table.append([
                time("start_time", run), duration("duration_seconds", run),
                response.text("outcome", run), response.text("host_name", run),
                response.text("unique_id", run),
            ])
        }
        return table.text()
    }

    // MARK: Cells

    private func sentences(of script: Int) -> String {
        let more: String =
            response.member("more_details", script) == nil
            ? "" : Printable.text("  and \(response.text("more_details", script)) more") + "\n"
        return lineList("details", script, "") + more
    }

    private func lineList(_ name: StaticString, _ script: Int, _ remark: String) -> String {
        response.elements(name, script).map { detail in
            let label: String = response.text("problem", detail) + remark
            return Printable.text("  \(label): \(Self.oneLine(response.text("message", detail)))")
                + "\n"
        }.joined()
    }

    private static func oneLine(_ message: String) -> String {
        message.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    /// With its zone, if that is not the one of the other times.
    private func schedule(of object: Int) -> String {
        guard let schedule = response.member("schedule", object) else { return "-" }
        let zone: String = response.text("time_zone", schedule)
        let count: Int = Int(response.text("schedule_count", object)) ?? 1
        let others: String =
            count > 1 ? " on \(response.text("host_name", schedule)), and \(count - 1) more" : ""
        return (response.isTrue("retired", schedule) ? "not watched; was " : "")
            + response.text("summary", schedule)
            + (zone == response.text("time_zone", root) ? "" : " (\(zone))") + others
    }

    private func time(_ name: StaticString, _ object: Int) -> String {
        EventTimes.text(name, object, response, in: zone)
    }

    private func duration(_ name: StaticString, _ object: Int) -> String {
        response.duration(name, object) ?? "-"
    }
}
