import Bytes
package import CommandLine
import JSON
import Linux

/// `daybook hold add | list | count | delete`: events of which nothing may be taken away.
package enum HoldCommand {
    package static let commands: [Command] = [
        Command(
            words: ["hold", "add"], operands: "[UNIQUE_ID]", operandCount: 1, isLastOptional: true,
            summary: "place a legal hold, which keeps an event and its history from being deleted",
            details: """
                With --case, the hold covers every event that meets all the conditions given, also
                those that arrive later. Without conditions it covers all events. The command
                prints how many stored events it covers now.

                --since and --before go by start_time, so they also find imported history. An event
                is held with its whole history if any revision meets the conditions.

                A TIME begins with the year. Without an offset, it is in this machine's time zone.
                """,
            flags: Flag.connection + [.reason, CaseHoldCommand.name] + CaseHoldCommand.scopeFlags,
            examples: [
                "daybook hold add nightly-import-17 --reason 'case 4711'",
                "daybook hold add --reason audit -- --an-id-with-dashes",
                "daybook hold add --case 4711 --script Payroll --since 2026-03-01 --reason audit",
            ], run: add),
        Command(
            words: ["hold", "list"], summary: "list legal holds",
            flags: Flag.connection + [.toggle("cases", "list the holds for cases instead"), .json],
            examples: ["daybook hold list", "daybook hold list --cases --json"], run: list),
        Command(
            words: ["hold", "count"], operands: "CASE", operandCount: 1,
            summary: "count the stored events that a hold for a case covers",
            flags: Flag.connection + [.json],
            examples: ["daybook hold count 4711", "daybook hold count 4711 --json"],
            run: CaseHoldCommand.count),
        Command(
            words: ["hold", "delete"], aliases: ["remove"], operands: "[UNIQUE_ID]",
            operandCount: 1,
            isLastOptional: true, summary: "release a legal hold",
            flags: Flag.connection + [CaseHoldCommand.name],
            examples: [
                "daybook hold delete nightly-import-17",
                "daybook hold delete nightly-import-17 --token-file admin-token",
                "daybook hold delete --case 4711",
            ], isDestructive: { _ in true }, run: delete),
    ]

    static func add(_ arguments: Arguments) throws -> ExitCode {
        let name: String? = try CaseHoldCommand.caseName(arguments)
        guard let reason = arguments.value("reason") else {
            throw UsageError("--reason is missing")
        }
        if let name { return try CaseHoldCommand.add(name, reason: reason, arguments) }
        let id = arguments.positional[0]
        let client = try HTTPClient(arguments)
        _ = try client.answer(
            to: IdempotentRequest.post("/v1/holds", ["unique_id": id, "reason": reason]))
        StandardStream.output.write(Printable.text("held \(id)") + "\n")
        // An id may be held before its event arrives, so a mistyped one cannot be refused.
        do {
            _ = try client.answer(
                to: HTTPRequest(target: "/v1/events/\(PercentEncoding.encode(id))"))
        } catch {
            let warning =
                "warning: the hold may cover nothing, because no event with this unique_id "
                + "could be read: \(error)"
            StandardStream.error.write(Printable.text(warning) + "\n")
        }
        return .done
    }

    static func list(_ arguments: Arguments) throws -> ExitCode {
        if arguments.isSet("cases") { return try CaseHoldCommand.list(arguments) }
        let client = try HTTPClient(arguments)
        var table = Table([
            ("UNIQUE_ID", .left), ("SINCE", .left), ("AUTHOR", .left), ("REASON", .left),
        ])
        try pages(client) { answer, rows in
            for row in rows {
                if arguments.isSet("json") { StandardStream.output.write(answer.raw(row) + "\n") }
                table.append([
                    answer.text("unique_id", row), answer.text("since", row),
                    answer.text("author", row), answer.text("reason", row),
                ])
            }
        }
        if !arguments.isSet("json") {
            StandardStream.output.write(table.text())
            CaseHoldCommand.mention(client)
        }
        return .done
    }

    /// Visits all holds on single events.
    static func pages(_ client: HTTPClient, _ visit: Listing.Visitor) throws {
        var target = "/v1/holds"
        var watch = PageWatch()
        while true {
            let answer = try JSONAnswer(try client.answer(to: HTTPRequest(target: target)))
            let rows = answer.elements("holds", answer.document.root)
            try visit(answer, rows)
            guard answer.isTrue("more", answer.document.root), let last = rows.last else { return }
            let id = PercentEncoding.encode(answer.text("unique_id", last))
            target = "/v1/holds?after=\(id)"
            try watch.advance(to: id)
        }
    }

    static func delete(_ arguments: Arguments) throws -> ExitCode {
        if let name = try CaseHoldCommand.caseName(arguments) {
            return try CaseHoldCommand.delete(name, arguments)
        }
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
