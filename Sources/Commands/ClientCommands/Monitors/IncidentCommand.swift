import Bytes
package import CommandLine
import JSON
import Linux

/// `daybook incidents`: what monitors have found.
package enum IncidentCommand {
    package static let commands: [Command] = [
        Command(
            words: ["incidents"],
            summary: "list the problems that monitors have found and that are still open",
            flags: Flag.connection + [
                .toggle("all", "also list closed incidents"),
                .value("monitor", "NAME", "only those of this monitor"),
                .toggle("json", "print one JSON object per incident"),
            ],
            examples: ["daybook incidents", "daybook incidents --all --monitor nightly --json"],
            run: list)
    ]

    private static func list(_ arguments: Arguments) throws -> ExitCode {
        var conditions: String = ""
        if arguments.isSet("all") { conditions += "&state=all" }
        if let name = arguments.value("monitor") {
            guard !name.isEmpty else { throw UsageError("--monitor is blank") }
            conditions += "&monitor=\(PercentEncoding.encode(name))"
        }
        let client = try HTTPClient(arguments)
        var rows: [[String]] = []
        var hasGaps = false
        try pages(conditions, client) { page, incidents in
            if page.isTrue("damaged", page.document.root) { hasGaps = true }
            if arguments.isSet("json") {
                StandardStream.output.write(incidents.map { page.raw($0) + "\n" }.joined())
            } else {
                rows += incidents.map { cells(of: $0, page) }
            }
        }
        if hasGaps {
            Warnings.print("warning: the runs of some incidents are damaged: run `daybook doctor`")
        }
        guard !arguments.isSet("json") else { return .done }
        let none: String = arguments.isSet("all") ? "no incidents\n" : "no open incidents\n"
        StandardStream.output.write((rows.isEmpty ? none : table(rows)) + (try caveat(client)))
        return .done
    }

    /// Visits all incidents, newest first. `conditions` are added to the query string.
    static func pages(_ conditions: String, _ client: HTTPClient, _ visit: Listing.Visitor) throws {
        var next: String?
        var watch = PageWatch()
        repeat {
            let request = HTTPRequest(
                target: "/v1/incidents?limit=1000" + conditions
                    + (next.map { "&before=\($0)" } ?? ""))
            let page = try JSONAnswer(try client.answer(to: request))
            try visit(page, page.elements("incidents", page.document.root))
            next = UInt64(page.text("next", page.document.root)).map { "\($0)" }
            try watch.advance(to: next)
        } while next != nil
    }

    /// An empty list is good news only if something looks for problems.
    private static func caveat(_ client: HTTPClient) throws -> String {
        let list = try JSONAnswer(
            try client.answer(to: HTTPRequest(target: "/v1/monitors")))
        guard !list.elements("monitors", list.document.root).isEmpty else {
            return "There are no monitors. `daybook scripts` shows problems without any.\n"
        }
        return list.isTrue("evaluated", list.document.root)
            ? "" : "No gateway evaluates monitors at the moment, so this may be out of date.\n"
    }

    private static func table(_ rows: [[String]]) -> String {
        var table = Table([
            ("ID", .right), ("MONITOR", .left), ("PROBLEM", .left), ("SCRIPT", .left),
            ("HOST", .left), ("OPENED", .left), ("STATE", .left), ("DETAIL", .left),
        ])
        for row in rows { table.append(row) }
        return table.text()
    }

    private static func cells(of incident: Int, _ page: JSONAnswer) -> [String] {
        let run: Int? = page.member("run", incident)
        let state: String? = page.optionalText("closed_at", incident).map {
            "\(page.text("ending", incident)) \(EventTimes.local($0))"
        }
        return [
            page.text("id", incident), page.text("monitor", incident),
            page.text("problem", incident), run.map { page.text("script_name", $0) } ?? "-",
            run.map { page.text("host_name", $0) } ?? "-",
            EventTimes.local(page.text("opened_at", incident)), state ?? "open",
            detail(of: incident, page),
        ]
    }

    private static func detail(of incident: Int, _ page: JSONAnswer) -> String {
        var parts: [String] = []
        if let due = page.optionalText("due_at", incident) {
            parts.append("due \(EventTimes.local(due))")
        }
        if parts.isEmpty, page.text("problem", incident) == "overdue" { return "no longer watched" }
        if let count = UInt64(page.text("count", incident)), count > 1 {
            parts.append("\(count) in a row")
        }
        let durations: [(label: String, member: StaticString)] = [
            ("now", "recent_seconds"), ("over", "limit_seconds"), ("usually", "usual_seconds"),
        ]
        for (label, member) in durations {
            if let text = page.duration(member, incident) { parts.append("\(label) \(text)") }
        }
        return parts.joined(separator: ", ")
    }
}
