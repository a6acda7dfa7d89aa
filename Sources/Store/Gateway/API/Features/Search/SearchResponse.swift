import ExportFormat
import JSON
import PeerWire
import Queries
package import Records

/// The response to a finished `SearchRun`.
package enum SearchResponse {
    static let schema: Schema = .named(
        "SearchPage",
        .object([
            .required(
                "results",
                .array(.named("FoundEvent", .either([EventJSON.schema, EventJSON.summary])))),
            .optional("count", .integer()), .required("complete", .flag),
            .optional("next", .text()),
            .optional("searched", searchedSchema), .optional("expired", ExpiryHorizon.schema),
            .optional("may_lack", MissingEvents.schema),
            .optional("read_as", .text()), AsOfParameter.member,
            .optional(
                "hint",
                .named(
                    "SearchHint",
                    .object([.required("message", .text()), .optional("query", .text())]))),
        ]))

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
            object.members(of: summary(of: result, search, isEmpty: isEmpty), to: &output)
            object.close(to: &output)
        }
        let response = Response(
            status: 200, contentType: Envelope.contentType, body: body,
            isCompressible: !search.views.hasToken)
        return dated(response, search, isEmpty: isEmpty)
    }

    /// The members of a page that follow its rows.
    private static func summary(of result: SearchRun.Result, _ search: SearchRun, isEmpty: Bool)
        -> JSONObject
    {
        let query = search.request.typedQuery
        let hint = query?.hint(isResultEmpty: isEmpty)
        var object: JSONObject = [
            "count": result.count, "complete": result.isComplete,
            "searched": result.searched.map(json(searched:)),
            "expired": search.horizon?.json(search.missing),
        ]
        object += search.missing.json
        object += [
            "as_of": AsOfParameter.json(end: search.pastEnd),
            "next": result.next.map { search.binding.cursor($0) },
            "read_as": query?.isTranslated == true ? query?.text : nil,
            "hint": hint.map { JSONObject(["message": $0.message, "query": $0.query]) },
        ]
        return object
    }

    static let searchedSchema: Schema = .named(
        "SearchProgress",
        .object([
            .required("events", .integer()), .required("of", .integer()),
        ]))

    /// How much of the log an incomplete search has read.
    static func json(searched: (events: UInt64, all: UInt64)) -> JSONObject {
        ["events": searched.events, "of": searched.all]
    }
}
