import Bytes
package import CommandLine
import Diagnosis
import JSON
import Linux
import Queries
import Records
import Times

/// `daybook sink …`: receivers that gateways hand events to.
package enum SinkCommand {
    package static let commands: [Command] = [
        Command(
            words: ["sink", "create"], operands: "NAME [ADDRESS]", operandCount: 2,
            isLastOptional: true,
            summary: "create a sink, which delivers events to another system",
            details: """
                KIND is webhook, splunk, otlp, syslog, slack, teams, json, ntfy or pagerduty. For
                the last five, run `daybook target create NAME` and omit ADDRESS. For the others,
                each gateway reads the secret from the file NAME in its --sink-secrets directory.
                Requires an administrator token.
                """,
            flags: Flag.connection + [
                .value("kind", "KIND", "kind of receiver", isRequired: true)
            ] + selectionFlags + [
                .toggle("batch", "webhook and json: send several events per request"),
                .toggle("without-notes", "leave out the notes"),
                .toggle("newline-framing", "syslog: one message per line, without a length"),
                .toggle("administration", "also deliver administrative events"),
                .toggle(
                    "removals", "webhook and json: also say which events to delete from a copy"),
                .json,
            ],
            examples: [
                "echo https://example.com/hook | daybook target create errors --kind json",
                "daybook sink create errors --kind json --search error --from 0",
                "daybook sink create siem https://splunk.example.com:8088 --kind splunk",
            ], run: create),
        Command(
            words: ["sink", "list"],
            summary: "list sinks with their lag, skipped events, last success and last error",
            details: """
                BEHIND is 0 if nothing is unread. Otherwise it is an upper bound such as <=1200, because
                it includes events that the sink does not select.
                """,
            flags: Flag.connection + [.json],
            examples: ["daybook sink list", "daybook sink list --json"], run: list),
        Command(
            words: ["sink", "test"], operands: "NAME", operandCount: 1,
            summary: "send a test event to a sink's receiver", flags: Flag.connection + [.json],
            examples: ["daybook sink test siem", "daybook sink test siem --json"],
            run: test),
        Command(
            words: ["sink", "pause"], operands: "NAME", operandCount: 1,
            summary: "pause delivery to a sink",
            flags: Flag.connection + [.json],
            examples: ["daybook sink pause siem", "daybook sink pause siem --json"],
            isDestructive: { _ in true }, run: pause),
        Command(
            words: ["sink", "delete"], operands: "NAME", operandCount: 1,
            summary: "stop delivery and delete a sink",
            flags: Flag.connection + [.json],
            examples: ["daybook sink delete siem", "daybook sink delete siem --json"],
            isDestructive: { _ in true }, run: delete),
    ]

    /// The flags that say which events a new sink or subscription gets.
    static let selectionFlags: [Flag] = [
        .filter, .value("search", "TEXT", "only events that contain this text"), .query,
        .start("begin at", default: "the next new event"),
    ]

    /// The options of a sink, as flags and as members.
    static let options: [(flag: String, member: String)] = [
        ("batch", "batch"), ("without-notes", "without_notes"),
        ("administration", "administration"), ("newline-framing", "newline_framing"),
        ("removals", "removals"),
    ]

    static func create(_ arguments: Arguments) throws -> ExitCode {
        guard let kind = arguments.value("kind") else { throw UsageError("--kind is missing") }
        let address: String? = arguments.positional.dropFirst().first
        if address == nil,
            !Sink.Kind.allCases.contains(where: { $0.slug == kind && $0.hasSecretURL })
        {
            throw UsageError(
                "ADDRESS is missing: it is required except for the kinds \(ChatTarget.kindList)")
        }
        var body: JSONObject = ["name": arguments.positional[0], "address": address, "kind": kind]
        body += try selection(arguments)
        for (flag, name) in options where arguments.isSet(flag) { body.add(name, true) }
        let client = try HTTPClient(arguments)
        let request = IdempotentRequest.post("/v1/sinks", body)
        let sink = try JSONAnswer(try client.answer(to: request))
        StandardStream.output.write(
            arguments.isSet("json")
                ? sink.raw(sink.document.root) + "\n" : "created \(line(sink))\n")
        printHint(of: sink)
        if let hint = batchHint(sink.document.root, in: sink) { Warnings.print(hint) }
        return .done
    }

    /// Events that take about an hour, one request after the other, if the receiver is 50 ms away.
    private static let slowBacklog: UInt64 = 50_000

    /// Advice for a sink that sends one event a request and is far behind.
    static func batchHint(_ sink: Int, in answer: JSONAnswer) -> String? {
        guard ["webhook", "json"].contains(answer.text("kind", sink)),
            !answer.isTrue("batch", sink),
            behind(sink, in: answer) != "0", let count = UInt64(answer.text("behind", sink)),
            count > slowBacklog
        else { return nil }
        let name: String = Printable.text(answer.text("name", sink))
        return
            "hint: without --batch, \(name) sends one event a request, so up to \(count) waiting "
            + "events can take hours. If its receiver accepts arrays, run "
            + "`daybook sink update \(name) --enable batch`"
    }

    /// The members for `selectionFlags`.
    static func selection(_ arguments: Arguments) throws(UsageError) -> JSONObject {
        try [
            "filters": arguments.filters(areStored: true), "search.term": arguments.value("search"),
            "q": query(arguments), "from": arguments.start(),
        ]
    }

    static func printHint(of response: JSONAnswer) {
        guard let hint = response.optionalText("hint", response.document.root) else { return }
        Warnings.print("hint: \(Printable.text(hint))")
    }

    /// The column BEHIND of a list. `behind` counts sequences, of which a reader may select few or none.
    static func behind(_ row: Int, in response: JSONAnswer) -> String {
        if case .some(.none) = UnreadView.read(row, in: response)?.oldestAt { return "0" }
        return UInt64(response.text("behind", row)).map { $0 == 0 ? "0" : "<=\($0)" } ?? "-"
    }

    /// The column OLDEST UNREAD of a list.
    static func unreadAge(_ row: Int, in response: JSONAnswer) -> String {
        guard let view = UnreadView.read(row, in: response), let seconds = view.ageSeconds else {
            return "unknown"
        }
        guard case .some(.some) = view.oldestAt else { return "none" }
        return seconds == 0
            ? "0 s" : DurationText.text(microseconds: min(seconds, 1 << 40) * 1_000_000)
    }

    /// A blank query, as from an unset variable of a script, would deliver every event.
    static func query(_ arguments: Arguments) throws(UsageError) -> String? {
        guard let query = try arguments.query(isStored: true) else { return nil }
        guard !query.allSatisfy(\.isWhitespace) else {
            throw UsageError("--query is blank, and would match every event")
        }
        return query
    }

    static func list(_ arguments: Arguments) throws -> ExitCode {
        var hints: [String] = []
        defer { for hint in hints { Warnings.print(hint) } }
        return try HTTPClient.show(HTTPRequest(target: "/v1/sinks"), arguments) {
            body throws(CommandFailure) in
            let answer = try JSONAnswer(body)
            var table = Table([
                ("NAME", .left), ("KIND", .left), ("STATE", .left), ("BEHIND", .right),
                ("ADDRESS", .left), ("REASON", .left), ("SKIPPED", .right),
                ("LAST SUCCESS", .left), ("LAST ERROR", .left), ("OLDEST UNREAD", .left),
            ])
            for sink in answer.elements("sinks", answer.document.root) {
                if let hint = batchHint(sink, in: answer) { hints.append(hint) }
                let members: [StaticString] = [
                    "name", "kind", "state", "behind", "address", "reason", "skipped",
                ]
                let errorTime: String = seconds(answer.text("last_error_at", sink))
                let error: String = "\(errorTime) \(answer.text("last_error", sink))"
                table.append(
                    members.map {
                        "\($0)" == "behind" ? behind(sink, in: answer) : answer.text($0, sink)
                    }
                        + [
                            seconds(answer.text("last_success_at", sink)),
                            errorTime == "-" ? "-" : error, unreadAge(sink, in: answer),
                        ])
            }
            return table.text()
        }
    }

    static func test(_ arguments: Arguments) throws -> ExitCode {
        try act(arguments, "test") { answer in
            if answer.isTrue("acknowledged", answer.document.root) {
                return "its receiver accepted a test event"
            }
            return "sent a test event. Syslog has no acknowledgement: look for it on the server"
        }
    }

    static func pause(_ arguments: Arguments) throws -> ExitCode {
        try act(arguments, "pause", line)
    }

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        let target = "/v1/sinks/\(PercentEncoding.encode(arguments.positional[0]))"
        let request = HTTPRequest(
            method: "DELETE", target: target, headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { _ in "deleted\n" }
    }

    private static func act(
        _ arguments: Arguments, _ action: String,
        _ describe: (JSONAnswer) throws(CommandFailure) -> String
    ) throws -> ExitCode {
        let name = PercentEncoding.encode(arguments.positional[0])
        let request = HTTPRequest(
            method: "POST", target: "/v1/sinks/\(name)/\(action)",
            headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            try describe(try JSONAnswer(body)) + "\n"
        }
    }

    /// A sink for people.
    static func line(_ answer: JSONAnswer) -> String { line(answer, answer.document.root) }

    static func line(_ answer: JSONAnswer, _ sink: Int) -> String {
        let reason = answer.text("reason", sink)
        var skips: String = ""
        if !["0", "-"].contains(answer.text("skipped", sink)) {
            let resending: String = answer.text("resending", sink)
            skips = ", \(answer.text("skipped", sink)) skipped"
            if resending != "0" { skips += ", \(resending) to be resent" }
        }
        return Printable.text(
            "sink \(answer.text("name", sink)): \(answer.text("state", sink)), "
                + "\(answer.text("behind", sink)) behind" + skips
                + (reason == "-" ? "" : " (\(reason))"))
    }

    /// A time of a response without its fraction of a second; a dash stays.
    static func seconds(_ time: String) -> String {
        time.utf8.count > 20 ? time.prefix(19) + "Z" : time
    }
}
