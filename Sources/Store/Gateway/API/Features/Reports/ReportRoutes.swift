import Bytes
import HTTPWire
import PeerWire
import Queries
import Records

/// Sums over events.
enum ReportRoutes {
    static let all: [Route] = [counts, volume]

    static let counts: Route = .init(
        compatible: "audit_events_fmp", "counts",
        summary: "Count events and sum their durations, by attribute or by time",
        permittedBy: "index",
        parameters: EventSelection.countParameters + [
            .optional(.by, .texts), .optional(.every, .slug), .optional(.valueBuckets, .flag),
            .optional(.emptyBuckets, .flag), .optional(.timeZone, .slug),
            .optional(.filtersInTimeZone, .flag), .optional(.sortBy, .slug),
            .optional(.pageSize, .integer), .optional(.pageSeconds, .integer),
            AsOfParameter.compatible, .optional(.skipDamaged, .flag),
            .optional(.percentiles, .flag),
        ], data: CountsResponse.schema
    ) { request, bytes, state, _ throws(Refusal) in
        try countSearch(&request, bytes, state)
    }

    static let volume: Route = .init(
        [.get, .head], "/v1/volume", summary: "Show how many events were recorded over time",
        permission: ("events", "replay"), query: period + [buckets],
        response: .json(VolumeSearch.schema)
    ) { request, _, state, _ throws(Refusal) in
        .readLog(try volumeSearch(request, state))
    }

    private static let period: [NativeParameter] =
        EventCondition.all.filter { "\($0.name)".hasPrefix("recorded_") }.map(\.parameter)
    private static let buckets: NativeParameter = .query(
        "buckets", .number(VolumeSearch.largestCount),
        "the number of intervals in the period; 60 by default")

    private static func countSearch(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let inTimeZone: Bool = request.parameters.flag(.filtersInTimeZone) ?? false
        var (filter, wanted): (EventFilter, IndexRequest) = EventSelection.countFilter(
            &request, bytes, inTimeZone: inTimeZone, state)
        wanted.seconds = UInt64(request.parameters.number(.pageSeconds, in: 1...60, bytes) ?? 60)
        var count: CountRequest = CountRequest.read(
            &request.parameters, bytes, for: request.credential.application, state)
        wanted.skipsDamage = request.parameters.flag(.skipDamaged) ?? false
        (count.since, count.until) = (filter.since, filter.untilTime)
        request.parameters.readViews()
        let access = try EventAccess(request.credential, to: wanted.eventUse, state)
        try access.limit(&filter)
        try request.parameters.validateInDeclaredOrder()
        let recording = RecordingTimes(state, now: request.time.wall)
        try recording.resolve(&filter)
        let search = CountSearch(count)
        try BucketList.validateSize(of: search.aggregate, count)
        return SearchRun(
            search, filter, wanted, access, surface: .compatible,
            views: request.views(state), now: request.time.now
        ).plan(asOf: try recording.resolve(wanted.asOf))
    }

    /// The volume counts every application's events, so the reader must reach them all.
    private static func volumeSearch(
        _ request: Request, _ state: GatewayState
    ) throws(Refusal) -> SearchRun {
        var faults: [ParameterFault] = []
        let filter: EventFilter = EventSelection.filter(
            request.query, request.times(state), &faults)
        let count: UInt64 = request.query.sequence("buckets", &faults)?.value ?? 60
        if !(1...VolumeSearch.largestCount).contains(count) {
            let detail: String = "1 to \(VolumeSearch.largestCount)"
            faults.append(ParameterFault("buckets", .notAllowed, detail))
        }
        let access = try EventAccess(
            request.credential, to: .replay(.auditEvents), state)
        if access.reach.auditEvents != .all {
            throw Refusal(
                .permissionDenied, "This counts all events: events/replay needs the scope `all`.")
        }
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let now: Timestamp = request.time.wall
        var search = VolumeSearch(
            count: Int(count), since: filter.recordedSince,
            until: min(filter.recordedUntil ?? now, now))
        try search.follow(RecordingTimes(state, now: now))
        return SearchRun(search, access, now: request.time.now)
    }
}
