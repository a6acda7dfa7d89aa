import Bytes
package import CommandLine
import JSON
import Linux

/// `daybook subscription …`: the readers whose positions the log keeps.
package enum SubscriptionCommand {
    package static let commands: [Command] = [
        Command(
            words: ["subscription", "create"], operands: "NAME", operandCount: 1,
            summary: "create a subscription, which remembers how far a program has read",
            details: """
                It belongs to the token's application. Read it with `daybook replay --subscription
                NAME`, or over HTTP. Creating the same one again changes nothing.
                """,
            flags: Flag.connection + SinkCommand.selectionFlags + [
                .toggle("removals", "add rows that say which events to delete from a copy"), .json,
            ],
            examples: [
                "daybook subscription create warehouse --from 0 --removals",
                "daybook subscription create failures --query outcome:failed --from yesterday",
            ], run: create),
        Command(
            words: ["subscription", "list"],
            summary: "list the subscriptions, with their lag",
            details: """
                An application's token sees those of its application. BEHIND is 0 if nothing is
                unread. Otherwise it is an upper bound, which includes events that do not match or
                have expired. OLDEST UNREAD is the age of the first revision that does match.
                An application's token gets a dash for BEHIND.
                """,
            flags: Flag.connection + [.json],
            examples: ["daybook subscription list", "daybook subscription list --json"], run: list),
        Command(
            words: ["subscription", "reset"], operands: "NAME", operandCount: 1,
            summary: "move a subscription back or forward",
            details: """
                Its reader continues from there with its next page. A subscription with removals
                only moves back. NAME may also be APP/NAME.
                """,
            flags: Flag.connection + [
                Flag.start("move it to").withoutVariable,
                .toggle("dry-run", "say what would be read again or skipped, and change nothing"),
                .json,
            ],
            examples: [
                "daybook subscription reset warehouse --from yesterday --dry-run",
                "daybook subscription reset planox2/warehouse --from 2026-03-01T14:00Z",
            ], isDestructive: { !$0.isSet("dry-run") }, run: reset),
        Command(
            words: ["subscription", "delete"], operands: "NAME", operandCount: 1,
            summary: "delete a subscription",
            details:
                "NAME may also be APP/NAME. An administrator's token deletes those of any application.",
            flags: Flag.connection + [.json],
            examples: [
                "daybook subscription delete warehouse",
                "daybook subscription delete planox2/warehouse --json",
            ], isDestructive: { _ in true }, run: delete),
    ]

    private static func create(_ arguments: Arguments) throws -> ExitCode {
        var body: JSONObject = ["name": arguments.positional[0]]
        body += try SinkCommand.selection(arguments)
        if arguments.isSet("removals") { body.add("removals", true) }
        let request = IdempotentRequest.post("/v1/subscriptions", body)
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let row = try JSONAnswer(body)
            SinkCommand.printHint(of: row)
            let root = row.document.root
            return Printable.lines(
                "subscription \(row.text("name", root)): its next sequence is \(row.text("next_sequence", root))\n"
            )
        }
    }

    private static func reset(_ arguments: Arguments) throws -> ExitCode {
        guard let from = try arguments.start() else { throw UsageError("--from is missing") }
        let body: JSONObject = ["from": from, "dry_run": arguments.isSet("dry-run")]
        let request = IdempotentRequest.post(try target(arguments, "/reset"), body)
        return try HTTPClient.show(request, arguments) { body throws(CommandFailure) in
            let response = try JSONAnswer(body)
            SinkCommand.printHint(of: response)
            return Printable.lines(describe(reset: response))
        }
    }

    private static func describe(reset response: JSONAnswer) -> String {
        let root = response.document.root
        let number = { UInt64(response.text($0, root)) ?? 0 }
        let (before, after) = (number("previous_sequence"), number("next_sequence"))
        let isDryRun = response.isTrue("dry_run", root)
        let name = "subscription \(response.text("name", root))"
        let ending = isDryRun ? "; nothing was changed\n" : "\n"
        guard before != after else { return "\(name) is at sequence \(after) already" + ending }
        let count = Counted.text(number(after < before ? "read_again" : "skipped"), "revision")
        let gone = response.texts("may_lack", root).joined(separator: ", ")
        return "\(name) \(isDryRun ? "would move" : "moved") from sequence \(before) to \(after): "
            + "\(count) \(isDryRun ? "would" : "will") be \(after < before ? "read again" : "skipped")"
            + ending
            + (gone.isEmpty
                ? "" : "other revisions of that period are gone (\(gone)), and are not counted\n")
    }

    private static func delete(_ arguments: Arguments) throws -> ExitCode {
        let request = HTTPRequest(
            method: "DELETE", target: try target(arguments), headers: [IdempotentRequest.key])
        return try HTTPClient.show(request, arguments) { _ in "deleted\n" }
    }

    /// The address of the subscription that the operand means.
    private static func target(_ arguments: Arguments, _ action: String = "") throws -> String {
        let row = try Listing.find(in: [.subscriptions], arguments).row
        let path = "/v1/subscriptions/\(PercentEncoding.encode(row["name"]))\(action)"
        guard let application = row.name("application") else {
            try requireNoApplication(try HTTPClient(arguments))
            return path
        }
        return path + "?application=\(PercentEncoding.encode(application))"
    }

    private static func ownApplication(_ client: HTTPClient) throws -> String? {
        let caller = try JSONAnswer(try client.answer(to: HTTPRequest(target: "/v1/self")))
        let slug = caller.optionalText("application", caller.document.root)
        return slug == "" ? nil : slug
    }

    /// A request that names no application means the subscription of the token's own.
    private static func requireNoApplication(_ client: HTTPClient) throws {
        guard try ownApplication(client) == nil else {
            throw CommandFailure(
                .refused,
                "this subscription has no application: use a token that has none, "
                    + "such as the file admin-token")
        }
    }

    /// All subscriptions, or those of the token's application if it may not see others.
    static func visibleList(_ client: HTTPClient) throws -> (list: JSONAnswer, isWhole: Bool) {
        do {
            let all = try client.answer(to: HTTPRequest(target: "/v1/cluster/subscriptions"))
            return (try JSONAnswer(all), true)
        } catch  where error.isDenied {
            let own = try client.answer(to: HTTPRequest(target: "/v1/subscriptions"))
            return (try JSONAnswer(own), false)
        }
    }

    private static func list(_ arguments: Arguments) throws -> ExitCode {
        let client = try HTTPClient(arguments)
        let (response, isWhole) = try visibleList(client)
        if !isWhole {
            let owner = try ownApplication(client).map { "of \($0)" } ?? "without an application"
            Warnings.print(
                "note: only subscriptions \(owner) are listed: the others need cluster/subscriptions"
            )
        }
        var table = Table([
            ("APPLICATION", .left), ("NAME", .left), ("REACH", .left), ("MADE BY", .left),
            ("NEXT", .right), ("BEHIND", .right), ("OLDEST UNREAD", .left),
        ])
        let members: [StaticString] = ["application", "name", "reach", "made_by", "next_sequence"]
        for row in response.elements("subscriptions", response.document.root) {
            table.append(
                members.map { response.text($0, row) }.map { $0.isEmpty ? "-" : $0 } + [
                    SinkCommand.behind(row, in: response), SinkCommand.unreadAge(row, in: response),
                ])
        }
        StandardStream.output.write(
            arguments.isSet("json") ? response.raw(response.document.root) + "\n" : table.text())
        return .done
    }
}
