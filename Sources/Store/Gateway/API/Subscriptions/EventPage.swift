import Bytes
import ExportFormat
import JSON
import PeerWire
import Records

/// The next events of a subscription, as one JSON object.
package struct EventPage: Sendable {
    /// Rows of a subscription's page without `limit`.
    static let defaultSize: Int = 1_000
    /// The largest `limit` of a subscription's page.
    static let largestSize: Int = 10_000
    /// Bytes of rows in a subscription's page. The row that would exceed it begins the next page. A reader
    /// needs about seven times as much memory, and should stay under 100 MB.
    static let byteLimit: Int = 8 * 1_024 * 1_024
    /// Seconds of `wait` for a subscription's page. A lease is good for that long after the request.
    static let longestWait: UInt64 = 30

    static let schema: Schema = .named(
        "SubscriptionPage",
        .object([
            .required(
                "events",
                .array(
                    .named(
                        "SubscriptionRow", .either([EventJSON.schema, RemovalsParameter.rowSchema]))
                )),
            .optional("sequence", .integer()),
            .optional("expired", ExpiryHorizon.schema), .required("lease", .hexadecimal(32)),
            .required("generation", .integer()), .required("caught_up", .flag),
            .optional("may_lack", MissingEvents.schema),
        ]))

    let reader: Identifier
    private let generation: RowGeneration
    let size: Int
    /// Whether acknowledging a restart row moves the subscription to 0. If not, the page's `sequence`
    /// stops before that row, because a leader of 0.7.0 would let the position pass it.
    var canRestart: Bool = true
    /// Nanoseconds for which events are looked for among many others.
    private static let searchNanoseconds: UInt64 = 2_000_000_000
    /// Where the log has no more, it waits so long for an event.
    let waitsUntil: Instant
    private let searchesUntil: Instant
    private var hasBegun = false
    private var count = 0
    private var byteCount: Int = 0
    /// The sequence of the first row that the page's `sequence` leaves out.
    private var next: UInt64?

    init(
        reader: Identifier, generation: RowGeneration, size: Int, waiting nanoseconds: UInt64,
        now: Instant
    ) {
        self.reader = reader
        self.generation = generation
        self.size = size
        waitsUntil = now.advanced(byNanoseconds: nanoseconds)
        searchesUntil = max(waitsUntil, now.advanced(byNanoseconds: Self.searchNanoseconds))
    }

    /// The rows to ask a node for. One more than fit shows where the next page begins.
    var wantedCount: UInt32 { UInt32(size - count + 1) }

    /// `isAtEnd`: the log has nothing more yet.
    func isOver(isAtEnd: Bool, now: Instant) -> Bool {
        next != nil || now >= searchesUntil || isAtEnd && (count > 0 || now >= waitsUntil)
    }

    /// Appends rows, each ended by a line feed, until one has no room. A restart row gets a page of
    /// its own: a reader that was slow with earlier rows could empty a copy that another has rebuilt.
    mutating func append(_ rows: Span<UInt8>, to output: inout [UInt8]) {
        begin(&output)
        var start = 0
        while start < rows.count, next == nil {
            let end = rows.lineFeed(from: start, end: rows.count)
            let row = rows.extracting(start..<end)
            let isRestart = RemovalRow.kind(ofRow: row) == .restart
            if count == size || count > 0 && (isRestart || byteCount + row.count > Self.byteLimit) {
                next = RowSequence(row).value
            } else {
                JSONWriter.appendRaw(count == 0 ? "\n" : ",\n", to: &output)
                output.append(row)
                count += 1
                byteCount += row.count
                if isRestart { next = RowSequence(row).value + (canRestart ? 1 : 0) }
            }
            start = end + 1
        }
    }

    private mutating func begin(_ output: inout [UInt8]) {
        if !hasBegun { JSONWriter.appendRaw("{\"events\":[", to: &output) }
        hasBegun = true
    }

    /// Appends the end. Everything in front of `place` was looked at, unless an event had no room.
    mutating func finish(
        before place: Sequence, isAtEnd: Bool, horizon: ExpiryHorizon? = nil,
        missing: MissingEvents = [],
        _ output: inout [UInt8]
    ) {
        begin(&output)
        JSONWriter.appendRaw("\n],", to: &output)
        let isCaughtUp = isAtEnd && next == nil
        let next = next ?? place.value
        if next > 0 {
            JSONWriter.appendRaw("\"sequence\":", to: &output)
            JSONWriter.append(next - 1, to: &output)
            output.append(UInt8(ascii: ","))
        }
        if let horizon {
            JSONWriter.appendRaw("\"expired\":", to: &output)
            horizon.json().appendJSON(to: &output)
            output.append(UInt8(ascii: ","))
        }
        if !missing.isEmpty {
            output += "\"may_lack\":[\"\(missing.names.joined(separator: "\",\""))\"],".utf8
        }
        JSONWriter.appendRaw("\"lease\":\"", to: &output)
        reader.appendHex(to: &output)
        output += "\",\"generation\":\(generation.number),\"caught_up\":\(isCaughtUp)}\n".utf8
    }
}

extension RowGeneration {
    /// A subscription's `generation` in the API.
    var number: Int64 { createdAt.microseconds }
}
