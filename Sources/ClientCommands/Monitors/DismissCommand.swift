import JSON
import Linux
import Records

/// `daybook scripts dismiss`: hides the problems of a retired script, or of an abandoned run.
package enum DismissCommand {
    package static let commands: [Command] = [
        Command(
            words: ["scripts", "dismiss"], operands: "NAME", operandCount: 1,
            summary: "dismiss a script's present problems",
            details: """
                NAME is the script's whole name. Its open incidents count as problems too, if you
                may list them. A problem of a later run is shown again; a slowdown stays dismissed
                for \(Dismissal.slowdownDays) days.
                """,
            flags: Flag.connection + [
                .value("problem", "PROBLEM", "only failing, overdue, hung or slower"),
                .value("file", "FILE", "the script's file, if several have a script of this name"),
                .value("application", "SLUG", "the script's application, likewise"),
                .toggle("undo", "show the dismissed problems again"),
                .toggle("json", "print one JSON object per problem"),
            ],
            examples: [
                "daybook scripts dismiss 'Old export' --problem overdue",
                "daybook scripts dismiss 'Old export' --undo",
            ], run: dismiss)
    ]

    /// A row of `GET /v1/scripts`.
    private struct Script {
        let application: String
        let fileName: String
        let name: String
        /// The newest run of each problem that the command is about.
        var newestRuns: [String: UInt64] = [:]

        var place: String { fileName + (application.isEmpty ? "" : " of \(application)") }
    }

    private static func dismiss(_ arguments: Arguments) throws -> ExitCode {
        let slugs: [String] = ScriptProblem.allCases.map(\.slug)
        let wanted: String? = arguments.value("problem")
        if let wanted, !slugs.contains(wanted) {
            throw UsageError(
                "--problem must be one of \(slugs.joined(separator: ", ")), not \"\(wanted)\"")
        }
        guard !arguments.positional[0].isEmpty else { throw UsageError("NAME is empty") }
        let isUndo: Bool = arguments.isSet("undo")
        let requests = try ScriptRequests(arguments)
        let (overview, row): (JSONAnswer, Int) = try requests.find(arguments)
        guard overview.isTrue("complete", overview.document.root) else {
            throw CommandFailure(.notReady, "not all runs could be read, so nothing was changed")
        }
        var script: Script = readScript(row, overview, details: isUndo ? "dismissed" : "details")
        let incidents = ScriptIncidents(row, of: overview, requests)
        let monitored: [String: UInt64]? = try incidents.newestRuns(wereDismissed: isUndo)
        script.newestRuns.merge(monitored ?? [:]) { max($0, $1) }
        let problems: [String] = slugs.filter { script.newestRuns[$0] != nil && $0 == wanted ?? $0 }
        guard !problems.isEmpty else {
            let kind: String = (isUndo ? "dismissed problem" : "problem to dismiss")
            let named: String = wanted.map { " of the kind \($0)" } ?? ""
            let caveat: String = monitored == nil ? " (its incidents could not be listed)" : ""
            throw CommandFailure(
                .refused, "\(script.name) in \(script.place) has no \(kind)\(named)\(caveat)")
        }
        for problem in problems {
            let body: [UInt8] = body(script, problem, isUndo: isUndo)
            let target: String = isUndo ? "/v1/scripts/undismiss" : "/v1/scripts/dismiss"
            _ = try requests.client.answer(to: IdempotentRequest.post(target, body))
            let verb: String = isUndo ? "no longer dismissed" : "dismissed"
            let line: String =
                arguments.isSet("json")
                ? String(decoding: body, as: UTF8.self)
                : Printable.text("\(verb): \(problem), \(script.name) in \(script.place)")
            StandardStream.output.write(line + "\n")
        }
        return .done
    }

    private static func readScript(_ row: Int, _ page: JSONAnswer, details: StaticString) -> Script
    {
        var script = Script(
            application: page.optionalText("application", row) ?? "",
            fileName: page.text("file_name", row), name: page.text("script_name", row))
        for detail in page.elements(details, row) {
            guard let sequence = UInt64(page.text("sequence", detail)) else { continue }
            let problem: String = page.text("problem", detail)
            script.newestRuns[problem] = max(script.newestRuns[problem] ?? 0, sequence)
        }
        return script
    }

    private static func body(_ script: Script, _ problem: String, isUndo: Bool) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.member("application", script.application, to: &output)
        object.member("file_name", script.fileName, to: &output)
        object.member("script_name", script.name, to: &output)
        object.member("problem", problem, to: &output)
        if !isUndo, let sequence = script.newestRuns[problem] {
            object.member("sequence", sequence, to: &output)
        }
        object.close(to: &output)
        return output
    }
}
