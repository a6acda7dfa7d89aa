import JSON

/// `daybook subscription list`: the readers whose positions the log keeps.
enum SubscriptionCommand {
    static let command: Command = Command(
        words: ["subscription", "list"],
        summary: "list all applications' subscriptions, and how far each is behind",
        details:
            "BEHIND counts all sequences from NEXT to the end of the log, matching or not. Takes an\n"
            + "administrator's token.",
        flags: Flag.connection + [.json],
        examples: ["daybook subscription list", "daybook subscription list --json"], run: list)

    private static func list(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(HTTPRequest(target: "/v1/cluster/subscriptions"), arguments) {
            body throws(CommandFailure) in
            let response: JSONAnswer = try JSONAnswer(body)
            var table: Table = Table([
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
