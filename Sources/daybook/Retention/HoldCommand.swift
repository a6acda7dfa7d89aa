import Bytes
import JSON
import Linux

/// `daybook hold add | list | delete`: unique_ids of which nothing may be taken away.
enum HoldCommand {
    static let commands: [Command] = [
        Command(
            words: ["hold", "add"], operands: "UNIQUE_ID", operandCount: 1,
            summary: "place a legal hold, which keeps all revisions of an event",
            flags: Flag.connection + [.reason],
            examples: [
                "daybook hold add nightly-import-17 --reason 'case 4711'",
                "daybook hold add --reason audit -- --an-id-with-dashes",
            ], run: add),
        Command(
            words: ["hold", "list"], summary: "list legal holds",
            flags: Flag.connection + [.json],
            examples: ["daybook hold list", "daybook hold list --json"], run: list),
        Command(
            words: ["hold", "delete"], aliases: ["remove"], operands: "UNIQUE_ID", operandCount: 1,
            summary: "release a legal hold", flags: Flag.connection,
            examples: [
                "daybook hold delete nightly-import-17",
                "daybook hold delete nightly-import-17 --token-file admin-token",
            ], isDestructive: { _ in true }, run: delete),
    ]

    static func add(_ arguments: Arguments) throws -> ExitCode {
        guard let reason = arguments.value("reason") else {
            throw UsageError("--reason is missing")
        }
        let id = arguments.positional[0]
        let client = try HTTPClient(arguments)
        _ = try client.answer(
            to: IdempotentRequest.post("/v1/holds", [("unique_id", id), ("reason", reason)]))
        StandardStream.output.write(Printable.text("held \(id)") + "\n")
        return .done
    }

    static func list(_ arguments: Arguments) throws -> ExitCode {
        let client = try HTTPClient(arguments)
        var table = Table([
            ("UNIQUE_ID", .left), ("SINCE", .left), ("AUTHOR", .left), ("REASON", .left),
        ])
        var target = "/v1/holds"
        var pages = PageWatch()
        while true {
            let answer = try JSONAnswer(try client.answer(to: HTTPRequest(target: target)))
            let rows = answer.elements("holds", answer.document.root)
            for row in rows {
                if arguments.isSet("json") { StandardStream.output.write(answer.raw(row) + "\n") }
                table.append([
                    answer.text("unique_id", row), answer.text("since", row),
                    answer.text("author", row), answer.text("reason", row),
                ])
            }
            guard answer.isTrue("more", answer.document.root), let last = rows.last else { break }
            let id = PercentEncoding.encode(answer.text("unique_id", last))
            target = "/v1/holds?after=\(id)"
            try pages.advance(to: id)
        }
        if !arguments.isSet("json") {
            StandardStream.output.write(table.text())
        }
        return .done
    }

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        let id = arguments.positional[0]
        let client = try HTTPClient(arguments)
        _ = try client.answer(
            to: HTTPRequest(
                method: "DELETE", target: "/v1/holds/\(PercentEncoding.encode(id))",
                headers: [IdempotentRequest.key]))
        StandardStream.output.write(Printable.text("no longer held: \(id)") + "\n")
        return .done
    }
}
