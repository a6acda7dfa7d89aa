import Bytes
import HTTPWire
import Ledger
import PeerWire
import Records
import Times

/// Legal holds for a case. They have routes of their own, because clients of `/v1/holds` take every
/// row and name there for a unique_id.
enum CaseHoldRoutes {
    static let all: [Route] = [list, add, count, remove]

    private static let name: NativeParameter = .path(
        "name", of: .keptByNodes, "the name of the case, percent-encoded")

    static let list: Route = .init(
        [.get, .head], "/v1/case-holds", summary: "List the legal holds for cases",
        permission: ("holds", "index"), response: .json(CaseHoldJSON.listSchema)
    ) { request, _, _, _ in
        .cluster(.caseHolds, author: request.credential.id)
    }

    static let add: Route = .init(
        [.post], "/v1/case-holds",
        summary: "Hold the events of an application, a script and a period, also future ones",
        permission: ("holds", "create"), body: .parameters,
        parameters: [
            .required(.name, .name), .required(.reason, .text(CaseHold.reasonBytes)),
            .optional(.application, .slug),
            .optional(.scriptName, .text(Limits.longStringBytes)),
            .optional(.recordedSince, .text(64)), .optional(.recordedUntil, .text(64)),
            .optional(.since, .text(64)), .optional(.before, .text(64)),
        ], response: .json(RetentionJSON.heldSchema(true))
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        let caller = request.credential.application
        let hold = try readHold(&request.parameters, in: caller, state)
        let recording = RecordingTimes(state, now: request.time.wall)
        if let time = hold.scope.recordedSince {
            try recording.validate(time, in: "recorded_since")
        }
        if let time = hold.scope.recordedUntil {
            try recording.validate(time, in: "recorded_until")
        }
        return .command(
            request.command(
                .addCaseHold(hold), auditedAs: "case_holds/create",
                subject: String(decoding: hold.name, as: UTF8.self),
                details: CaseHoldJSON.json(hold), bytes))
    }

    static let count: Route = .init(
        [.get, .head], "/v1/case-holds/{name}",
        summary: "Count the stored events that a hold for a case covers, page by page",
        permission: ("holds", "index"),
        query: [name, .sequence("from", "the `next` of the previous page")],
        response: .json(CaseHoldJSON.coverageSchema)
    ) { request, bytes, _, _ throws(Refusal) in
        var faults: [ParameterFault] = []
        let from: Sequence = request.query.sequence("from", &faults) ?? .zero
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        return .cluster(
            .coverage(ofCase: try readName(request, bytes), from: from),
            author: request.credential.id)
    }

    static let remove: Route = .init(
        [.delete], "/v1/case-holds/{name}", summary: "Release a legal hold for a case",
        permission: ("holds", "delete"), query: [name], options: .destructive,
        response: .json(RetentionJSON.heldSchema(false))
    ) { request, bytes, state, _ throws(Refusal) in
        let name: [UInt8] = try readName(request, bytes)
        return .command(
            request.command(
                .removeCaseHold(name: name), auditedAs: "case_holds/delete",
                subject: String(decoding: name, as: UTF8.self), bytes))
    }

    private static func readHold(
        _ parameters: inout ParameterReader, in callerApplication: String, _ state: GatewayState
    ) throws(Refusal) -> CaseHold {
        let name: String = parameters.text(.name) ?? ""
        let reason: String = parameters.text(.reason) ?? ""
        var application: HoldScope.Application?
        if let slug = parameters.text(.application) {
            application = state.directory?.application(slug).map {
                HoldScope.Application(slug: Array($0.slug.utf8), number: $0.number)
            }
            if application == nil {
                parameters.fault(.application, .unrecognized, "no such application")
            }
        }
        let script: [UInt8]? = parameters.text(.scriptName).map { Array($0.utf8) }
        let recorded = readPeriod(.recordedSince, .recordedUntil, TimeReading(), &parameters)
        // A local time means the same here as in the start_time of the application's events.
        let owner = application.map { String(decoding: $0.slug, as: UTF8.self) }
        let times = state.times(of: owner ?? callerApplication)
        let started = readPeriod(.since, .before, times, &parameters)
        try parameters.validate()
        let scope = HoldScope(
            application: application, scriptName: script, recordedSince: recorded.start,
            recordedUntil: recorded.end, startedSince: started.start, startedBefore: started.end)
        return CaseHold(name: Array(name.utf8), scope: scope, reason: reason)
    }

    private static func readPeriod(
        _ startName: ParameterName, _ endName: ParameterName, _ times: TimeReading,
        _ parameters: inout ParameterReader
    ) -> (start: Timestamp?, end: Timestamp?) {
        let start = readTime(startName, times, &parameters)
        let end = readTime(endName, times, &parameters)
        if let start, let end, end <= start {
            parameters.fault(endName, .notAllowed, "a time after \(startName.text)")
        }
        return (start, end)
    }

    /// The year comes first, so that day and month cannot be confused.
    private static func readTime(
        _ name: ParameterName, _ times: TimeReading, _ parameters: inout ParameterReader
    ) -> Timestamp? {
        guard let text = parameters.text(name).map({ Array($0.utf8) }) else { return nil }
        if text.firstIndex(of: UInt8(ascii: "-")) == 4,
            let written = try? WrittenTime(text.span, 0..<text.count),
            let time = try? times.moment(written)
        {
            return time
        }
        parameters.fault(name, .notATime, "a time such as 2026-03-01 or 2026-03-01T08:00:00Z")
        return nil
    }

    private static func readName(_ request: Request, _ bytes: Span<UInt8>) throws(Refusal)
        -> [UInt8]
    {
        let name: [UInt8] = try request.pathParameter(bytes)
        guard name.count <= Limits.shortStringBytes,
            UTF8Validation.firstDefect(name.span, in: 0..<name.count) == nil
        else {
            let detail: String = "\(Limits.shortStringBytes) bytes of UTF-8 at most"
            throw Refusal.judging([ParameterFault("name", .notAllowed, detail)])
        }
        return name
    }
}
