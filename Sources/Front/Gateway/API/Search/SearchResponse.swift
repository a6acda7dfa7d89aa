import ExportFormat
import JSON
import PeerWire
package import Records

/// The response to a finished `SearchRun`.
package enum SearchResponse {
    static let schema: Schema = .object([
        .required("results", .array(.either([EventJSON.schema, EventJSON.summary]))),
        .optional("count", .integer()), .required("complete", .flag), .optional("next", .text()),
        .optional("searched", searchedSchema), .optional("expired", ExpiryHorizon.schema),
    ])

    package static func response(
        _ search: SearchRun, requestID: String, now: Instant, _ state: GatewayState
    ) -> Response {
        do throws(Refusal) {
            return try report(of: search, requestID: requestID)
                ?? dated(page(of: search, requestID: requestID, now: now, state), search)
        } catch {
            return dated(state.refuse(error, on: search.surface, requestID: requestID), search)
        }
    }

    /// nil for a search. It needs no state of the gateway, so a worker can make it.
    static func report(of search: SearchRun, requestID: String) throws(Refusal) -> Response? {
        try search.report.map { report throws(Refusal) in
            dated(try report.response(to: search, requestID: requestID), search)
        }
    }

    private static func dated(_ response: Response, _ search: SearchRun) -> Response {
        var response = response
        if let time = search.request.queryTime {
            response.headers.append((RequestedQuery.timeHeader, RFC3339.text(time)))
        }
        return response
    }

    private static func page(
        of search: SearchRun, requestID: String, now: Instant, _ state: GatewayState
    ) -> Response {
        let result: SearchRun.Result = search.finish()
        var names: WriterNames? = WriterNames(for: search.access.credential, now: now, state)
        var body: [UInt8] = []
        Envelope.appendSuccess(
            message: result.isComplete
                ? "Found." : "There is more to read than one answer may: go on with page.after.",
            views: search.views, requestID: requestID, to: &body
        ) { output in
            var object = JSONObjectWriter(to: &output)
            object.name("results", to: &output)
            var array = JSONArrayWriter(to: &output)
            for row in result.rows {
                array.element(to: &output)
                output.append(contentsOf: names?.insert(into: row) ?? row)
            }
            array.close(to: &output)
            if let count = result.count { object.member("count", count, to: &output) }
            object.member("complete", result.isComplete, to: &output)
            if let searched = result.searched { append(searched, in: &object, to: &output) }
            search.horizon?.append(in: &object, to: &output)
            if let next = result.next {
                object.member("next", search.binding.cursor(next), to: &output)
            }
            object.close(to: &output)
        }
        return Response(
            status: 200, contentType: Envelope.contentType, body: body,
            isCompressible: !search.views.hasToken)
    }

    static let searchedSchema: Schema = .object([
        .required("events", .integer()), .required("of", .integer()),
    ])

    /// The member `searched`: how much of the log an incomplete search has read.
    static func append(
        _ searched: (events: UInt64, all: UInt64), in object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        object.name("searched", to: &output)
        var share = JSONObjectWriter(to: &output)
        share.member("events", searched.events, to: &output)
        share.member("of", searched.all, to: &output)
        share.close(to: &output)
    }
}
