import Bytes
import ExportFormat
import JSON
package import PeerWire
package import Records

/// The response to a read of one event or its history, made from a node's reply.
package enum ReadResponse {
    /// `rows` has one revision per line.
    package static func response(
        _ head: RowsHead, rows: [UInt8], _ read: ReadPlan, requestID: String, now: Instant,
        _ state: GatewayState
    ) -> Response {
        if let refusal = refusal(of: read.after, head) {
            return state.refuse(refusal, on: read.surface, requestID: requestID)
        }
        // An event outside the reader's reach looks like one that does not exist.
        guard head.outcome == .found, !rows.isEmpty else {
            return missing(head, rows: rows, read, requestID: requestID, state)
        }
        guard head.next >= head.end else {
            let fault = ParameterFault(
                "unique_id", .tooLong,
                "its history is too long for one answer: GET /v1/events?unique_id= replays it")
            return state.refuse(Refusal.judging([fault]), on: read.surface, requestID: requestID)
        }
        let results: [ArraySlice<UInt8>] =
            WriterNames.named(rows, for: read.access.credential, now: now, state)
            .split(separator: 0x0A)
        if let refusal = read.refusalOfOlder, read.revision != revision(of: results[0]) {
            return state.refuse(refusal, on: read.surface, requestID: requestID)
        }
        let missing = read.history ? Self.missing(fromHistory: results, head) : []
        var response: Response =
            read.surface == .native
            ? native(results, history: read.history)
            : compatible(results, missing, read, requestID: requestID)
        response.headers = staleHeaders(head, isStale: read.stale)
        if read.surface == .native { response.headers += missing.headers }
        return response
    }

    /// Refuses an `after` that not even the leader has recorded.
    package static func refusal(of after: Sequence?, _ head: RowsHead) -> Refusal? {
        guard let after, after >= head.end else { return nil }
        return Refusal.judging([
            ParameterFault("after", .unknownID, "nothing is recorded under this sequence yet")
        ])
    }

    /// `Daybook-Stale-Age`, for a read with `stale=true`.
    package static func staleHeaders(_ head: RowsHead, isStale: Bool) -> [(StaticString, String)] {
        guard isStale else { return [] }
        let seconds: Double = Double(head.staleMilliseconds) / 1_000
        return [("Daybook-Stale-Age", "\(seconds)")]
    }

    /// A history has a row for each stub, and expired revisions leave a gap in its numbers.
    private static func missing(fromHistory rows: [ArraySlice<UInt8>], _ head: RowsHead)
        -> MissingEvents
    {
        var missing: MissingEvents = rows.contains(where: isCompacted) ? .compacted : []
        if head.horizon != nil, let last = rows.last.flatMap(revision), last.value > rows.count {
            missing.insert(.expired)
        }
        return missing
    }

    private static func isCompacted(_ row: ArraySlice<UInt8>) -> Bool {
        guard let parsed = try? JSONAnswer(parsing: ErasureListing.withoutContent(Array(row)))
        else { return false }
        return parsed.isTrue("compacted", parsed.document.root)
    }

    private static func native(_ results: [ArraySlice<UInt8>], history: Bool) -> Response {
        guard history else { return .json(Array(results[0])) }
        var body: [UInt8] = []
        for row in results {
            body.append(contentsOf: row)
            body.append(0x0A)
        }
        return Response(
            status: 200, contentType: "application/x-ndjson", body: body, isCompressible: true)
    }

    private static func compatible(
        _ results: [ArraySlice<UInt8>], _ missing: MissingEvents, _ read: ReadPlan,
        requestID: String
    ) -> Response {
        var body: [UInt8] = []
        Envelope.appendSuccess(
            message: "Found.", views: read.views, requestID: requestID, to: &body
        ) { output in
            guard read.history else { return output.append(contentsOf: results[0]) }
            var object = JSONObjectWriter(to: &output)
            object.name("results", to: &output)
            JSONWriter.appendRaw("[", to: &output)
            for (index, row) in results.enumerated() {
                if index > 0 { output.append(UInt8(ascii: ",")) }
                output.append(contentsOf: row)
            }
            JSONWriter.appendRaw("]", to: &output)
            object.members(of: missing.json, to: &output)
            object.close(to: &output)
        }
        return Response(
            status: 200, contentType: Envelope.contentType, body: body,
            isCompressible: !read.views.hasToken)
    }

    /// The event does not exist, or is damaged; then `rows` describes the damage.
    private static func missing(
        _ head: RowsHead, rows: [UInt8], _ read: ReadPlan, requestID: String, _ state: GatewayState
    ) -> Response {
        if head.outcome == .damaged {
            return state.refuse(
                Refusal(damage: rows),
                on: read.surface, requestID: requestID)
        }
        let expiry: String = head.horizon.map { "; \($0.warning)" } ?? ""
        if read.surface == .native {
            return .problem(404, "not-found", "No event has this unique_id\(expiry).", requestID)
        }
        let parameter: String = read.revision == nil ? "unique_id" : "revision"
        return state.refuse(
            Refusal.judging([ParameterFault(parameter, .unknownID, "no such event\(expiry)")]),
            on: .compatible, requestID: requestID)
    }

    /// nil for an erased event.
    private static func revision(of slice: ArraySlice<UInt8>) -> Revision? {
        let row: [UInt8] = Array(slice)
        var document = JSONDocument()
        guard (try? document.parse(row.span)) != nil,
            let node = document.member("revision", of: document.root, in: row.span),
            let revision = document.integer(node, from: row.span)
        else { return nil }
        return Revision(UInt32(clamping: revision))
    }
}
