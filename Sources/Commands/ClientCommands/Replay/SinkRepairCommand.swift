import Bytes
package import CommandLine
import JSON
import Linux
import Records

/// `daybook sink update`, `resume`, `skipped`, `resend` and `dismiss`: what puts a sink right again.
package enum SinkRepairCommand {
    package static let commands: [Command] = [
        Command(
            words: ["sink", "resume"], operands: "NAME", operandCount: 1,
            summary: "resume delivery to a sink, starting with the events it missed",
            details: """
                An earlier --from delivers events again. A later one marks the events in between
                as skipped.
                """,
            flags: Flag.connection + [
                .start("resume at", default: "where it stopped"),
                .json,
            ],
            examples: ["daybook sink resume siem", "daybook sink resume siem --from 1200"],
            isDestructive: { $0.value("from") != nil }, run: resume),
        Command(
            words: ["sink", "update"], operands: "NAME", operandCount: 1,
            summary: "change a sink's address, conditions or options",
            details: """
                The sink keeps its position and its skipped events. A paused sink stays paused.
                OPTION is batch, without-notes, administration, removals or newline-framing.
                """,
            flags: Flag.connection + [
                .value("address", "ADDRESS", "the receiver's new address"), .filter,
                .toggle("no-filter", "remove its filters; --filter replaces them"),
                .value("search", "TEXT", "only events that contain this text"),
                .toggle("no-search", "remove its search text"), .query,
                .toggle("no-query", "remove its query"),
                .repeated("enable", "OPTION", "turn an option on"),
                .repeated("disable", "OPTION", "turn an option off"), .json,
            ],
            examples: [
                "daybook sink update siem --address https://splunk.example.com:8089",
                "daybook sink update errors --enable without-notes --no-filter",
            ], isDestructive: { _ in true }, run: update),
        Command(
            words: ["sink", "skipped"], operands: "NAME", operandCount: 1,
            summary: "list the events that a sink has skipped", flags: Flag.connection + [.json],
            examples: ["daybook sink skipped siem", "daybook sink skipped siem --json"],
            run: skipped),
        Command(
            words: ["sink", "resend"], operands: "NAME", operandCount: 1,
            summary: "send a sink's skipped events again",
            details: """
                Events that the receiver accepts are removed from the list. A paused sink sends
                them when it is resumed. If --from or --until falls inside an entry of the list,
                the whole entry is sent.
                """,
            flags: skippedRangeFlags,
            examples: [
                "daybook sink resend siem", "daybook sink resend siem --from 1200 --until 1300",
            ],
            run: resend),
        Command(
            words: ["sink", "dismiss"], operands: "NAME", operandCount: 1,
            summary: "dismiss a sink's skipped events without sending them",
            flags: skippedRangeFlags,
            examples: ["daybook sink dismiss siem", "daybook sink dismiss siem --until 1200"],
            isDestructive: { _ in true }, run: dismiss),
    ]

    private static let skippedRangeFlags: [Flag] =
        Flag.connection + [
            .value("from", "SEQUENCE", "only entries from this sequence on"),
            .value("until", "SEQUENCE", "only entries before this sequence"), .json,
        ]

    static func update(_ arguments: Arguments) throws -> ExitCode {
        var body: JSONObject = ["address": arguments.value("address")]
        let filters: [String] = try arguments.filters(areStored: true)
        if try isChanged("filter", isGiven: !filters.isEmpty, arguments) {
            body.add("filters", filters)
        }
        let term: String? = arguments.value("search")
        if try isChanged("search", isGiven: term != nil, arguments) {
            body.add("search.term", term ?? "")
        }
        let query: String? = try SinkCommand.query(arguments)
        if try isChanged("query", isGiven: query != nil, arguments) {
            body.add("q", query ?? "")
        }
        for (member, isOn) in try options(arguments) { body.add(member, isOn) }
        guard !body.isEmpty else {
            throw UsageError("nothing to update: give at least one setting, such as --address")
        }
        let request: HTTPRequest = IdempotentRequest.post(
            target(arguments, "update"), body)
        return try HTTPClient.show(request, arguments) { response throws(CommandFailure) in
            "updated \(try SinkCommand.line(JSONAnswer(response)))\n"
        }
    }

    /// Whether `--FLAG` sets a condition or `--no-FLAG` removes it.
    private static func isChanged(
        _ flag: String, isGiven: Bool, _ arguments: Arguments
    ) throws -> Bool {
        let isRemoved: Bool = arguments.isSet("no-\(flag)")
        if isGiven, isRemoved { throw UsageError("--\(flag) and --no-\(flag) exclude each other") }
        return isGiven || isRemoved
    }

    private static func options(_ arguments: Arguments) throws -> [(member: String, isOn: Bool)] {
        let enabled: [String] = arguments.all("enable")
        let disabled: [String] = arguments.all("disable")
        let known: [String] = SinkCommand.options.map(\.flag)
        if let unknown = (enabled + disabled).first(where: { !known.contains($0) }) {
            throw UsageError(
                "OPTION must be one of \(known.joined(separator: ", ")), not \"\(unknown)\"")
        }
        if let both = enabled.first(where: disabled.contains) {
            throw UsageError("\(both) cannot be both enabled and disabled")
        }
        return SinkCommand.options.filter { (enabled + disabled).contains($0.flag) }
            .map { ($0.member, enabled.contains($0.flag)) }
    }

    static func resume(_ arguments: Arguments) throws -> ExitCode {
        guard let from = try arguments.start() else {
            return try send("POST", target(arguments, "resume"), arguments)
        }
        return try send(
            "POST", target(arguments, "resume?from=\(PercentEncoding.encode(from))"), arguments)
    }

    static func resend(_ arguments: Arguments) throws -> ExitCode {
        try send("POST", target(arguments, "resend") + range(arguments), arguments)
    }

    static func dismiss(_ arguments: Arguments) throws -> ExitCode {
        try send("DELETE", target(arguments, "skipped") + range(arguments), arguments)
    }

    static func skipped(_ arguments: Arguments) throws -> ExitCode {
        let request = HTTPRequest(target: target(arguments, "skipped"))
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let response = try JSONAnswer(body)
            var table = Table([
                ("FIRST", .right), ("LAST", .right), ("EVENTS", .right), ("SKIPPED", .left),
                ("RESENDING", .left), ("REASON", .left),
            ])
            for range in response.elements("skipped", response.document.root) {
                table.append([
                    response.text("first_sequence", range), response.text("last_sequence", range),
                    response.text("count", range),
                    SinkCommand.seconds(response.text("skipped_at", range)),
                    response.isTrue("resending", range) ? "yes" : "no",
                    response.text("reason", range),
                ])
            }
            return table.text()
        }
    }

    private static func target(_ arguments: Arguments, _ action: String) -> String {
        "/v1/sinks/\(PercentEncoding.encode(arguments.positional[0]))/\(action)"
    }

    /// The query string for `--from` and `--until`.
    private static func range(_ arguments: Arguments) throws -> String {
        var parameters: [String] = []
        for name in ["from", "until"] {
            guard let value = try arguments.number(name, in: 0...(.max >> 2)) else { continue }
            parameters.append("\(name)=\(value)")
        }
        return parameters.isEmpty ? "" : "?" + parameters.joined(separator: "&")
    }

    private static func send(
        _ method: String, _ target: String, _ arguments: Arguments
    ) throws -> ExitCode {
        let request = HTTPRequest(
            method: method, target: target, headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let sink = try JSONAnswer(body)
            SinkCommand.printHint(of: sink)
            return SinkCommand.line(sink) + "\n"
        }
    }
}
