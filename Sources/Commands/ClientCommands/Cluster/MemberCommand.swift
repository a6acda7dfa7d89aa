package import CommandLine
import JSON
import Linux

/// `daybook member list | add | move | promote | delete`: who the cluster consists of.
package enum MemberCommand {
    package static let commands: [Command] = [
        Command(
            words: ["member", "list"],
            summary: "list the cluster's members, as the leader sees them",
            flags: Flag.connection + [.json],
            examples: [
                "daybook member list --token-file admin-token",
                "daybook member list --to http://gateway:7400 --json",
            ], run: list),
        Command(
            words: ["member", "add"], operands: "NODE", operandCount: 1,
            summary: "add a node as a learner, which receives the log but has no vote",
            details: """
                NODE is an unused node number. A learner does not count towards a majority, so a
                mistyped address cannot cause an outage. On the new machine, run:
                  daybook init node --genesis FILE --node NODE --data DIR --join
                  daybook node --data DIR --listen HOST:PORT
                """,
            flags: Flag.connection + [addressFlag, .json],
            examples: [
                "daybook member add 4 --address 10.0.0.4:7401 --token-file admin-token",
                "daybook member add 4 --address node4:7401 --to http://gateway:7400 --json",
            ], isDestructive: { _ in true }, run: add),
        Command(
            words: ["member", "move"], operands: "NODE", operandCount: 1,
            summary: "change a member's address",
            details: """
                Members and gateways then connect to NODE at the new address. It keeps its vote
                and its files.
                """,
            flags: Flag.connection + [addressFlag, .json],
            examples: [
                "daybook member move 2 --address 10.1.0.2:7401 --token-file admin-token",
                "daybook member move 2 --address node2:7401 --to http://gateway:7400 --json",
            ], isDestructive: { _ in true }, run: move),
        Command(
            words: ["member", "promote"], operands: "NODE", operandCount: 1,
            summary: "promote a learner to a voter",
            details: """
                Waits until the learner has caught up on disk. Hosts from `daybook host invite`
                are promoted without this command.
                """,
            flags: Flag.connection + [.wait, .json],
            examples: [
                "daybook member promote 4 --token-file admin-token",
                "daybook member promote 4 --to http://gateway:7400 --json",
            ], isDestructive: { _ in true }, run: promote),
        Command(
            words: ["member", "delete"], aliases: ["remove"], operands: "NODE", operandCount: 1,
            summary: "remove a member from the cluster",
            details: """
                A leader transfers leadership first. The node's files are not deleted. Fails if
                too few of the other voters respond. The host's own administrator's tokens end.
                Tokens that were made with them go on working, and are listed.
                """,
            flags: Flag.connection + [.json],
            examples: [
                "daybook member delete 2 --token-file admin-token",
                "daybook member delete 2 --to http://gateway:7400 --json",
            ], isDestructive: { _ in true }, run: delete),
    ]

    private static let addressFlag: Flag = .value(
        "address", "HOST:PORT", "address at which members and gateways reach the node",
        isRequired: true)

    static func list(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(
            HTTPRequest(method: "GET", target: "/v1/cluster/members"), arguments, describe)
    }

    static func add(_ arguments: Arguments) throws -> ExitCode {
        try change("", address: address(arguments), arguments)
    }

    static func move(_ arguments: Arguments) throws -> ExitCode {
        try change("/move", address: address(arguments), arguments)
    }

    private static func address(_ arguments: Arguments) throws(UsageError) -> String {
        guard let address = arguments.value("address") else {
            throw UsageError("--address HOST:PORT is missing")
        }
        return address
    }

    static func promote(_ arguments: Arguments) throws -> ExitCode {
        let node = try node(arguments)
        let seconds = try arguments.waitSeconds() ?? Patience.standardSeconds
        let answer = try PromotionWait.send(
            request("/promote", node: node), for: node, by: HTTPClient(arguments), seconds: seconds)
        StandardStream.output.write(
            arguments.isSet("json") ? answer + [0x0A] : Array(try describe(answer).utf8))
        return .done
    }

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        try change("/remove", arguments)
    }

    private static func change(
        _ path: String, address: String? = nil, _ arguments: Arguments
    ) throws -> ExitCode {
        try HTTPClient.show(
            request(path, node: node(arguments), address: address), arguments, describe)
    }

    private static func node(_ arguments: Arguments) throws(UsageError) -> UInt64 {
        guard let node = UInt32(arguments.positional[0]), node > 0 else {
            throw UsageError("NODE must be a node number, not \"\(arguments.positional[0])\"")
        }
        return UInt64(node)
    }

    private static func request(_ path: String, node: UInt64, address: String? = nil) -> HTTPRequest
    {
        HostClient.request("members" + path, node: node, ["address": address])
    }

    /// The answer for people: a row for each member.
    static func describe(_ body: [UInt8]) throws(CommandFailure) -> String {
        let answer = try JSONAnswer(body)
        var table = Table([
            ("NODE", .right), ("MEMBER", .left), ("ADDRESS", .left), ("ANSWERS", .left),
            ("LAG", .right), ("DISK", .left),
        ])
        for member in answer.elements("members", answer.document.root) {
            let disk = String(answer.text("incarnation", member).prefix(8))
            table.append([
                answer.text("id", member), answer.text("member", member),
                answer.text("address", member),
                answer.isTrue("reachable", member) ? "yes" : "no",
                answer.text("durable_index", member) == "0"
                    ? "-" : answer.text("lag_entries", member),
                answer.isTrue("disk_went_back", member) ? disk + " WENT BACK" : disk,
            ])
        }
        return table.text()
            + "members as of entry \(answer.text("entry", answer.document.root))\n"
            + tokenLines(answer).map { $0 + "\n" }.joined()
    }

    /// What the response to a removal says about the host's tokens.
    static func tokenLines(_ answer: JSONAnswer) -> [String] {
        func lines(_ member: StaticString, _ words: String) -> [String] {
            answer.elements(member, answer.document.root).map { row in
                Printable.text("\(words) \(answer.text("id", row)) (\(answer.text("name", row)))")
            }
        }
        return lines("ended_tokens", "revoked the host's token")
            + lines("active_tokens", "made with it, and still working: token")
    }
}
