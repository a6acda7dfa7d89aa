package import CommandLine
import JSON
import Linux
import Records

/// `daybook scripts dismiss` and `retire`: hide a job's present problems, or end its watch.
package enum DismissCommand {
    private static let script: [Flag] = [
        .value("file", "FILE", "the script's file, if several have a script of this name"),
        .value("application", "SLUG", "the script's application, likewise"),
    ]

    package static let commands: [Command] = [
        Command(
            words: ["scripts", "dismiss"], operands: "NAME", operandCount: 1,
            summary: "dismiss a script's present problems",
            details: """
                NAME is the script's whole name. A problem of a later run is shown again; a slowdown
                stays dismissed for \(Dismissal.slowdownDays) days. The job stays watched: `daybook scripts retire`
                ends that.
                """,
            flags: Flag.connection + [
                .value("problem", "PROBLEM", "only failing, overdue, hung or slower"),
                .value("host", "HOST", "only the problems on this host"),
            ] + script + [
                .toggle("past-only", "the default: the next missed run is reported"),
                .toggle("undo", "show the dismissed problems again"),
                .toggle("json", "print one JSON object per problem"),
            ],
            examples: [
                "daybook scripts dismiss backup",
                "daybook scripts dismiss 'Old export' --problem overdue",
                "daybook scripts dismiss 'Old export' --undo",
            ], run: dismiss),
        Command(
            words: ["scripts", "retire"], operands: "[NAME]", operandCount: 1, isLastOptional: true,
            summary: "stop watching a script on one host, until it runs there again",
            details: "Without NAME it retires all jobs of --host, as after a host was renamed.",
            flags: Flag.connection + [.value("host", "HOST", "the host, if the script has several")]
                + script + [.toggle("undo", "watch it again"), .json],
            examples: [
                "daybook scripts retire 'Old export' --host fm1",
                "daybook scripts retire 'Old export' --host fm1 --undo",
                "daybook scripts retire --host fm1",
            ], run: retireNamingIdleMonitors),
    ]

    /// A row of `GET /v1/scripts`.
    private struct Script {
        let requests: ScriptRequests
        let page: JSONAnswer
        let row: Int

        init(_ arguments: Arguments) throws {
            guard !arguments.positional[0].isEmpty else { throw UsageError("NAME is empty") }
            let requests = try ScriptRequests(arguments)
            let (page, row) = try requests.find(arguments)
            try self.init(requests, page, row: row)
        }

        init(_ requests: ScriptRequests, _ page: JSONAnswer, row: Int) throws {
            (self.requests, self.page, self.row) = (requests, page, row)
            try Self.requireComplete(page)
        }

        static func requireComplete(_ page: JSONAnswer) throws {
            guard page.isTrue("complete", page.document.root) else {
                throw CommandFailure(
                    .notReady, "not all runs could be read, so nothing was changed")
            }
        }

        /// A row lists only its first hosts.
        func hasRun(on host: String) throws -> Bool {
            let hosts = page.texts("hosts", row)
            guard !hosts.contains(host), page.text("host_count", row) != "\(hosts.count)" else {
                return hosts.contains(host)
            }
            let names = ScriptRequests.keyMembers.map { ("\($0)", page.optionalText($0, row)) }
            let detail = try requests.get("/v1/scripts/detail", names + [("days", "1")])
            return detail.elements("hosts", detail.document.root).contains {
                detail.text("host_name", $0) == host
            }
        }

        func name(on host: String?) -> String {
            let application: String = page.optionalText("application", row) ?? ""
            return "\(page.text("script_name", row)) in \(page.text("file_name", row))"
                + (application.isEmpty ? "" : " of \(application)")
                + (host.map { " on \($0)" } ?? "")
        }

        /// Posts the change, and returns its body.
        func post(
            _ verb: String, host: String?, problem: String? = nil, sequence: UInt64? = nil
        ) throws -> String {
            var body: JSONObject = [:]
            for member in ScriptRequests.keyMembers {
                body.add("\(member)", page.optionalText(member, row) ?? "")
            }
            body += ["host_name": host, "problem": problem, "sequence": sequence]
            // Without it, a gateway of release 0.7.0 would end the watch.
            if verb == "dismiss", problem == "overdue" { body.add("past_only", true) }
            _ = try requests.client.answer(to: IdempotentRequest.post("/v1/scripts/\(verb)", body))
            return body.jsonText
        }
    }

    /// Also names the monitors that are left without a job.
    private static func retireNamingIdleMonitors(_ arguments: Arguments) throws -> ExitCode {
        let warnings = arguments.isSet("undo") ? nil : try? MonitorWarnings(arguments)
        let active = warnings?.monitorsWithJobs ?? []
        let code = try retire(arguments)
        warnings?.printIdle(among: active)
        return code
    }

    private static func dismiss(_ arguments: Arguments) throws -> ExitCode {
        let slugs: [String] = ScriptProblem.allCases.map(\.slug)
        let (wanted, host) = (arguments.value("problem"), arguments.value("host"))
        if let wanted, !slugs.contains(wanted) {
            throw UsageError(
                "--problem must be one of \(slugs.joined(separator: ", ")), not \"\(wanted)\"")
        }
        let isUndo: Bool = arguments.isSet("undo")
        var done: Set<[String?]> = []
        var script = try Script(arguments)
        // A row lists 20 findings of a problem, and the next ones once those are dealt with.
        while true {
            let page: JSONAnswer = script.page
            let listed: [Int] = page.elements(isUndo ? "dismissed" : "details", script.row)
            let count: Int = done.count
            for detail in listed {
                let (problem, own) = (page.text("problem", detail), page.text("host_name", detail))
                let scope: String = page.text("scope", detail)
                let named: String? = scope == "script" ? nil : own
                guard problem == wanted ?? problem, own == host ?? own,
                    done.insert([problem, named]).inserted
                else { continue }
                try change(
                    detail, of: script, on: named, isRetired: scope == "retirement", arguments)
            }
            guard done.count > count, listed.count >= 20 else { break }
            script = try Script(arguments)
        }
        guard done.isEmpty else { return .done }
        let kind: String = isUndo ? "dismissed problem" : "problem to dismiss"
        throw CommandFailure(
            .refused,
            "\(script.name(on: host)) has no \(kind)" + (wanted.map { " of the kind \($0)" } ?? ""))
    }

    private static func change(
        _ detail: Int, of script: Script, on host: String?, isRetired: Bool, _ arguments: Arguments
    ) throws {
        let (page, isUndo): (JSONAnswer, Bool) = (script.page, arguments.isSet("undo"))
        let problem: String = page.text("problem", detail)
        let body: String =
            isRetired
            ? try script.post("unretire", host: host)
            : try script.post(
                isUndo ? "undismiss" : "dismiss", host: host, problem: problem,
                sequence: isUndo ? nil : UInt64(page.text("sequence", detail)))
        let line: String =
            "\(isUndo ? "no longer dismissed" : "dismissed"): \(problem), \(script.name(on: host))"
            + (!isUndo && problem == "overdue" ? ". The next missed run is reported." : "")
        StandardStream.output.write((arguments.isSet("json") ? body : Printable.text(line)) + "\n")
    }

    private static func retire(_ arguments: Arguments) throws -> ExitCode {
        guard !arguments.positional.isEmpty else { return try retireHost(arguments) }
        let script = try Script(arguments)
        let hosts: [String] = script.page.texts("hosts", script.row)
        let hasAll: Bool = script.page.text("host_count", script.row) == "\(hosts.count)"
        let choices: String = hosts.joined(separator: ", ") + (hasAll ? "" : " and others")
        guard let host = arguments.value("host") ?? (hosts.count == 1 ? hosts[0] : nil) else {
            throw UsageError("--host is missing: \(script.name(on: nil)) has run on \(choices)")
        }
        guard hosts.contains(host) || !hasAll else {
            throw CommandFailure(
                .refused, "\(script.name(on: nil)) has run on \(choices), not on \(host)")
        }
        try retire(script, on: host, arguments)
        return .done
    }

    private static func retireHost(_ arguments: Arguments) throws -> ExitCode {
        guard let host = arguments.value("host"), !host.isEmpty else {
            throw UsageError(
                "NAME is missing: give a script's name, or --host for all jobs of a host")
        }
        let requests = try ScriptRequests(arguments)
        let page = try requests.overview([
            ("search", host), ("days", "1"), ("application", arguments.value("application")),
        ])
        try Script.requireComplete(page)
        let scripts = try page.elements("scripts", page.document.root)
            .filter { row in
                arguments.value("file").map { $0 == page.text("file_name", row) } ?? true
            }
            .map { try Script(requests, page, row: $0) }.filter { try $0.hasRun(on: host) }
        guard !scripts.isEmpty else {
            throw CommandFailure(
                .refused, "found no job on \"\(host)\": `daybook scripts` lists them")
        }
        for script in scripts { try retire(script, on: host, arguments) }
        if !arguments.isSet("undo") {
            Warnings.print(
                "warning: schedules do not move with a job. On another host it is not missed before it "
                    + "has run there, and a learned schedule needs several runs: see `daybook scripts`"
            )
        }
        return .done
    }

    private static func retire(_ script: Script, on host: String, _ arguments: Arguments) throws {
        let isUndo: Bool = arguments.isSet("undo")
        // A dismissal of a missed run from before release 0.8.0 may have ended the watch as well.
        for detail in script.page.elements("dismissed", script.row) where isUndo {
            let text = script.page.text
            guard text("problem", detail) == "overdue", text("host_name", detail) == host,
                text("scope", detail) != "retirement"
            else { continue }
            let named = text("scope", detail) == "script" ? nil : host
            _ = try script.post("undismiss", host: named, problem: "overdue")
        }
        let body: String = try script.post(isUndo ? "unretire" : "retire", host: host)
        let line: String =
            isUndo
            ? "\(script.name(on: host)) is now neither retired nor dismissed as overdue"
            : "retired: \(script.name(on: host)). It is no longer watched until it runs there again."
        StandardStream.output.write((arguments.isSet("json") ? body : Printable.text(line)) + "\n")
    }
}
