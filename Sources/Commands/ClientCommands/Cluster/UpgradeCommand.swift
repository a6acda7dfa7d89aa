package import CommandLine
import Diagnosis
import JSON
import Linux

/// `daybook upgrade status | finish`: releases side by side, and the end of that.
package enum UpgradeCommand {
    package static let commands: [Command] = [
        Command(
            words: ["upgrade", "status"],
            summary: "show each node's protocol, and whether an upgrade can be finished",
            details: """
                Until the upgrade is finished, nodes and gateways of two releases can run side by
                side. Also names the tokens and roles from which finishing takes access away.
                """,
            flags: Flag.connection + [.json],
            examples: [
                "daybook upgrade status --token-file admin-token",
                "daybook upgrade status --to http://gateway:7400 --json",
            ], run: status),
        Command(
            words: ["upgrade", "finish"],
            summary: "activate the new release's log rules, once all nodes run it",
            details: """
                Afterwards no node can be downgraded, and the cluster refuses the older release.
                The command fails while a node runs the older release or is unreachable. Requires
                an administrator token.
                """,
            flags: Flag.connection + [.json],
            examples: [
                "daybook upgrade finish --token-file admin-token",
                "daybook upgrade finish --to http://gateway:7400 --json",
            ], isDestructive: { _ in true }, run: finish),
    ]

    static func status(_ arguments: Arguments) throws -> ExitCode {
        try HTTPClient.show(ClusterView.request, arguments, describe)
    }

    static func finish(_ arguments: Arguments) throws -> ExitCode {
        let request = HTTPRequest(method: "POST", target: "/v1/cluster/upgrade")
        let client = try HTTPClient(arguments)
        // Finishing needs no permission to read the status.
        let before: ClusterView? = try? ClusterView(asking: client)
        let code = try HTTPClient.show(request, arguments, describeRules)
        (arguments.isSet("json") ? StandardStream.error : StandardStream.output)
            .write(before.map { AccessLines.withdrawals($0, isDone: true) } ?? "")
        do {
            try ChosenDateOrders.restore(client)
        } catch let failure as CommandFailure where failure.isDenied {
            Warnings.print(
                "warning: an application whose order of dates was set to mdy has none now. To set "
                    + "it again, repeat this command with a token that has all permissions")
        }
        if !arguments.isSet("json") { try showAccess(client) }
        return code
    }

    /// Pauses of a quarter of a second for which the gateway may not have heard of the rules yet.
    private static let pauseLimit = 8

    /// Prints the summary of cluster-wide access, for an administrator to review.
    private static func showAccess(_ client: HTTPClient) throws {
        for _ in 0..<pauseLimit {
            let view = try ClusterView(asking: client)
            if case let text = AccessLines.text(view), !text.isEmpty {
                return StandardStream.output.write(text + RetentionLines.baseline(view))
            }
            client.pause(nanoseconds: 250_000_000)
        }
    }

    private static func describeRules(_ body: [UInt8]) throws(CommandFailure) -> String {
        let answer = try JSONAnswer(body)
        let root = answer.document.root
        let already = answer.isTrue("already", root) ? " already" : ""
        return Printable.text(
            "the log has rules \(answer.text("rules", root))\(already), since entry "
                + answer.text("since", root)) + "\n"
    }

    /// Formats each node's protocol version, the log's rules, and the obstacles to an upgrade.
    static func describe(_ body: [UInt8]) throws(CommandFailure) -> String {
        let view = ClusterView(try JSONAnswer(body))
        guard let upgrade = view.upgrade else {
            throw CommandFailure(.refused, "the gateway runs an older release: upgrade it")
        }
        var table = Table([("NODE", .right), ("ADDRESS", .left), ("PROTOCOL", .right)])
        for node in view.nodes {
            table.append(["\(node.id)", node.address, StatusCommand.cell(node.protocolVersion)])
        }
        let (rules, newest, obstacles) = (upgrade.rules, upgrade.newestRules, upgrade.waitsFor)
        let next =
            if let advice = LinkText.restartAdvice(view) {
                [LinkText.sentence(advice)]
            } else if view.leader == nil {
                ["There is no leader, so the state of the upgrade is unknown."]
            } else if rules == newest {
                obstacles.isEmpty
                    ? ["These are the newest rules of this release: nothing is to be done."]
                    : ["The cluster refuses nodes that do not support these rules:"]
                        + obstacles.map { "- " + $0 }
            } else if obstacles.isEmpty {
                [
                    "`daybook upgrade finish` gives it rules \(newest). Until then every node can "
                        + "go back to the release before this one, but no further."
                ]
            } else {
                ["For rules \(newest) it waits:"] + obstacles.map { "- " + $0 }
            }
        let lines = ["The log has rules \(rules), since entry \(upgrade.since)."]
        return (lines + next).map { Printable.text($0) + "\n" }.joined()
            + AccessLines.withdrawals(view, isDone: false)
            + RetentionLines.baseline(view) + table.text()
    }
}
