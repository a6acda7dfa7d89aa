import Bytes
package import CommandLine
import JSON
import Linux

/// `daybook can`: what a token, a user or a role may do.
package enum CanCommand {
    package static let commands: [Command] = [
        Command(
            words: ["can"], operands: "WHO [ROUTE]", operandCount: 2, isLastOptional: true,
            summary: "show what a token, a user or a role may do",
            details: """
                WHO is the id or name of a token or user, an e-mail address or APP/ROLE. ROUTE is
                RESOURCE/ACTION or a path from /openapi.json. With ROUTE, exits with 1 if it is
                not allowed.

                REACH is a permission's scope, the data that it covers: self (the caller's), own (the
                application's) or all.
                """,
            flags: Flag.connection + [
                .value("application", "SLUG", "check a user's roles in this application only"),
                .json,
            ],
            examples: [
                "daybook can ada@example.com",
                "daybook can planox2/employee audit_events_fmp/revise",
                "daybook can 0123456789abcdef '/v1/events/{unique_id}' --json",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let arguments: Arguments = try arguments.resolvingName(
            in: [.tokens, .users, .roles], unlessItHas: "@/")
        let route = arguments.positional.count > 1 ? arguments.positional[1] : nil
        let target = target(
            arguments.positional[0], application: arguments.value("application"), route: route)
        let body = try HTTPClient(arguments).answer(to: HTTPRequest(target: target))
        let answer = try JSONAnswer(body)
        if arguments.isSet("json") {
            StandardStream.output.write(body + (body.last == 0x0A ? [] : [0x0A]))
        } else {
            StandardStream.output.write(describe(answer, isWhole: route == nil))
        }
        return route == nil || mayAll(answer) ? .done : .refused
    }

    static func target(_ who: String, application: String?, route: String?) -> String {
        var target = "/v1/permissions?who=\(PercentEncoding.encode(who))"
        if let application { target += "&application=\(PercentEncoding.encode(application))" }
        if let route { target += "&route=\(PercentEncoding.encode(route))" }
        return target
    }

    /// The objects with `operations`: one, or of a user one for each application.
    private static func parts(_ answer: JSONAnswer) -> [Int] {
        let root = answer.document.root
        guard answer.member("applications", root) != nil else { return [root] }
        return answer.elements("applications", root)
    }

    private static func mayAll(_ answer: JSONAnswer) -> Bool {
        let operations = parts(answer).flatMap { answer.elements("operations", $0) }
        return !operations.isEmpty && operations.allSatisfy { answer.isTrue("may", $0) }
    }

    /// Formats the permissions for a terminal: all that are granted, or those that were asked for.
    static func describe(_ answer: JSONAnswer, isWhole: Bool) -> String {
        let texts = parts(answer).map { describe($0, answer, isWhole: isWhole) }
        let root = answer.document.root
        let registration =
            answer.isTrue("may_register", root)
            ? "The user may still register as a client, which gives the role client wherever account types give roles.\n"
            : ""
        guard texts.isEmpty else { return texts.joined(separator: "\n") + registration }
        return Printable.text("user \(answer.text("email", root)) has no role in any application")
            + "\n" + registration
    }

    private static func describe(_ part: Int, _ answer: JSONAnswer, isWhole: Bool) -> String {
        let root = answer.document.root
        let kind = answer.text("kind", root)
        let application = kind == "role" ? "" : answer.text("application", part)
        let email = answer.member("email", root) == nil ? "" : " (\(answer.text("email", root)))"
        let title =
            "\(kind) \(answer.text("who", root))\(email)"
            + (application.isEmpty ? "" : " in \(application)")
            + (answer.isTrue("administers_cluster", root) ? ", which administers the cluster" : "")
        let operations = answer.elements("operations", part)
        guard isWhole else {
            let lines = operations.map { operation in
                let reach = answer.member("reach", operation).map { _ in
                    ", scope \(answer.text("reach", operation))"
                }
                return answer.text("operation", operation) + ": "
                    + (answer.isTrue("may", operation)
                        ? "yes" + (reach ?? "") : "no. \(answer.text("why", operation))")
            }
            return ([title] + lines).map { Printable.text($0) + "\n" }.joined()
        }
        var table = Table([("MAY", .left), ("REACH", .left)])
        for operation in operations where answer.isTrue("may", operation) {
            table.append([answer.text("operation", operation), answer.text("reach", operation)])
        }
        return Printable.text(title) + "\n" + table.text()
    }
}
