import Bytes
import JSON
import Linux

/// `daybook history`: all revisions of one event.
package enum HistoryCommand {
    package static let commands: [Command] = [
        Command(
            words: ["history"], operands: "UNIQUE_ID", operandCount: 1,
            summary: "show all revisions of one event",
            flags: Flag.connection + [
                .json,
                .toggle("stale", "read from one node without a majority; may miss recent events"),
            ],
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
        let body = try client.answer(to: HTTPRequest(target: target))
        if arguments.isSet("json") {
            StandardStream.output.write(body)
        } else {
            StandardStream.output.write(try table(body).text())
        }
        return .done
    }

    /// The rows, one JSON object a line, as a table.
    static func table(_ rows: [UInt8]) throws(CommandFailure) -> Table {
        var table = Table([
            ("REVISION", .right), ("SEQUENCE", .right), ("RECORDED AT", .left), ("STARTED", .left),
            ("LASTED", .right), ("OUTCOME", .left), ("WRITTEN BY", .left), ("NAME", .left),
            ("NOTES", .left),
        ])
        for line in rows.split(separator: 0x0A) {
            let answer = try JSONAnswer(Array(line))
            let root = answer.document.root
            let gone =
                answer.isTrue("erased", root)
                ? "(erased)" : answer.isTrue("compacted", root) ? "(compacted away)" : nil
            table.append([
                answer.text("revision", root), answer.text("sequence", root),
                EventTimes.local("recorded_at", root, answer), EventTimes.started(root, answer),
                EventTimes.lasted(root, answer), answer.text("outcome", root),
                answer.text("written_by", root),
                answer.text("written_by_name", root), gone ?? answer.text("notes", root),
            ])
        }
        return table
    }
}
