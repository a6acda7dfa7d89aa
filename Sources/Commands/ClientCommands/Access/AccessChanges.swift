import CommandLine
import JSON
import Linux

/// Shows the `access_changes` of a response, and asks before a change locks users out.
enum AccessChanges {
    static let confirmFlag: Flag = .toggle("confirm", "go on although the change locks users out")

    /// Whether a person is there to be asked.
    static func asks(_ arguments: Arguments) -> Bool {
        StandardStream.input.isTerminal && isWatched(arguments)
    }

    static func isWatched(_ arguments: Arguments) -> Bool {
        StandardStream.output.isTerminal && StandardStream.error.isTerminal
            && !arguments.isSet("json")
    }

    /// Makes a change. `send` takes whether the gateway is to stop at a lockout. `isShown`: the report
    /// was printed with the question.
    static func make(
        stopping: Bool, advice: String = "add --confirm to go on", _ arguments: Arguments,
        send: (Bool) throws -> JSONAnswer
    ) throws -> (response: JSONAnswer, isShown: Bool) {
        let first = try send(stopping && !arguments.isSet("confirm"))
        guard first.member("changed", data(first)) != nil, !first.isTrue("changed", data(first))
        else { return (first, false) }
        StandardStream.error.write("After this change:\n" + text(first))
        guard asks(arguments) else {
            throw CommandFailure(.refused, "nothing was changed: \(advice)")
        }
        guard try InputLine.ask("Make the change?") else {
            throw CommandFailure(.refused, "nothing was changed")
        }
        let second = try send(false)
        return (second, text(second) == text(first))
    }

    /// The same for a compatible route.
    static func call(
        _ resource: String, _ action: String, _ body: JSONObject, mayAsk: Bool,
        _ arguments: Arguments
    ) throws -> (response: JSONAnswer, isShown: Bool) {
        try make(stopping: mayAsk && asks(arguments), arguments) { stops in
            var sent = body
            if stops { sent.add("stop_at_lockout", true) }
            return try DirectoryCall.call(resource, action, sent, arguments)
        }
    }

    /// Creates, updates or deletes what the first operand names, and says so.
    static func change(
        _ resource: String, _ action: String, _ body: JSONObject, mayAsk: Bool = false,
        _ arguments: Arguments
    ) throws -> ExitCode {
        let (answer, isShown) = try call(
            resource, action, body, mayAsk: mayAsk, arguments)
        let text =
            try arguments.isSet("json")
            ? answer.raw(DirectoryCall.data(answer))
            : (["\(action)d \(arguments.positional[0])"]
                + WideningLines.lines(answer, DirectoryCall.data(answer)))
                .joined(separator: "\n")
        StandardStream.output.write(text + "\n")
        if !isShown { show(answer, arguments) }
        return .done
    }

    /// Prints the summary on standard error, because scripts parse standard output.
    static func show(_ response: JSONAnswer, _ arguments: Arguments) {
        if !arguments.isSet("json") { StandardStream.error.write(text(response)) }
    }

    /// The users who need a password, each with the command that lets them in; empty if none does.
    static func restoreCommands(_ response: JSONAnswer) -> String {
        let others = "users whom `daybook user list` shows as linked need a password and roles\n"
        guard let report = response.member("access_changes", data(response)) else { return others }
        let users = response.elements("users", report)
        let lines = users.compactMap { user in
            response.optionalText("restore_command", user).map {
                "  " + Printable.text("\(response.text("email", user)): \($0)") + "\n"
            }
        }
        guard !lines.isEmpty else { return "" }
        return "these users cannot log in, and show as linked, until they get a password; "
            + "--role keeps the roles that the provider gave:\n" + lines.joined()
            + (Int(response.text("locked_out", report)) ?? 0 > users.count
                ? "all other " + others : "")
    }

    private static func data(_ response: JSONAnswer) -> Int {
        response.member("data", response.document.root) ?? response.document.root
    }

    private static func text(_ response: JSONAnswer) -> String {
        guard let report = response.member("access_changes", data(response)) else { return "" }
        var lines: [String] = []
        for paragraph in response.elements("summary", report) {
            lines.append(response.text("who", paragraph) + ":")
            for line in response.elements("lines", paragraph) {
                let command = response.optionalText("command", line).map { ": \($0)" } ?? ""
                lines.append("  " + response.text("text", line) + command)
            }
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }
}
