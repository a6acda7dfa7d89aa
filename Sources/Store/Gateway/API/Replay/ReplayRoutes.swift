import Bytes
import ExportFormat
import HTTPWire
import Ledger
import PeerWire
import Records
import Times

/// Reading the log in sequence order.
enum ReplayRoutes {
    static let all: [Route] = [replay]

    static let replay: Route = .init(
        [.get, .head], "/v1/events", summary: "Stream events in sequence order",
        permission: ("events", "replay"),
        query: [StartParameter.native] + EventSelection.parameters.dropFirst() + [
            .query(
                "newest", .number(UInt64(UInt32.max)), "start with this many of the last events"),
            .query(
                "purpose", .words(ErasureListing.purposes),
                "list unique_ids as an erasure does; the filter is recorded unless the caller may erase"
            ),
            .query("follow", .flag, "keep the stream open and send new events"),
            .query(
                "removals", .flag, "add rows that say which events to delete from a copy"),
            .query("keep_alive", .flag, "send an empty line after 15 seconds of silence"),
            .query(
                "format", .words(["ndjson", "cloudevents"]),
                "ndjson by default; cloudevents wraps each row in a CloudEvent"),
            FieldsParameter.native, .after, .stale,
        ], options: [.streaming, .staleWithoutLeader],
        response: .media("application/x-ndjson") + .media("text/event-stream"), extraStatuses: [204]
    ) { request, bytes, state, _ throws(Refusal) in
        try plan(request, bytes, state)
    }

    private static func plan(
        _ request: Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let query: NativeQuery = request.query
        let credential: Credential = request.credential
        var faults: [ParameterFault] = []
        var form: StreamForm = form(request, bytes, &faults)
        let (lastEvent, resumedAt): (Sequence?, Timestamp?) = lastEventID(
            request.head, bytes, &faults)
        let start = lastEvent == nil ? StartParameter(inQueryOf: request, &faults, state) : nil
        let from: Sequence = lastEvent?.advanced(by: 1) ?? start?.sequence ?? .zero
        let until: Sequence? = query.sequence("until", &faults)
        let times: TimeReading = request.times(state)
        var filter: EventFilter = EventSelection.filter(query, times, &faults)
        form.query = EventSelection.requireQuery(
            of: request, resumedAt: resumedAt, times, in: &filter, &faults,
            isErasure: query.word("purpose") != nil)
        filter.resources = EventSelection.resources(query, &faults)
        let newest: UInt32? = query.sequence("newest", &faults).map { UInt32(clamping: $0.value) }
        let follow: Bool = query.flag("follow", &faults)
        let stale: Bool = query.flag("stale", &faults)
        let after: Sequence? = query.after(isStale: stale, &faults)
        if query.word("purpose") != nil {
            try ErasureListing.narrow(&filter, by: query, until: until, &faults)
            // Without permission to erase, this is an ordinary replay, which is recorded with its
            // conditions.
            form.isErasureListing = (try? ErasureQuery.authorize(request)) != nil
        }
        let access = try EventAccess(credential, to: .replay(filter.resources), state)
        try access.limit(&filter)
        let includesRemoved: Bool = query.flag("include_removed", &faults)
        filter.wantsRemovals = query.flag("removals", &faults)
        form.fields = FieldsParameter.read(query, for: filter, &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        try RecordingTimes(state, now: resumedAt ?? request.time.wall).resolve(&filter)
        var slice = SliceRequest(
            from: from, until: until, form: includesRemoved ? .export : .rows,
            byteLimit: GatewayLimits.pageBytes, filter: filter)
        slice.export.includesRemoved = includesRemoved
        slice.fields = form.fields ?? .all
        form.foundStart = request.memo.start?.sequence
        form.omitsNames = !slice.fields.contains(.writtenByName)
        let plan = ReplayPlan(
            access: access, slice: slice, newest: lastEvent == nil ? newest : nil, form: form,
            follow: follow, stale: stale, after: after, lastEvent: lastEvent)
        if filter.wantsRemovals { try RemovalsParameter.validate(plan, request, bytes, state) }
        return start?.search ?? .readLog(plan)
    }

    private static func form(
        _ request: Request, _ bytes: Span<UInt8>, _ faults: inout [ParameterFault]
    ) -> StreamForm {
        let format: String? = request.query.word("format")
        if let format, !["ndjson", "cloudevents"].contains(format) {
            faults.append(ParameterFault("format", .unrecognized, "ndjson or cloudevents"))
        }
        var form = StreamForm(
            isEventStream: EventStream.isAccepted(request.head, bytes),
            isCloudEvents: format == "cloudevents",
            keepsAlive: request.query.flag("keep_alive", &faults))
        form.hasClosingRow =
            !form.isEventStream && request.head.preference("closing-row", in: bytes) != nil
        return form
    }

    /// The last event that a reconnecting EventSource saw, and the moment of its relative times. They
    /// override `from`, `newest` and `query_time`.
    private static func lastEventID(
        _ head: HTTPHead, _ bytes: Span<UInt8>, _ faults: inout [ParameterFault]
    ) -> (Sequence?, Timestamp?) {
        guard let value = head.value("last-event-id", in: bytes), !value.isEmpty else {
            return (nil, nil)
        }
        let (digits, time): (String, Timestamp?) = RequestedQuery.splitSuffix(
            String(decoding: bytes.copy(value), as: UTF8.self))
        guard let last = UInt64(digits), last < Sequence.greatest.value else {
            faults.append(ParameterFault("Last-Event-ID", .wrongType, "the id of an event"))
            return (nil, nil)
        }
        return (Sequence(last), time)
    }
}
