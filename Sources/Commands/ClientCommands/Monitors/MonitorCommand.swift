import Bytes
package import CommandLine
import JSON
import Linux
import Records

/// `daybook monitor …`: monitors, which open incidents about runs and notify targets.
package enum MonitorCommand {
    package static let commands: [Command] =
        defining + [DueTimesCommand.due] + inspecting + [MuteCommand.mute, MuteCommand.unmute]
        + controlling

    private static let defining: [Command] = [
        Command(
            words: ["monitor", "create"], operands: "NAME", operandCount: 1,
            summary: "create a monitor, which alerts you to failed, missed, hung or slow runs",
            details: """
                Say which runs to watch (--all-scripts or --query) and whom to tell (--notify).
                For Slack or Teams, run `daybook target create` first. To hear of missed runs,
                say when they are due, with one of --cron, --every and --observed-schedule.
                `daybook monitor preview` shows which alerts a monitor would have sent in the past.

                A DURATION is written as 90s, 15m, 1h30m or 7d.
                """,
            flags: Flag.connection + MonitorFlags.all + [.json],
            examples: [
                "daybook monitor create everything --all-scripts --notify slack:ops",
                "daybook monitor create nightly --query 'script:Nightly' --cron '30 2 * * 1-5' "
                    + "--time-zone Europe/Vienna --notify slack:ops",
            ], run: create),
        Command(
            words: ["monitor", "update"], operands: "NAME", operandCount: 1,
            summary: "change some settings of a monitor",
            details: """
                Other settings stay. A new schedule replaces the old one, and --notify replaces
                all targets. Turn a switch off with =false, as in --hung=false.
                """,
            flags: Flag.connection + MonitorFlags.all + [MonitorFlags.clear, .json],
            examples: [
                "daybook monitor update nightly --grace 30m --misses 2",
                "daybook monitor update nightly --clear cron --max-duration 2h",
            ], run: update),
        Command(
            words: ["monitor", "preview"], operands: "[NAME]", operandCount: 1,
            isLastOptional: true,
            summary: "show what a new monitor would have reported, and create nothing",
            details: "It takes the arguments of `daybook monitor create`.",
            flags: Flag.connection + MonitorFlags.all + [.json],
            examples: [
                "daybook monitor preview --all-scripts",
                "daybook monitor preview --query 'script:Sync' --every 15m --grace 5m",
            ], run: preview),
    ]

    private static let inspecting: [Command] = [
        Command(
            words: ["monitor", "list"], summary: "list monitors with their open incidents",
            flags: Flag.connection + [.json],
            examples: ["daybook monitor list", "daybook monitor list --json"], run: list),
        Command(
            words: ["monitor", "show"], operands: "NAME", operandCount: 1,
            summary: "show a monitor's settings and next due times",
            flags: Flag.connection + [.json],
            examples: ["daybook monitor show nightly", "daybook monitor show nightly --json"],
            run: show),
    ]

    private static let controlling: [Command] = [
        Command(
            words: ["monitor", "test"], operands: "NAME", operandCount: 1,
            summary: "send a test message to each of a monitor's targets",
            details:
                "Waits up to 20 seconds, and exits with 1 if a delivery fails, or with 3 if one still waits.",
            flags: Flag.connection + [.toggle("no-wait", "only queue the messages"), .json],
            examples: ["daybook monitor test nightly", "daybook monitor test nightly --json"],
            run: test),
        Command(
            words: ["monitor", "delete"], operands: "NAME", operandCount: 1,
            summary: "delete a monitor and close its incidents", flags: Flag.connection + [.json],
            examples: ["daybook monitor delete nightly", "daybook monitor delete nightly --json"],
            isDestructive: { _ in true }, run: delete),
    ]

    private static func create(_ arguments: Arguments) throws -> ExitCode {
        let arguments = try arguments.withCronZone()
        try MonitorFlags.requireKinds(arguments)
        let body = try MonitorFlags.body(name: arguments.positional[0], arguments)
        var isCreated = false
        let request = IdempotentRequest.post("/v1/monitors", body)
        let code = try HTTPClient.show(request, arguments) { response throws(CommandFailure) in
            isCreated = true
            return "created " + MonitorText(try JSONAnswer(response)).lines
        }
        if isCreated { try MonitorWarnings(arguments).print(ofNew: arguments.positional[0], body) }
        return code
    }

    private static func update(_ arguments: Arguments) throws -> ExitCode {
        let arguments = try arguments.withCronZone(ofMonitorAt: try path(arguments))
        try MonitorFlags.requireKinds(arguments)
        let body = try MonitorFlags.body(name: nil, arguments)
        guard !body.isEmpty else {
            throw UsageError("nothing to change: give a setting, or --clear")
        }
        let request: HTTPRequest = IdempotentRequest.post(try path(arguments) + "/update", body)
        let warnings = try MonitorWarnings(arguments)
        let replaced = warnings.replacedTargets(ofMonitorAt: try path(arguments))
        let told = warnings.tellsOwnProblems
        var isUpdated = false
        let code = try HTTPClient.show(request, arguments) { response throws(CommandFailure) in
            let monitor = try JSONAnswer(response)
            isUpdated = true
            return "updated " + MonitorText(monitor).lines
        }
        if isUpdated { warnings.print(ofUpdateReplacing: replaced) }
        warnings.printLostRecipients(toldBefore: told)
        return code
    }

    private static func preview(_ arguments: Arguments) throws -> ExitCode {
        let arguments = try arguments.withCronZone()
        let name: String = arguments.positional.first ?? "preview"
        try MonitorFlags.requireKinds(arguments)
        let body = try MonitorFlags.body(name: name, arguments)
        let request: HTTPRequest = IdempotentRequest.post("/v1/monitor-previews", body)
        let response: JSONAnswer = try HTTPClient(arguments).report(request)
        return try HTTPClient.show(response: response.bytes, arguments) { _ in
            MonitorPreviewText.lines(response, zone: arguments.value("time-zone"))
        }
    }

    private static func list(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(HTTPRequest(target: "/v1/monitors"), arguments) {
            body throws(CommandFailure) in
            MonitorText.list(try JSONAnswer(body))
        }
    }

    private static func show(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(HTTPRequest(target: try path(arguments)), arguments) {
            body throws(CommandFailure) in
            MonitorText(try JSONAnswer(body)).lines
        }
    }

    private static func test(_ arguments: Arguments) throws -> ExitCode {
        let request = try action(arguments.isSet("no-wait") ? "test" : "test?wait=true", arguments)
        let answer = try JSONAnswer(try HTTPClient(arguments).answer(to: request))
        let root = answer.document.root
        let (targets, results) = (answer.texts("queued", root), answer.elements("results", root))
        var lines = [
            "queued \(Counted.text(targets.count, "test message")) for "
                + targets.joined(separator: ", ")
        ]
        lines += results.map {
            "\(answer.text("target", $0)): \(answer.text("state", $0)): \(answer.text("text", $0))"
        }
        if results.isEmpty {
            lines.append(
                "Check there for the message. `daybook notification list` shows failed deliveries.")
        }
        StandardStream.output.write(
            arguments.isSet("json")
                ? answer.raw(root) + "\n" : lines.map { Printable.text($0) + "\n" }.joined())
        let states = results.map { answer.text("state", $0) }
        if case let failed = states.count(where: { $0 == "failed" }), failed > 0 {
            throw CommandFailure(.refused, "\(Counted.text(failed, "test message")) failed")
        }
        guard states.contains("waiting") else { return .done }
        throw CommandFailure(.notReady, "not all test messages have been delivered yet")
    }

    private static func delete(_ arguments: Arguments) throws -> ExitCode {
        let request = HTTPRequest(
            method: "DELETE", target: try path(arguments), headers: [IdempotentRequest.key])
        let warnings = try MonitorWarnings(arguments)
        let told = warnings.tellsOwnProblems
        let code = try HTTPClient.show(request, arguments) { _ in "deleted\n" }
        warnings.printLostRecipients(toldBefore: told)
        return code
    }

    static func path(_ arguments: Arguments) throws(UsageError) -> String {
        guard !arguments.positional[0].isEmpty else { throw UsageError("NAME is empty") }
        return "/v1/monitors/" + PercentEncoding.encode(arguments.positional[0])
    }

    static func action(
        _ name: String, _ arguments: Arguments
    ) throws(UsageError) -> HTTPRequest {
        HTTPRequest(
            method: "POST", target: try path(arguments) + "/" + name,
            headers: [IdempotentRequest.key])
    }
}
