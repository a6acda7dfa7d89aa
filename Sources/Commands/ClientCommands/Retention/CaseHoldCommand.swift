import Bytes
import CommandLine
import JSON
import Linux

/// The forms of `daybook hold` for a case: named holds on an application, a script and a period.
enum CaseHoldCommand {
    static let name: Flag = .value(
        "case", "NAME", "the name of a hold for a case, in place of UNIQUE_ID",
        variable: "DAYBOOK_HOLD_CASE")

    /// With the members of the request. They have variables of their own, so that one that is set for
    /// another command cannot narrow a hold.
    private static let conditions: [(flag: Flag, member: String)] = [
        (
            .value(
                "application", "SLUG", "only events of this application",
                variable: "DAYBOOK_HOLD_APPLICATION"), "application"
        ),
        (
            .value(
                "script", "NAME", "only events with exactly this script_name",
                variable: "DAYBOOK_HOLD_SCRIPT"), "script_name"
        ),
        (
            .value(
                "since", "TIME", "only events that started at or after this time",
                variable: "DAYBOOK_HOLD_SINCE"), "since"
        ),
        (
            .value(
                "before", "TIME", "only events that started before this time",
                variable: "DAYBOOK_HOLD_BEFORE"), "before"
        ),
        (
            .value(
                "recorded-since", "TIME", "only events recorded at or after this time",
                variable: "DAYBOOK_HOLD_RECORDED_SINCE"), "recorded_since"
        ),
        (
            .value(
                "recorded-until", "TIME", "only events recorded before this time",
                variable: "DAYBOOK_HOLD_RECORDED_UNTIL"), "recorded_until"
        ),
    ]

    static var scopeFlags: [Flag] { conditions.map(\.flag) }

    /// The value of `--case`; nil if the command is about a UNIQUE_ID.
    static func caseName(_ arguments: Arguments) throws(UsageError) -> String? {
        guard let name = arguments.value("case") else {
            if let flag = scopeFlags.first(where: { arguments.value($0.name) != nil }) {
                throw UsageError("--\(flag.name) needs --case NAME")
            }
            guard !arguments.positional.isEmpty else {
                throw UsageError("UNIQUE_ID is missing, or --case NAME")
            }
            return nil
        }
        guard arguments.positional.isEmpty else {
            throw UsageError("UNIQUE_ID cannot be combined with --case")
        }
        guard !name.isEmpty else { throw UsageError("--case needs a name") }
        return name
    }

    static func add(_ name: String, reason: String, _ arguments: Arguments) throws -> ExitCode {
        var members: JSONObject = ["name": name, "reason": reason]
        for (flag, member) in conditions {
            let isTime = flag.form == .value("TIME")
            guard let value = try isTime ? arguments.time(flag.name) : arguments.value(flag.name)
            else { continue }
            guard !value.isEmpty else { throw UsageError("--\(flag.name) is empty") }
            guard arguments.overridden[flag.name] == nil else {
                throw UsageError("--\(flag.name) takes one value: add a hold for each")
            }
            members.add(member, value)
        }
        let client = try HTTPClient(arguments)
        let hasStartTimes = arguments.value("since") != nil || arguments.value("before") != nil
        _ = try client.answer(to: IdempotentRequest.post("/v1/case-holds", members))
        StandardStream.output.write(Printable.text("held for case \(name)") + "\n")
        if hasStartTimes { reportStartTimes(name, client) }
        // The hold is in force, whatever becomes of the count.
        do {
            let count = try coveredCount(name, client)
            report(count)
            if count > 1 {
                Warnings.print(
                    "note: this counts each matching revision, also one that was corrected later, so a "
                        + "search may show fewer. `daybook search --revisions any` shows those too")
            }
        } catch {
            let warning: String =
                "warning: its events could not be counted (`daybook hold count` tries again): \(error)"
            StandardStream.error.write(Printable.text(warning) + "\n")
        }
        return .done
    }

    /// Shows the period as the gateway has read it, so that a wrong time zone is seen.
    private static func reportStartTimes(_ name: String, _ client: HTTPClient) {
        guard let (list, rows) = try? holds(client),
            let row = rows.first(where: { list.text("name", $0).utf8.elementsEqual(name.utf8) })
        else { return }
        let bounds = [
            list.optionalText("started_since", row).map { "at or after \($0)" },
            list.optionalText("started_before", row).map { "before \($0)" },
        ].compactMap(\.self)
        guard !bounds.isEmpty else { return }
        let period = bounds.joined(separator: " and ")
        StandardStream.output.write(Printable.text("events that started \(period) (UTC)") + "\n")
    }

    static func count(_ arguments: Arguments) throws -> ExitCode {
        let count: UInt64 = try coveredCount(arguments.positional[0], try HTTPClient(arguments))
        if arguments.isSet("json") {
            StandardStream.output.write(JSONObject(["events": count]).jsonLine)
        } else {
            report(count)
        }
        return .done
    }

    static func list(_ arguments: Arguments) throws -> ExitCode {
        let (response, rows): (JSONAnswer, [Int]) = try holds(try HTTPClient(arguments))
        guard !arguments.isSet("json") else {
            for row in rows { StandardStream.output.write(response.raw(row) + "\n") }
            return .done
        }
        let columns: [(title: String, member: StaticString)] = [
            ("CASE", "name"), ("APPLICATION", "application"), ("SCRIPT", "script_name"),
            ("RECORDED_SINCE", "recorded_since"), ("RECORDED_UNTIL", "recorded_until"),
            ("SINCE", "since"), ("AUTHOR", "author"), ("REASON", "reason"),
            ("STARTED_SINCE", "started_since"), ("STARTED_BEFORE", "started_before"),
        ]
        var table = Table(columns.map { ($0.title, .left) })
        for row in rows { table.append(columns.map { response.text($0.member, row) }) }
        StandardStream.output.write(table.text())
        return .done
    }

    /// On standard error, because programs read each line of `hold list` as a unique_id.
    static func mention(_ client: HTTPClient) {
        guard let count = try? holds(client).rows.count, count > 0 else { return }
        StandardStream.error.write(
            "also \(Counted.text(count, "case hold")): see `daybook hold list --cases`\n")
    }

    static func delete(_ name: String, _ arguments: Arguments) throws -> ExitCode {
        _ = try HTTPClient(arguments).answer(
            to: HTTPRequest(method: "DELETE", target: path(name), headers: [IdempotentRequest.key]))
        StandardStream.output.write(Printable.text("no longer held for case \(name)") + "\n")
        return .done
    }

    private static func holds(_ client: HTTPClient) throws -> (response: JSONAnswer, rows: [Int]) {
        let response = try JSONAnswer(
            try client.answer(to: HTTPRequest(target: "/v1/case-holds")))
        return (response, response.elements("case_holds", response.document.root))
    }

    private static func coveredCount(_ name: String, _ client: HTTPClient) throws -> UInt64 {
        var count: UInt64 = 0
        var from: UInt64 = 0
        var pages = PageWatch()
        while true {
            let page = try JSONAnswer(
                try client.answer(to: HTTPRequest(target: path(name) + "?from=\(from)")))
            count = count.saturatingAdd(UInt64(page.text("events", page.document.root)) ?? 0)
            guard let next = UInt64(page.text("next", page.document.root)) else { return count }
            try pages.advance(to: "\(next)")
            from = next
        }
    }

    private static func report(_ count: UInt64) {
        StandardStream.output.write("it covers \(Counted.text(count, "stored event")) now\n")
        guard count == 0 else { return }
        StandardStream.error.write(
            "warning: no stored event matches. Check the conditions with `daybook hold list "
                + "--cases`: a script's name must match exactly, and imported history needs "
                + "--since and --before, because it was recorded on the day of its import\n")
    }

    private static func path(_ name: String) -> String {
        "/v1/case-holds/" + PercentEncoding.encode(name)
    }
}
