package import CommandLine
import JSON

/// `daybook transfer NODE`: another node is to lead.
package enum TransferCommand {
    package static let commands: [Command] = [
        Command(
            words: ["transfer"], operands: "NODE", operandCount: 1,
            summary: "make another node the leader",
            details: """
                Returns when NODE is the leader and accepts events. Meanwhile events wait at the
                gateway, usually for less than an election timeout. Requires an administrator
                token.
                """,
            flags: Flag.connection + [.json],
            examples: [
                "daybook transfer 2 --token-file admin-token",
                "daybook transfer 2 --to http://gateway:7400 --json",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        guard let node = UInt32(arguments.positional[0]), node > 0 else {
            throw UsageError("NODE must be a node number, not \"\(arguments.positional[0])\"")
        }
        let body = JSONObject(["node": node]).jsonBytes
        return try HTTPClient.show(
            HTTPRequest(
                method: "POST", target: "/v1/cluster/transfer", contentType: "application/json",
                body: body), arguments, describe)
    }

    /// The answer for people.
    static func describe(_ body: [UInt8]) throws(CommandFailure) -> String {
        let answer = try JSONAnswer(body)
        let root = answer.document.root
        let verb = answer.isTrue("already", root) ? "leads already" : "leads and accepts events"
        return Printable.text(
            "node \(answer.text("leader", root)) \(verb), in term \(answer.text("term", root))")
            + "\n"
    }
}
