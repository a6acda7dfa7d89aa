import ExportFormat
import JSON
import Ledger
import PeerWire
import Queries
import Records
import Times

/// The `q` of an erasure. No request with one records its text.
struct ErasureQuery {
    let expression: QueryExpression
    let quoted: QuotedText
    /// With every operator, and with absolute times.
    let understood: String
    /// The same with stars at both ends of each text, so that it also matches inside words.
    let widened: String

    /// Refuses a blank query, which would match every event, and one that may be misunderstood.
    init(
        _ text: String, now: Timestamp, _ request: Request, _ state: GatewayState
    ) throws(Refusal) {
        let times: TimeReading = request.times(state)
        let typed: TypedQuery
        do throws(QueryError) {
            typed = try TypedQuery(text, now: now, times: times, isErasure: true)
        } catch {
            throw Refusal.judging([ParameterFault(.query, error)])
        }
        if let hint = typed.hint { throw Refusal.judging([ParameterFault(.query, hint)]) }
        let query = typed.query
        guard !typed.reliesOnPrecedence else {
            let detail =
                "AND binds tighter than OR, so this means \(query.expression.text(times)): write the parentheses"
            throw Refusal.judging([ParameterFault("q", .unrecognized, detail)])
        }
        if let detail = query.ambiguity {
            throw Refusal.judging([ParameterFault("q", .notATime, detail)])
        }
        guard !query.isBlank else {
            throw Refusal.judging([ParameterFault("q", .empty, "at least one condition")])
        }
        expression = query.expression
        understood = expression.text(times, wordEnds: \.wordEnds)
        widened = expression.text(times) { _ in [] }
        quoted = QuotedText(query: text, query.expression)
    }

    /// The condition for the `search.term` of an erasure. Refuses a blank one.
    static func condition(
        forTerm term: String, in attributes: TextCondition.Attributes = .all
    ) throws(Refusal) -> TextCondition {
        guard let condition = TextCondition(erasing: term, in: attributes) else {
            throw Refusal.judging([ParameterFault("search.term", .empty, "at least one character")])
        }
        return condition
    }

    /// Only those who may erase can search without a record of their query.
    static func authorize(_ request: Request) throws(Refusal) {
        try Authorization.authorize(request.credential.authority, ("audit_events_fmp", "erase"))
    }

    static let planSchema: Schema = .object([
        .required("query_time", .time), .required("texts", .array(.text())),
        .required("plan", .object([], isOpen: true)), .required("understood", .text()),
        .required("widened", .text()),
    ])

    /// The response to `POST /v1/erasures/plan`, whose body was read.
    static func plan(_ request: inout Request, _ state: GatewayState) throws(Refusal) -> Response {
        let text: String = request.parameters.text(.query) ?? ""
        try request.parameters.validateInDeclaredOrder()
        let now: Timestamp = request.time.wall
        let query = try ErasureQuery(text, now: now, request, state)
        return .json([
            "query_time": now, "texts": query.quoted.texts, "understood": query.understood,
            "widened": query.widened, "plan": ErasurePlan(query.expression).root.json,
        ])
    }

    /// The search for `POST /v1/erasures/preview`, whose body was read.
    static func preview(_ request: inout Request, _ state: GatewayState) throws(Refusal)
        -> SearchRun
    {
        let access = try EventAccess(request.credential, to: .replay(.auditEvents), state)
        let text = request.parameters.text(.query) ?? ""
        try request.parameters.validateInDeclaredOrder()
        let query = try ErasureQuery(text, now: request.time.wall, request, state)
        try access.validate(query.expression)
        return SearchRun(ErasurePreview(query), access, now: request.time.now)
    }

    static let listingParameters: [NativeParameter] = [
        .query("q", .text, "the query of the plan"),
        .query("query_time", .time, "the moment that the plan's response names"),
        .query("part", .number(UInt64(UInt16.max)), "the number of a part of the plan"),
        .sequence("from", "the first sequence"),
        .sequence("until", "stop before this sequence, which also decides the newest revisions"),
        .query("keep_alive", .flag, "send an empty line after 15 seconds of silence"),
    ]

    /// The replay for `GET /v1/erasures/matches`.
    static func listing(_ request: Request, _ state: GatewayState) throws(Refusal) -> ReplayPlan {
        try authorize(request)
        let access = try EventAccess(
            request.credential, to: .replay(.auditEvents), state)
        let parameters: NativeQuery = request.query
        var faults: [ParameterFault] = []
        let now: Timestamp =
            RequestedQuery.time(parameters.word("query_time"), &faults) ?? request.time.wall
        let index: UInt64 = parameters.sequence("part", &faults)?.value ?? 0
        let from: Sequence = parameters.sequence("from", &faults) ?? .zero
        let until: Sequence? = parameters.sequence("until", &faults)
        var form = StreamForm(keepsAlive: parameters.flag("keep_alive", &faults))
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let query = try ErasureQuery(
            parameters.word("q") ?? "", now: now, request, state)
        try access.validate(query.expression)
        let parts: [ErasurePlan.Part] = ErasurePlan(query.expression).parts
        guard index < UInt64(parts.count) else {
            throw Refusal.judging([ParameterFault("part", .notAllowed, "0 to \(parts.count - 1)")])
        }
        form.isErasureListing = true
        let slice = parts[Int(index)].request(reach: access.reach, from: from, until: until)
        return ReplayPlan(
            access: access, slice: slice, newest: nil, form: form, follow: false, stale: false,
            after: nil)
    }
}
