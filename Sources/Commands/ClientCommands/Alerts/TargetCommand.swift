import Bytes
package import CommandLine
import JSON
import Linux
import Records

/// `daybook target …`: where monitors, alert rules and sinks send their messages.
package enum TargetCommand {
    private static let kinds: [String] = Sink.Kind.allCases.filter(\.hasSecretURL).map(\.slug)

    package static let commands: [Command] = [
        Command(
            words: ["target", "create"], operands: "NAME", operandCount: 1,
            summary: "add a notification channel for alerts, such as a Slack channel",
            details: """
                Asks for the webhook URL that Slack, Teams or another service gave you (for
                pagerduty, the routing key), and stores it encrypted. It can also read the URL and
                header lines from standard input. Needs an administrator's token.

                Then use it in a monitor as KIND:NAME, such as --notify slack:ops.
                """,
            flags: Flag.connection + [
                .value("kind", "KIND", ChatTarget.kindList, isRequired: true), .json,
            ],
            examples: [
                "daybook target create ops --kind slack",
                "daybook target create pager --kind json < url-and-headers.txt",
            ], run: create),
        Command(
            words: ["target", "update"], operands: "NAME", operandCount: 1,
            summary: "replace a target's URL and headers",
            details: "Reads them from a prompt or standard input.",
            flags: Flag.connection + [
                .toggle("new-key", "the old target key is lost: use this gateway's from now on"),
                .json,
            ],
            examples: ["daybook target update ops", "daybook target update ops --new-key"],
            isDestructive: { _ in true }, run: update),
        Command(
            words: ["target", "list"], summary: "list targets with their uses and last delivery",
            flags: Flag.connection + [.json],
            examples: ["daybook target list", "daybook target list --json"], run: list),
        Command(
            words: ["target", "test"], operands: "NAME", operandCount: 1,
            summary: "send a test message to a target, and wait for its receiver",
            flags: Flag.connection + [
                .value("kind", "KIND", "kind of a target that is a file in --sink-secrets"), .json,
            ],
            examples: ["daybook target test ops", "daybook target test old-hook --kind teams"],
            run: test),
        Command(
            words: ["target", "delete"], operands: "NAME", operandCount: 1,
            summary: "delete a target that nothing uses", flags: Flag.connection + [.json],
            examples: ["daybook target delete ops", "daybook target delete ops --json"],
            isDestructive: { _ in true }, run: delete),
    ]

    private static func create(_ arguments: Arguments) throws -> ExitCode {
        let name = try name(arguments)
        guard let kind = arguments.value("kind"), kinds.contains(kind) else {
            throw UsageError("--kind takes one of \(ChatTarget.kindList)")
        }
        let request = IdempotentRequest.post(
            "/v1/targets", ["name": name, "kind": kind, "secret": try readSecret()])
        return try HTTPClient.show(request, arguments) { _ in
            let reminder = (try? storedCount(arguments)) ?? 1 == 1 ? KeyReminder.text : ""
            return "created \(kind):\(name)\n\(reminder)next: daybook target test \(name)\n"
        }
    }

    private static func storedCount(_ arguments: Arguments) throws -> Int {
        let list = try JSONAnswer(
            HTTPClient(arguments).answer(to: HTTPRequest(target: "/v1/targets")))
        return list.elements("details", list.document.root).count {
            list.text("source", $0) == "stored"
        }
    }

    private static func update(_ arguments: Arguments) throws -> ExitCode {
        let name = try name(arguments)
        let body: JSONObject = ["secret": try readSecret(), "new_key": arguments.isSet("new-key")]
        let request = HTTPRequest(
            method: "PUT", target: "/v1/targets/\(name)", contentType: "application/json",
            body: body.jsonBytes, headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { _ in "updated \(name)\n" }
    }

    private static func list(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(HTTPRequest(target: "/v1/targets"), arguments) {
            body throws(CommandFailure) in
            let answer = try JSONAnswer(body)
            let root = answer.document.root
            var table = Table([
                ("NAME", .left), ("KIND", .left), ("SOURCE", .left), ("USED BY", .left),
                ("LAST DELIVERY", .left),
            ])
            for target in answer.elements("details", root) {
                let uses = answer.texts("used_by", target).joined(separator: ", ")
                table.append([
                    answer.text("name", target), answer.text("kind", target),
                    answer.text("source", target),
                    uses.isEmpty ? "-" : uses, lastDelivery(answer, target),
                ])
            }
            return table.text()
        }
    }

    private static func lastDelivery(_ answer: JSONAnswer, _ target: Int) -> String {
        guard answer.isTrue("readable", target) else {
            return "unreadable: needs the target key, or its URL again"
        }
        guard let last = answer.member("last_delivery", target) else { return "-" }
        return SinkCommand.seconds(answer.text("at", last))
            + (answer.isTrue("ok", last) ? " " : " failed: ") + answer.text("text", last)
    }

    private static func test(_ arguments: Arguments) throws -> ExitCode {
        let name = try name(arguments)
        let request = IdempotentRequest.post(
            "/v1/targets/\(name)/test", ["kind": arguments.value("kind") ?? ""])
        let answer = try JSONAnswer(try HTTPClient(arguments).answer(to: request))
        let root = answer.document.root
        if arguments.isSet("json") { StandardStream.output.write(answer.raw(root) + "\n") }
        guard answer.isTrue("ok", root) else {
            throw CommandFailure(.refused, "the test failed: \(answer.text("text", root))")
        }
        if !arguments.isSet("json") {
            let text = "\(answer.text("text", root)) (HTTP \(answer.text("status", root)))"
            StandardStream.output.write(Printable.text(text) + "\n")
        }
        return .done
    }

    private static func delete(_ arguments: Arguments) throws -> ExitCode {
        let name = try name(arguments)
        let request = HTTPRequest(
            method: "DELETE", target: "/v1/targets/\(name)", headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { _ in "deleted \(name)\n" }
    }

    /// A wrong one is neither sent nor repeated: it may be the URL.
    private static func name(_ arguments: Arguments) throws(UsageError) -> String {
        guard ChatTarget.isName(arguments.positional[0]) else {
            throw UsageError(
                "NAME must be up to \(ChatTarget.nameBytes) lower-case letters, digits and hyphens, "
                    + "without the kind. The URL is read from a prompt or standard input")
        }
        return arguments.positional[0]
    }

    private static func readSecret() throws -> String {
        var lines: [String] = []
        if StandardStream.input.isTerminal {
            var prompt = "URL or routing key (not shown): "
            while case let line = StandardStream.readHidden(prompt: prompt), !line.isEmpty {
                lines.append(line)
                prompt = "Header such as `Name: value`, or Enter to finish: "
            }
        } else {
            do throws(SystemError) {
                let bytes = try StandardStream.input.readAll(limit: EncryptedSecret.textBytes)
                lines = [String(String(decoding: bytes, as: UTF8.self).drop { $0 == "\u{FEFF}" })]
            } catch {
                guard error.isTooLarge else { throw error }
                throw UsageError(
                    "the URL and headers are limited to \(EncryptedSecret.textBytes) bytes")
            }
        }
        let text = lines.joined(separator: "\n")
        guard !text.allSatisfy(\.isWhitespace) else {
            throw UsageError(
                "the URL is missing: type it at the prompt, or pass it on standard input")
        }
        return text
    }
}
