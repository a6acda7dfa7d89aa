import Bytes
package import CommandLine
import JSON
import Linux
import Records

/// `daybook mail set | show | test | delete`: the SMTP server that sends Daybook's mail.
package enum MailCommand {
    package static let commands: [Command] = [
        Command(
            words: ["mail", "set"], summary: "set up or change the mail server",
            details: """
                Only the given settings change, on all gateways and without a restart. A new server or
                user needs the password, which is read from a prompt or standard input and stored
                encrypted. Requires an administrator token.

                For a server inside your network, first start the gateways with --sink-allow HOST,
                and with --sink-ca FILE if its certificate is from a private certificate authority.
                """,
            flags: Flag.connection + [
                .value(
                    "smtp-server", "URL",
                    "smtp://HOST for STARTTLS (port 587), or smtps://HOST (465)"),
                .value("from", "SENDER", "ADDRESS or 'NAME <ADDRESS>'"),
                .value("user", "NAME", "user name at the mail server"),
                .toggle("new-password", "replace the password"),
                .toggle("no-login", "remove the user and password"),
                .toggle(
                    "insecure-plain-mail", "allow a relay without TLS and login; exposes messages"),
                .json,
            ],
            examples: [
                "daybook mail set --smtp-server smtp://mail.example.com --user daybook "
                    + "--from daybook@example.com",
                "daybook mail set --new-password < password.txt",
            ], isDestructive: { _ in true }, run: set),
        Command(
            words: ["mail", "show"], aliases: ["list"],
            summary: "show the mail server and its last result", flags: Flag.connection + [.json],
            examples: ["daybook mail show", "daybook mail show --json"], run: show),
        Command(
            words: ["mail", "test"], operands: "ADDRESS", operandCount: 1,
            summary: "send a test mail, and wait for the mail server's reply",
            details: "Exits with 1 unless the server accepts the mail.",
            flags: Flag.connection + [.value("from", "SENDER", "try another sender"), .json],
            examples: [
                "daybook mail test pat@example.com", "daybook mail test pat@example.com --json",
            ],
            run: test),
        Command(
            words: ["mail", "delete"], summary: "remove the mail server and its password",
            flags: Flag.connection + [.json],
            examples: ["daybook mail delete", "daybook mail delete --json"],
            isDestructive: { _ in true }, run: delete),
    ]

    private static let path: String = "/v1/mail"

    private static func set(_ arguments: Arguments) throws -> ExitCode {
        let stored = try JSONAnswer(try HTTPClient(arguments).answer(to: HTTPRequest(target: path)))
        let (server, sender) = (arguments.value("smtp-server"), arguments.value("from"))
        guard stored.isTrue("configured", stored.document.root) || server != nil && sender != nil
        else {
            throw UsageError("no mail server is stored yet: give --smtp-server and --from")
        }
        var body: JSONObject = ["server": server, "from": sender]
        if arguments.value("insecure-plain-mail") != nil {
            body.add("insecure_plain", arguments.isSet("insecure-plain-mail"))
        }
        if let (user, password) = try newLogin(arguments, stored) {
            body += ["user": user, "password": password]
        }
        guard !body.isEmpty else { throw UsageError("nothing to change: give a setting") }
        let request = HTTPRequest(
            method: "PUT", target: path, contentType: "application/json", body: body.jsonBytes,
            headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let isFirstLogin =
                arguments.value("user") != nil
                && stored.optionalText("user", stored.document.root) == nil
            return text(try JSONAnswer(body)) + (isFirstLogin ? KeyReminder.text : "")
                + "next: daybook mail test ADDRESS\n"
        }
    }

    /// nil keeps the stored login, and empty texts remove it.
    private static func newLogin(_ arguments: Arguments, _ stored: JSONAnswer) throws -> (
        String, String
    )? {
        let root = stored.document.root
        let isAsked = arguments.value("user") != nil || arguments.isSet("new-password")
        if arguments.isSet("no-login") {
            guard isAsked else { return ("", "") }
            throw UsageError("--no-login cannot be used with --user or --new-password")
        }
        guard let user = arguments.value("user") ?? stored.optionalText("user", root) else {
            guard isAsked else { return nil }
            throw UsageError("no user is stored: give --user")
        }
        let server = arguments.value("smtp-server")
        guard isAsked || server != nil && server != stored.optionalText("server", root) else {
            return nil
        }
        let password = try InputLine.read(prompt: "Mail password (not shown): ", isHidden: true)
        guard !password.isEmpty else {
            throw UsageError(
                "the password is missing: type it at the prompt, or pass it on standard input")
        }
        return (user, password)
    }

    private static func show(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(HTTPRequest(target: path), arguments) { body throws(CommandFailure) in
            text(try JSONAnswer(body))
        }
    }

    private static func text(_ answer: JSONAnswer) -> String {
        let root = answer.document.root
        var lines: [String] = []
        if answer.isTrue("configured", root) {
            let plain = answer.isTrue("insecure_plain", root) ? " (TLS is not required)" : ""
            lines = [
                "server: \(answer.text("server", root))\(plain)",
                "from: \(answer.text("from", root))",
                "user: \(answer.text("user", root))",
            ]
        }
        if let server = answer.optionalText("flags_server", root) {
            lines.append(
                "this gateway's flags name \(server), so it ignores stored settings for the server and login"
            )
            lines.append("sender in use: \(answer.optionalText("flags_from", root) ?? "none")")
        }
        guard !lines.isEmpty else { return "mail is not set up: run `daybook mail set`\n" }
        if let problem = answer.optionalText("problem", root) {
            lines.append("problem: \(problem)")
        }
        if let last = answer.member("last_delivery", root) {
            let result =
                answer.isTrue("ok", last) ? "accepted" : "failed: \(answer.text("text", last))"
            lines.append("last mail: \(SinkCommand.seconds(answer.text("at", last))) \(result)")
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    private static func test(_ arguments: Arguments) throws -> ExitCode {
        let request = IdempotentRequest.post(
            "\(path)/test",
            ["email": arguments.positional[0], "from": arguments.value("from") ?? ""])
        let answer = try JSONAnswer(try HTTPClient(arguments).answer(to: request))
        let root = answer.document.root
        let text = Printable.text(answer.text("text", root))
        if arguments.isSet("json") { StandardStream.output.write(answer.raw(root) + "\n") }
        guard answer.isTrue("ok", root) else {
            throw CommandFailure(.refused, "the test failed: \(text)")
        }
        if !arguments.isSet("json") { StandardStream.output.write(text + "\n") }
        return .done
    }

    private static func delete(_ arguments: Arguments) throws -> ExitCode {
        let request = HTTPRequest(method: "DELETE", target: path, headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { _ in
            "no mail server is stored now: only gateways with mail flags send mail\n"
        }
    }
}
