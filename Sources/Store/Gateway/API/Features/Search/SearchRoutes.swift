import Bytes
import Ledger
import PeerWire
import Queries
import Records
import Times

/// Searching the newest revisions of events.
enum SearchRoutes {
    static let all: [Route] = [index]

    private static let history: [RouteParameter] = [
        AsOfParameter.compatible, .optional(.revisions, .slug),
    ]

    static let index: Route = .init(
        compatible: "audit_events_fmp", "index", summary: "Search the newest revisions of events",
        parameters: RouteParameter.index.map { $0.name == .view ? .optional(.view, .rowView) : $0 }
            + [.optional(.pageSeconds, .integer), .optional(.skipDamaged, .flag)]
            + EventSelection.queryParameters
            + history,
        data: SearchResponse.schema
    ) { request, bytes, state, _ throws(Refusal) in
        try search(&request, bytes, state)
    }

    private static func search(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        var wanted: IndexRequest = IndexRequest.read(
            &request.parameters, bytes, sorts: SearchOrder.allCases.map(\.rawValue),
            attributes: TextCondition.Attributes.named.map(\.name))
        wanted.seconds = request.parameters.number(.pageSeconds, in: 1...60, bytes).map(UInt64.init)
        wanted.skipsDamage = request.parameters.flag(.skipDamaged) ?? false
        let now: Timestamp = wanted.after.flatMap(SearchBinding.queryTime(in:)) ?? request.time.wall
        EventSelection.readQuery(&request.parameters, now: now, into: &wanted)
        let times: TimeReading = request.times(state)
        var filter: EventFilter = EventSelection.searchFilter(&request.parameters, &wanted, times)
        let moment = AsOfParameter.text(&request.parameters, bytes)
        wanted.asOf = AsOfParameter.moment(moment, now: now, times, &request.parameters.faults)
        wanted.revisions = request.parameters.choice(.revisions, wanted.revisions)
        let access = try EventAccess(request.credential, to: wanted.eventUse, state)
        try access.limit(&filter)
        var selection = filter.checksummed
        if wanted.eventUse != .index {
            selection += "/\(wanted.revisions.rawValue)/\(moment ?? "")".utf8
        }
        var binding = SearchBinding(
            cluster: state.settings.clusterTag, search: CRC32C.checksum(selection.span),
            sort: wanted.sortBy.flatMap(SearchOrder.init) ?? .sequence,
            isFalling: wanted.order == .desc)
        binding.queryTime = wanted.queryTime
        binding.key = cursorKey(for: request.credential, state)
        if let cursor = wanted.after { binding.validate(cursor) }
        let position: SearchPosition? = wanted.after.flatMap(binding.position)
        validatePaging(wanted, from: position, sort: binding.sort, &request.parameters)
        try request.parameters.validateInDeclaredOrder()
        let recording = RecordingTimes(state, now: now)
        try recording.resolve(&filter)
        let search = SearchRun(
            filter, wanted, access, from: position, binding: binding, views: request.views(state),
            now: request.time.now)
        // A cursor carries the moment that the first page found.
        return search.plan(asOf: position == nil ? try recording.resolve(wanted.asOf) : nil)
    }

    /// `position` is that of the request's cursor, if it has a valid one.
    private static func validatePaging(
        _ wanted: IndexRequest, from position: SearchPosition?, sort: SearchOrder,
        _ parameters: inout ParameterReader
    ) {
        if wanted.after != nil, position == nil {
            parameters.fault(.pageAfter, .unrecognized, IndexRequest.cursorDetail)
        }
        if let position, wanted.wantsCount, position.count == nil {
            parameters.fault(
                .count, .notAllowed,
                "ask for it with the first page: its cursors go on with the count")
        }
        if sort == .start, wanted.after == nil, wanted.skipped + wanted.size > SearchRun.sortedRows
        {
            parameters.fault(
                .pageNumber, .tooLong,
                "\(SearchRun.sortedRows) rows of a sort by start_time; go on with page.after")
        }
    }

    /// The key that signs cursors. nil if the reader may see the history of all that it finds.
    ///
    /// It is the hash of the secret of the cluster's first token: every gateway has it, also after that
    /// token is revoked, and no route shows it.
    private static func cursorKey(for credential: Credential, _ state: GatewayState) -> [UInt8]? {
        let history: Reach? = credential.authority.reach("audit_events_fmp", "history")
        guard history != .all,
            history != credential.authority.reach("audit_events_fmp", "index")
        else { return nil }
        return state.directory?.firstToken?.secretDigest
    }
}
