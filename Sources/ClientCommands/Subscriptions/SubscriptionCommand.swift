import JSON

/// `daybook subscription list`: the readers whose positions the log keeps.
package enum SubscriptionCommand {
    package static let commands: [Command] = [
        Command(
            words: ["subscription", "list"],
            summary: "list the subscriptions of all applications, with their lag",
            details: """
                BEHIND counts all sequences from NEXT to the end of the log, including events that
                do not match. Requires an administrator token.
                """,
            flags: Flag.connection + [.json],
            examples: ["daybook subscription list", "daybook subscription list --json"], run: list)
    ]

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
