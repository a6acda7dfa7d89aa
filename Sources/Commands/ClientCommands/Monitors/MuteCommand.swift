import CommandLine
import JSON
import Linux
import Records

/// `daybook monitor mute` and `unmute`.
enum MuteCommand {
    static let mute: Command = .init(
        words: ["monitor", "mute"], operands: "NAME", operandCount: 1,
        summary: "hold a monitor's messages for some time; it still opens incidents",
        details: """
            Runs that are due meanwhile do not count as missed.
            What is still open afterwards is reported then. The end of a problem that was
            reported is not held. With --host, --script, --from or --cron it adds a maintenance
            window beside the others. `daybook monitor show` lists them.
            """,
        flags: Flag.connection + [
            .value("for", "DURATION", "how long, such as 2h or 7d; with --cron, each time"),
            .value("until", "TIME", "when it ends, such as '2027-01-04 08:00' or tomorrow"),
            .value("from", "TIME", "when it begins (default: now)"),
            .value("host", "NAME", "only the messages about this host"),
            .value("script", "NAME", "only the messages about this script"),
            .value("cron", "EXPRESSION", "begin again at these times, such as '0 2 * * 0'"),
            .value(
                "time-zone", "ZONE", "zone of --cron (default: the monitor's, or this machine's)"),
            .json,
        ],
        examples: [
            "daybook monitor mute nightly --for 2h",
            "daybook monitor mute nightly --until 2030-01-07T08:00:00+01:00",
            "daybook monitor mute nightly --host web1 --cron '0 2 * * 0' --for 2h "
                + "--time-zone Europe/Vienna",
        ], run: runMute)

    static let unmute: Command = .init(
        words: ["monitor", "unmute"], operands: "NAME", operandCount: 1,
        summary: "let a muted monitor send messages again",
        details: "Maintenance windows that repeat or have yet to begin stay. Remove one with --id.",
        flags: Flag.connection + [.value("id", "N", "remove only this maintenance window"), .json],
        examples: ["daybook monitor unmute nightly", "daybook monitor unmute nightly --json"],
        run: runUnmute)

    private static func runMute(_ arguments: Arguments) throws -> ExitCode {
        let arguments = try arguments.withCronZone(ofMonitorAt: try MonitorCommand.path(arguments))
        var members: JSONObject = [
            "host_name": arguments.value("host"), "script_name": arguments.value("script"),
            "from": try arguments.time("from", looksAhead: true), "cron": arguments.value("cron"),
            "time_zone": arguments.value("time-zone"),
        ]
        let repeats = arguments.value("cron") != nil
        let (seconds, until) = (
            try arguments.seconds("for"), try arguments.time("until", looksAhead: true)
        )
        if repeats, seconds == nil { throw UsageError("--cron needs --for DURATION") }
        guard repeats || (seconds == nil) != (until == nil) else {
            throw UsageError("give either --for DURATION or --until TIME")
        }
        if let seconds, members.isEmpty {
            // Unlike `duration_seconds`, `until` may be more than 400 days away.
            let end = Clock.wallMicroseconds() + Int64(seconds) * 1_000_000
            members.add("until", Timestamp(microseconds: end))
        } else if let seconds {
            members.add("duration_seconds", "\(seconds)")
        }
        members.add("until", until)
        let path = try MonitorCommand.path(arguments) + "/mute"
        return try showState(IdempotentRequest.post(path, members), arguments)
    }

    private static func runUnmute(_ arguments: Arguments) throws -> ExitCode {
        guard let id = arguments.value("id") else {
            return try showState(try MonitorCommand.action("unmute", arguments), arguments)
        }
        let path = try MonitorCommand.path(arguments) + "/remove-quiet-time"
        return try showState(IdempotentRequest.post(path, ["id": id]), arguments)
    }

    private static func showState(
        _ request: HTTPRequest, _ arguments: Arguments
    ) throws -> ExitCode {
        try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let response = try JSONAnswer(body)
            if let warning = response.optionalText("warning", response.document.root) {
                Warnings.print(Printable.text("warning: \(warning)"))
            }
            let monitor = MonitorText(response)
            let states = [monitor.muting].compactMap { $0 } + monitor.quietTimes
            return (states.isEmpty ? ["not muted"] : states).map {
                Printable.text("monitor \(monitor.name): \($0)") + "\n"
            }.joined()
        }
    }
}
