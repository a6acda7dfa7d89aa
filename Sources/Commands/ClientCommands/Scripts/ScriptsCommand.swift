package import CommandLine
import JSON
import Linux
import PeerWire
import Records

/// `daybook scripts`: what failed, did not run, hangs or got slower.
package enum ScriptsCommand {
    private static let zone: Flag = .value(
        "time-zone", "ZONE", "time zone of the days and times (default: the application's)")

    package static let commands: [Command] = [
        Command(
            words: ["scripts"],
            summary: "list scripts, and which of them failed, did not run, hang or got slower",
            details: """
                Needs no set-up: schedules and usual durations are learned from the recorded runs.
                Scripts with problems come first. `daybook scripts show NAME` shows one script, with
                the reasons of its earlier failures.
                """,
            flags: Flag.connection + [
                .value(
                    "problem", "PROBLEM",
                    "only scripts with this problem: failed (or failing), overdue, hung or slower"),
                .value(
                    "search", "TEXT", "only scripts whose name, file or host contains this text"),
                .value("application", "NAME", "only the scripts of this application"), zone,
                .value(
                    "days", "N", "count the runs of the last N days, including today",
                    standard: "14"), .json,
            ],
            examples: ["daybook scripts", "daybook scripts --problem overdue --json"], run: list),
        Command(
            words: ["scripts", "show"], operands: "NAME", operandCount: 1,
            summary: "show one script's problems, hosts, failures, days and recent runs",
            flags: Flag.connection + [
                .value("file", "NAME", "the script's file, if several have this script"),
                .value("application", "NAME", "its application, if several have this script"), zone,
                .value(
                    "days", "N", "count the runs of the last N days, including today",
                    standard: "14"), .json,
            ],
            examples: [
                "daybook scripts show 'Nightly import'",
                "daybook scripts show Backup --file Sales --days 70 --json",
            ], run: show),
    ]

    private static func list(_ arguments: Arguments) throws -> ExitCode {
        let problems: [String] = ScriptProblem.allCases.map(\.slug)
        // People also type `failed`, the outcome, for the problem `failing`.
        let problem: String? = arguments.value("problem").map {
            $0.lowercased() == "failed" ? ScriptProblem.failing.slug : $0.lowercased()
        }
        if let problem, !problems.contains(problem) {
            throw UsageError("--problem must be failed, overdue, hung or slower")
        }
        let query: [(String, String?)] =
            [("problem", problem)] + ["search", "application"].map { ($0, arguments.value($0)) }
            + (try period(arguments))
        let response: JSONAnswer = try ScriptRequests(arguments).overview(query)
        func isEmpty(_ overview: JSONAnswer) -> Bool {
            overview.elements("scripts", overview.document.root).isEmpty
        }
        if let slug = arguments.value("application"), isEmpty(response),
            isEmpty(
                try ScriptRequests(arguments).get(
                    "/v1/scripts", [("application", slug), ("limit", "1")]))
        {
            Warnings.print(
                "warning: found no run of \(slug). If that is misspelled, see `daybook application list`"
            )
        }
        return print(response, arguments) { $0.overview }
    }

    private static func show(_ arguments: Arguments) throws -> ExitCode {
        let period: [(String, String?)] = try period(arguments)
        guard !arguments.positional[0].isEmpty else { throw UsageError("NAME is empty") }
        let requests = try ScriptRequests(arguments)
        let (overview, row): (JSONAnswer, Int) = try requests.find(arguments)
        let script: [(String, String?)] = ScriptRequests.keyMembers.map {
            ("\($0)", overview.text($0, row))
        }
        let response: JSONAnswer = try requests.get("/v1/scripts/detail", script + period)
        return print(response, arguments) { $0.page }
    }

    private static func period(_ arguments: Arguments) throws(UsageError) -> [(String, String?)] {
        let days: UInt64 = try arguments.number("days", in: 1...400) ?? 14
        return [("days", "\(days)"), ("time_zone", arguments.value("time-zone"))]
    }

    private static func print(
        _ response: JSONAnswer, _ arguments: Arguments, _ text: (ScriptTables) -> String
    ) -> ExitCode {
        let root: Int = response.document.root
        if arguments.isSet("json") {
            StandardStream.output.write(response.bytes + [0x0A])
        } else {
            StandardStream.output.write(text(ScriptTables(response)))
        }
        MissingWarning(response, root).print(except: .damaged)
        if response.isTrue("damaged", root) {
            Warnings.print(
                "warning: damaged events were skipped, so figures and problems may be wrong: "
                    + "run `daybook doctor`")
        } else if !response.isTrue("complete", root) {
            Warnings.print(
                "this is incomplete, so figures and problems may be wrong: there was too "
                    + "much to read, or the server does not know an application's time zone"
            )
            return .refused
        }
        return .done
    }
}
