import Bytes
package import CommandLine
import JSON
import Linux

/// `daybook history`: all revisions of one event.
package enum HistoryCommand {
    package static let commands: [Command] = [
        Command(
            words: ["history"], operands: "UNIQUE_ID", operandCount: 1,
            summary: "show who changed an event, when, and what they changed",
            details: """
                Lists every revision of the event.
                `daybook search` finds the UNIQUE_ID.
                In a pipe each revision is one line with more columns, without what it changed.
                """,
            flags: [
                .json,
                .toggle(
                    "stale",
                    "with several servers: answer even if most are down; may miss recent changes"),
            ] + Flag.connection,
            examples: [
                "daybook history nightly-import-17", "daybook history --json nightly-import-17",
                "daybook history --json -- --an-id-with-dashes",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let client = try HTTPClient(arguments)
        let id = PercentEncoding.encode(arguments.positional[0])
        var target = "/v1/events/\(id)?history=true"
        if arguments.isSet("stale") { target += "&stale=true" }
        let body: [UInt8]
        do throws(CommandFailure) {
            body = try client.answer(to: HTTPRequest(target: target))
        } catch {
            guard error.isNotFound else { throw error }
            throw CommandFailure(
                error.code,
                "\(error). To find events that contain this text: daybook search "
                    + ShellWord.quoted(arguments.positional[0]))
        }
        if arguments.isSet("json") {
            StandardStream.output.write(body)
        } else if StandardStream.output.isTerminal {
            StandardStream.output.write(try changes(body).text(width: .max))
        } else {
            StandardStream.output.write(try table(body).text())
        }
        return .done
    }

    /// Each revision with its writer, and below it what differs from the revision before.
    private static func changes(_ rows: [UInt8]) throws(CommandFailure) -> Table {
        var table = Table([
            ("REVISION", .left), ("RECORDED AT", .left), ("OUTCOME", .left), ("WRITTEN BY", .left),
            ("SEQUENCE", .left),
        ])
        var earlier: (revision: UInt64, values: EventValues) = (0, EventValues())
        for line in rows.split(separator: 0x0A) {
            let row = try JSONAnswer(Array(line))
            let root: Int = row.document.root
            var remarks: [String] = removal(row).map { [$0] } ?? []
            let revision: UInt64 = UInt64(row.text("revision", root)) ?? 0
            if row.text("current", root) == "false" {
                remarks.append(
                    row.isTrue("alerts_suppressed", root) || row.isTrue("compacted", root)
                        ? "(this revision arrived after a newer one, and changed nothing)"
                        : "(this start arrived after its stop, and changed nothing)")
                if revision > 0, revision - 1 == earlier.revision { earlier.revision = revision }
            } else if remarks.isEmpty {
                let values = EventValues(row)
                // After a gap, a difference may be the work of a revision that is gone.
                let follows: Bool = revision > 0 && revision - 1 == earlier.revision
                remarks = values.changes(since: follows ? earlier.values : EventValues())
                if !follows {
                    remarks.insert("(all values, because the revision before is gone)", at: 0)
                }
                earlier = (revision, values)
            }
            table.append(
                [
                    row.text("revision", root), EventTimes.short(row.text("recorded_at", root)),
                    row.text("outcome", root),
                    row.optionalText("written_by_name", root) ?? row.text("written_by", root),
                    row.text("sequence", root),
                ], remarks: remarks)
        }
        return table
    }

    private static func removal(_ row: JSONAnswer) -> String? {
        row.isTrue("erased", row.document.root)
            ? "(erased)" : row.isTrue("compacted", row.document.root) ? "(compacted away)" : nil
    }

    /// The rows, one JSON object a line, as the table that programs read from a pipe.
    static func table(_ rows: [UInt8]) throws(CommandFailure) -> Table {
        var table = Table([
            ("REVISION", .right), ("SEQUENCE", .right), ("RECORDED AT", .left), ("STARTED", .left),
            ("LASTED", .right), ("OUTCOME", .left), ("WRITTEN BY", .left), ("NAME", .left),
            ("NOTES", .left),
        ])
        for line in rows.split(separator: 0x0A) {
            let answer = try JSONAnswer(Array(line))
            let root = answer.document.root
            let isOlder =
                answer.isTrue("alerts_suppressed", root) && answer.text("current", root) == "false"
            let notes = (isOlder ? "(not current) " : "") + answer.text("notes", root)
            table.append([
                answer.text("revision", root), answer.text("sequence", root),
                EventTimes.local("recorded_at", root, answer), EventTimes.started(root, answer),
                EventTimes.lasted(root, answer), answer.text("outcome", root),
                answer.text("written_by", root),
                answer.text("written_by_name", root), removal(answer) ?? notes,
            ])
        }
        return table
    }
}
