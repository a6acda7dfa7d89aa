import Bytes
package import CommandLine
import JSON
import Linux
import Records
import Times

/// `daybook report`: what events come to, drawn in the terminal.
package enum ReportCommand {
    package static let commands: [Command] = [
        Command(
            words: ["report"], operands: "[WHAT]", operandCount: 1, isLastOptional: true,
            summary: "count events by script, host or time, and show which scripts run longest",
            details: """
                WHAT chooses the rows:
                  scripts (default), hosts, files, applications   by number of events
                  failed, running                                 scripts, by number of such runs
                  slowest, longest                                scripts, by average or longest run
                  minutes, hours, days, weeks, months             events by their start
                  recorded                                        all that reached Daybook, over time
                """,
            flags: Flag.selection + [
                .asOf, .writtenBy,
                .value("limit", "N", "number of rows (default: 20; all for minutes to months)"),
                .value(
                    "time-zone", "ZONE",
                    "time zone of the times you give and see (default: this machine's)"),
                .toggle("empty-buckets", "also list minutes to months without events"),
                .toggle("no-percentiles", "leave MEDIAN and P95 empty, which is faster"),
                .skipDamaged, .json,
                .filter, .text,
            ] + Flag.connection,
            examples: [
                "daybook report failed --since 7d",
                "daybook report slowest --since 2026-03-01 --before 2026-04-01",
                "daybook report hours --query script:Import --since today --time-zone Europe/Vienna",
                "daybook report weeks --query outcome:failed --empty-buckets",
            ], run: run)
    ]

    /// A kind of report: the attribute or interval that it groups by, and the order of its rows.
    private struct Kind {
        let name: String
        var by: String?
        var every: String?
        var order = "count"
        /// The member that a bar stands for.
        var bar: StaticString = "count"
    }

    private static let kinds = [
        Kind(name: "scripts", by: "script_name"), Kind(name: "hosts", by: "host_name"),
        Kind(name: "files", by: "file_name"), Kind(name: "applications", by: "application"),
        Kind(name: "slowest", by: "script_name", order: "average", bar: "average"),
        Kind(name: "longest", by: "script_name", order: "longest", bar: "longest_seconds"),
        Kind(name: "running", by: "script_name", order: "running", bar: "running"),
        Kind(name: "failed", by: "script_name", order: "failed", bar: "failed"),
        Kind(name: "minutes", every: "minute"), Kind(name: "hours", every: "hour"),
        Kind(name: "days", every: "day"), Kind(name: "weeks", every: "week"),
        Kind(name: "months", every: "month"),
    ]
    /// Characters of the longest bar.
    private static let barWidth = 40

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let name = arguments.positional.first ?? "scripts"
        if name == "recorded" { return try volume(arguments) }
        guard let kind = kinds.first(where: { $0.name == name }) else {
            let names = kinds.map(\.name).joined(separator: ", ")
            throw UsageError("WHAT must be one of \(names) or recorded, not \"\(name)\"")
        }
        guard kind.every != nil || !arguments.isSet("empty-buckets") else {
            throw UsageError("--empty-buckets needs minutes, hours, days, weeks or months")
        }
        let client = try HTTPClient(arguments)
        let answer: JSONAnswer = try client.report(try request(kind, arguments))
        let data = try DirectoryCall.data(answer)
        if arguments.value("written-by") != nil {
            Warnings.print(
                "hint: this leaves out events that somebody else changed later. For all that the "
                    + "token wrote, use `daybook search --written-by ID`")
        }
        guard !arguments.isSet("json") else {
            try printJSON(answer, arguments)
            HistoryHints(arguments).print(isResultEmpty: false)
            return exitCode(of: answer, data)
        }
        try printRows(kind, answer, data, arguments)
        HistoryHints(arguments).print(isResultEmpty: answer.text("count", data) == "0")
        if answer.text("count", data) == "0" { arguments.warnOfUnknownApplications() }
        MissingWarning(answer, data).print()
        return exitCode(of: answer, data)
    }

    /// An incomplete report fails, and says why.
    private static func exitCode(of answer: JSONAnswer, _ data: Int) -> ExitCode {
        if answer.member("searched", data) != nil {
            Warnings.print(
                "the report is incomplete: it timed out after a minute. Narrow it, for example "
                    + "with --filter recorded_since:TIME")
        } else if answer.member("too_many_values", data) != nil {
            Warnings.print(
                "this list may lack frequent values: there are too many distinct ones to count. "
                    + "Narrow it with --query or --since")
        } else {
            return .done
        }
        return .refused
    }

    /// Prints the response without the buckets that --limit leaves out; the gateway sends them all.
    private static func printJSON(_ answer: JSONAnswer, _ arguments: Arguments) throws(UsageError) {
        var bytes: [UInt8] = answer.bytes
        let all: [Int] =
            answer.member("data", answer.document.root).map { answer.elements("buckets", $0) } ?? []
        if let first = all.first, let kept = try last(of: all, arguments).first {
            bytes.removeSubrange(
                answer.document[first].range.lowerBound..<answer.document[kept].range.lowerBound)
        }
        StandardStream.output.write(bytes + [0x0A])
    }

    /// The buckets within --limit. Says so if they are not all.
    private static func last(of all: [Int], _ arguments: Arguments) throws(UsageError) -> [Int] {
        guard let limit = try arguments.number("limit", in: 1...1_000), limit < all.count else {
            return all
        }
        StandardStream.error.write("these are the last \(limit) of \(all.count) rows\n")
        return all.suffix(Int(limit))
    }

    /// Prints the table, and says if it leaves rows out.
    private static func printRows(
        _ kind: Kind, _ answer: JSONAnswer, _ data: Int, _ arguments: Arguments
    ) throws(UsageError) {
        guard kind.by != nil else {
            let rows: [Int] = try last(of: answer.elements("buckets", data), arguments)
            return StandardStream.output.write(times(rows, answer))
        }
        let limit: Int? = try arguments.number("limit", in: 1...1_000).map { Int($0) }
        let rows: [Int] = answer.onlyElements(of: "values", data)
        StandardStream.output.write(
            values(
                rows, kind, answer, data,
                zone: arguments.value("time-zone").flatMap(EventTimes.zone(named:))))
        let listed: Double = rows.reduce(0) { $0 + answer.amount("count", $1) }
        let others: Double = answer.amount("count", data) - listed
        guard rows.count >= limit ?? 20, others > 0, others < 1e17 else { return }
        StandardStream.error.write(
            "not listed: other values with \(Counted.text(Int(others), "event")); "
                + "--limit takes up to 1000\n")
    }

    private static func request(
        _ kind: Kind, _ arguments: Arguments
    ) throws -> HTTPRequest {
        let limit = try arguments.number("limit", in: 1...1_000) ?? 20
        let query: String = try arguments.query() ?? ""
        var body: JSONObject = [
            "by": kind.by, "every": kind.every, "sort.by": kind.order, "page.size": limit,
            "search.term": arguments.value("search"), "q": query.isEmpty ? nil : query,
        ]
        if kind.every != nil || arguments.value("time-zone") != nil {
            body += ["time_zone": try arguments.zoneName(), "filters_in_time_zone": true]
        }
        if arguments.isSet("skip-damaged") { body.add("skip_damaged", true) }
        if arguments.isSet("empty-buckets") { body.add("empty_buckets", true) }
        if arguments.isSet("no-percentiles") { body.add("percentiles", false) }
        let asOf = try arguments.asOf()
        let writtenBy = try arguments.writtenBy()
        body += ["as_of": asOf, "written_by": writtenBy, "filters": try arguments.filters()]
        return HTTPRequest(
            method: "POST", target: "/api/v1/audit_events_fmp/counts",
            contentType: "application/json", body: body.jsonBytes)
    }

    private static func values(
        _ rows: [Int], _ kind: Kind, _ answer: JSONAnswer, _ data: Int, zone: ZoneRules?
    ) -> String {
        let number = answer.amount
        func average(_ row: Int) -> Double {
            number("seconds", row) / max(number("count", row) - number("running", row), 1)
        }
        // Programs read the title VALUE from a pipe.
        let title: String =
            StandardStream.output.isTerminal
            ? (kind.by ?? "").prefix { $0 != "_" }.uppercased() : "VALUE"
        let lengths = rows.map { kind.order == "average" ? average($0) : number(kind.bar, $0) }
        var table = Table([
            ("EVENTS", .right), ("RUNNING", .right), ("AVERAGE", .right), ("LONGEST", .right),
            (title, .left), ("", .left), ("FAILED", .right), ("MEDIAN", .right), ("P95", .right),
            ("FIRST START", .left), ("LAST START", .left),
        ])
        for (row, length) in zip(rows, lengths) {
            let value = answer.text("value", row)
            let hasFinished = number("count", row) > number("running", row)
            table.append([
                answer.text("count", row), answer.text("running", row),
                hasFinished ? DurationText.text(measured: average(row)) ?? "-" : "-",
                hasFinished ? answer.duration("longest_seconds", row) ?? "-" : "-",
                value.isEmpty ? "-" : value,
                bar(length, of: lengths.max() ?? 0), answer.text("failed", row),
                answer.duration("median_seconds", row) ?? "-",
                answer.duration("p95_seconds", row) ?? "-",
                EventTimes.text("first_start_time", row, answer, in: zone),
                EventTimes.text("last_start_time", row, answer, in: zone),
            ])
        }
        let total = answer.text("count", data)
        return table.text()
            + Counted.text(total, "event") + "\n"
    }

    private static func times(_ rows: [Int], _ answer: JSONAnswer) -> String {
        let counts = rows.map { answer.amount("count", $0) }
        let highest: Double = counts.max() ?? 0
        var table = Table([
            ("TIME", .left), ("EVENTS", .right), ("", .left), ("FAILED", .right),
            ("RUNNING", .right), ("MEDIAN", .right), ("P95", .right),
        ])
        for (row, count) in zip(rows, counts) {
            table.append([
                answer.text("time", row), answer.text("count", row),
                bar(count, of: highest), answer.text("failed", row), answer.text("running", row),
                answer.duration("median_seconds", row) ?? "-",
                answer.duration("p95_seconds", row) ?? "-",
            ])
        }
        return table.text()
    }

    /// Runs `report recorded`: the volume recorded over time by all writers.
    private static func volume(_ arguments: Arguments) throws -> ExitCode {
        for flag in ["query", "written-by"] where arguments.value(flag) != nil {
            throw UsageError("`report recorded` does not support --\(flag)")
        }
        guard arguments.value("as-of") == nil else {
            throw UsageError("`report recorded` takes no --as-of: use --filter recorded_until:TIME")
        }
        try arguments.refuseStartTimes(
            in: "`report recorded`", use: "--filter recorded_since:TIME or recorded_until:TIME")
        var query = ["buckets=\(try arguments.number("limit", in: 1...1_000) ?? 20)"]
        for filter in try arguments.filters() {
            let filter = try FilterArgument(filter)
            guard filter.name.hasPrefix("recorded_") else {
                throw UsageError(
                    "`report recorded` supports only the filters recorded_since and recorded_until")
            }
            query.append("\(filter.name)=\(PercentEncoding.encode(filter.value))")
        }
        let target = "/v1/volume?" + query.joined(separator: "&")
        return try HTTPClient.show(HTTPRequest(target: target), arguments) {
            body throws(CommandFailure) in
            let answer = try JSONAnswer(body)
            MissingWarning(answer, answer.document.root).print()
            let rows = answer.elements("buckets", answer.document.root)
            let ends = rows.map { answer.amount("sequence", $0) }
            let last = answer.amount("until", answer.document.root)
            let counts = zip(ends.dropFirst() + [last], ends).map { $0 - $1 }
            var table = Table([("RECORDED FROM", .left), ("ENTRIES", .right), ("", .left)])
            for (row, count) in zip(rows, counts) {
                table.append([
                    String(answer.text("time", row).prefix(19)), "\(Int(count))",
                    bar(count, of: counts.max() ?? 0),
                ])
            }
            return table.text()
        }
    }

    private static func bar(_ length: Double, of longest: Double) -> String {
        guard length > 0, longest > 0 else { return "" }
        return String(repeating: "#", count: max(Int(length / longest * Double(barWidth)), 1))
    }
}

extension JSONAnswer {
    /// A count or duration, clamped so that it fits an `Int`; 0 if it is no number.
    fileprivate func amount(_ name: StaticString, _ object: Int) -> Double {
        guard let value = Double(text(name, object)), !value.isNaN else { return 0 }
        return min(max(value, -1e17), 1e17)
    }

    /// The elements of the array that is the only member of a member.
    fileprivate func onlyElements(of name: StaticString, _ object: Int) -> [Int] {
        guard let parent = member(name, object), let first = document.firstChild(of: parent) else {
            return []
        }
        return elements(of: document.value(of: first))
    }
}
