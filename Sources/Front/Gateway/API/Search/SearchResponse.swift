import ExportFormat
import JSON
import PeerWire
import Queries
package import Records

/// The response to a finished `SearchRun`.
package enum SearchResponse {
    static let schema: Schema = .object([
        .required("results", .array(.either([EventJSON.schema, EventJSON.summary]))),
        .optional("count", .integer()), .required("complete", .flag), .optional("next", .text()),
        .optional("searched", searchedSchema), .optional("expired", ExpiryHorizon.schema),
        .optional("may_lack", MissingEvents.schema),
        .optional("read_as", .text()), AsOfParameter.member,
        .optional("hint", .object([.required("message", .text()), .optional("query", .text())])),
    ])

    package static func response(
        _ search: SearchRun, requestID: String, now: Instant, _ state: GatewayState
    ) -> Response {
        do throws(Refusal) {
            return try report(of: search, requestID: requestID)
                ?? page(of: search, requestID: requestID, now: now, state)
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

    private static func dated(_ response: Response, _ search: SearchRun, isEmpty: Bool = false)
        -> Response
    {
        var response = response
        response.headers += AsOfParameter.headers(end: search.pastEnd)
        response.headers += WrittenByParameter.headers(of: search.filter)
        // Older gateways ignore the parameter, so clients look for this confirmation.
        if search.request.revisions == .any {
            response.headers.append(("Daybook-Revisions", "any"))
        }
        if let time = search.request.queryTime {
            let remark = search.request.typedQuery?.remark(isResultEmpty: isEmpty)
            response.headers += RequestedQuery.headers(time: time, remark: remark)
        }
        return response
    }

    private static func page(
        of search: SearchRun, requestID: String, now: Instant, _ state: GatewayState
    ) -> Response {
        let result: SearchRun.Result = search.finish()
        var names: WriterNames? = WriterNames(for: search.access.credential, now: now, state)
        let isEmpty =
            result.rows.isEmpty && result.isComplete && search.request.after == nil
            && search.request.skipped == 0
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
            search.horizon?.append(search.missing, in: &object, to: &output)
            search.missing.append(in: &object, to: &output)
            AsOfParameter.append(end: search.pastEnd, in: &object, to: &output)
            if let next = result.next {
                object.member("next", search.binding.cursor(next), to: &output)
            }
            if let query = search.request.typedQuery {
                append(query, isEmpty: isEmpty, in: &object, to: &output)
            }
            object.close(to: &output)
        }
        let response = Response(
            status: 200, contentType: Envelope.contentType, body: body,
            isCompressible: !search.views.hasToken)
        return dated(response, search, isEmpty: isEmpty)
    }

    /// The members `read_as` and `hint`.
    private static func append(
        _ query: TypedQuery, isEmpty: Bool, in object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        if query.isTranslated { object.member("read_as", query.text, to: &output) }
        guard let hint = query.hint(isResultEmpty: isEmpty) else { return }
        object.name("hint", to: &output)
        var members = JSONObjectWriter(to: &output)
        members.member("message", hint.message, to: &output)
        if let corrected = hint.query { members.member("query", corrected, to: &output) }
        members.close(to: &output)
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
