import Bytes
import CommandLine
import JSON
import Records

/// A page of a subscription. A gateway puts each row on a line of its own, so no row is parsed.
struct SubscriptionPage {
    private static let opening: [UInt8] = Array(#"{"events":["#.utf8)

    /// The rows as NDJSON.
    private(set) var lines: [UInt8] = []
    /// The sequence of the first `restart` row.
    private(set) var restartSequence: UInt64?
    /// The page without its rows.
    let summary: JSONAnswer

    var hasRestart: Bool { restartSequence != nil }

    init(_ body: [UInt8]) throws(CommandFailure) {
        let bytes = body.span
        var start = Self.opening.count + 1
        guard body.starts(with: Self.opening + [0x0A]) else {
            throw CommandFailure(.notReady, "the response is no page: is this a daybook gateway?")
        }
        lines.reserveCapacity(body.count)
        while start < bytes.count, bytes[start] == UInt8(ascii: "{") {
            let end = bytes.lineFeed(from: start, end: bytes.count)
            let row = bytes.extracting(
                start..<(bytes[end - 1] == UInt8(ascii: ",") ? end - 1 : end))
            if RemovalRow.kind(ofRow: row) == .restart, restartSequence == nil {
                let restart = try JSONAnswer(Array(body[start..<start + row.count]))
                restartSequence = UInt64(restart.text("sequence", restart.document.root)) ?? 0
            }
            lines.append(row)
            lines.append(0x0A)
            start = end + 1
        }
        summary = try JSONAnswer(Self.opening + body.dropFirst(start))
        guard summary.elements("events", summary.document.root).isEmpty else {
            throw CommandFailure(.notReady, "the rows of the page are not on lines of their own")
        }
    }
}
