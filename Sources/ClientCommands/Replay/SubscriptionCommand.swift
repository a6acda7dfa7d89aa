import Bytes
package import CommandLine
import JSON

/// `daybook subscription list | delete`: the readers whose positions the log keeps.
package enum SubscriptionCommand {
    package static let commands: [Command] = [
        Command(
            words: ["subscription", "list"],
            summary: "list the subscriptions of all applications, with their lag",
            details: """
                BEHIND counts all sequences from NEXT to the end of the log, including events that
                do not match or have expired. Requires an administrator token.
                """,
            flags: Flag.connection + [.json],
            examples: ["daybook subscription list", "daybook subscription list --json"], run: list),
        Command(
            words: ["subscription", "delete"], operands: "NAME", operandCount: 1,
            summary: "delete a subscription of any application",
            details: "NAME may also be APP/NAME. Requires an administrator token.",
            flags: Flag.connection + [.json],
            examples: [
                "daybook subscription delete warehouse",
                "daybook subscription delete planox2/warehouse --json",
            ], isDestructive: { _ in true }, run: delete),
    ]

    private static func delete(_ arguments: Arguments) throws -> ExitCode {
        let row = try Listing.find(in: [.subscriptions], arguments).row
        var target = "/v1/subscriptions/\(PercentEncoding.encode(row["name"]))"
        if let application = row.name("application") {
            // An older gateway would ignore the application, and delete the token's own of that name.
            target += "?strict=true&application=\(PercentEncoding.encode(application))"
        } else {
            try requireNoApplication(try HTTPClient(arguments))
        }
        let request = HTTPRequest(
            method: "DELETE", target: target, headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { _ in "deleted\n" }
    }

    /// A request that names no application deletes the subscription of the token's own.
    private static func requireNoApplication(_ client: HTTPClient) throws {
        let caller = try JSONAnswer(try client.answer(to: HTTPRequest(target: "/v1/self")))
        guard (caller.optionalText("application", caller.document.root) ?? "").isEmpty else {
            throw CommandFailure(
                .refused,
                "this subscription has no application: delete it with a token that has none, "
                    + "such as the file admin-token")
        }
    }

    private static func list(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(HTTPRequest(target: "/v1/cluster/subscriptions"), arguments) {
            body throws(CommandFailure) in
            let response = try JSONAnswer(body)
            var table = Table([
                ("APPLICATION", .left), ("NAME", .left), ("REACH", .left), ("MADE BY", .left),
                ("NEXT", .right), ("BEHIND", .right),
            ])
            let members: [StaticString] = [
                "application", "name", "reach", "made_by", "next_sequence", "behind",
            ]
            for row in response.elements("subscriptions", response.document.root) {
                table.append(members.map { response.text($0, row) }.map { $0.isEmpty ? "-" : $0 })
            }
            return table.text()
        }
    }
}
