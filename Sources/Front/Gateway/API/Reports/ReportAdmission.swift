import Bytes
import Ledger
import PeerWire
import Records

/// How events are told apart and put in order in a report.
struct CountRequest {
    enum Every: String, CaseIterable { case hour, day }
    enum Order: String, CaseIterable { case count, running, seconds, longest, average }

    /// Of `EventSums.attributes`.
    var attributes: [Int] = []
    var every: Every?
    var zone: ZoneRules?
    var order = Order.count
    /// Values of each attribute.
    var size = 100

    static let names = ["script_name", "host_name", "file_name", "application", "updated_in"]
}

extension GatewayCore {
    mutating func admitCounts(
        _ route: Route, _ credential: Credential, _ bytes: Span<UInt8>
    ) throws(Refusal) -> Admission {
        beginFaults()
        var wanted = IndexRequest()
        wanted.term = text(.searchTerm, of: route) ?? ""
        wanted.attributes = texts(.searchAttributes, bytes)
        wanted.filters = texts(.filters, bytes, limit: IndexRequest.filterLimit) ?? []
        wanted.seconds = UInt64(number(.pageSeconds, in: 1...60, bytes) ?? 60)
        let times = times(of: credential.application)
        var filter = searchFilter(wanted, times)
        var request = CountRequest()
        for name in texts(.by, bytes) ?? [] {
            guard let place = CountRequest.names.firstIndex(of: name) else {
                fault(.by, .unrecognized, CountRequest.names.joined(separator: ", "))
                continue
            }
            if !request.attributes.contains(place) { request.attributes.append(place) }
        }
        if set[.every] != .absent { request.every = choice(.every, CountRequest.Every.day) }
        request.order = choice(.sortBy, CountRequest.Order.count)
        request.size = Int(number(.pageSize, in: 1...1_000, bytes) ?? 100)
        let name =
            text(.timeZone, of: route)
            ?? directory?.application(credential.application)?.times.timeZone ?? "UTC"
        request.zone = zones[name]
        if request.zone == nil {
            let near = zones.nearest(to: name).map { ", such as \($0)" } ?? ""
            fault(.timeZone, .unrecognized, "a name of the tz database\(near)")
        }
        reading.readViews(set)
        let access = try access(credential, to: .index)
        filter.reach = access.reach
        try judgeFaults(inOrderOf: route)
        return .index(
            SearchRun(
                .counts(CountSearch(), request), filter, wanted, access, surface: .compatible,
                views: views(credential), now: moment.now))
    }

    /// It counts what everybody recorded.
    mutating func admitVolume(
        _ credential: Credential, _ query: NativeQuery
    ) throws(Refusal) -> Admission {
        var faults: [ParameterFault] = []
        let filter = filter(query, times(of: credential.application), &faults)
        let count = sequence(query, "buckets", &faults)?.value ?? 60
        if !(1...VolumeSearch.largestCount).contains(count) {
            let detail = "1 to \(VolumeSearch.largestCount)"
            faults.append(ParameterFault("buckets", .notAllowed, detail))
        }
        let access = try access(credential, to: .replay(.auditEvents))
        if knowsOwners, access.reach.auditEvents != .all {
            throw Refusal(
                .permissionDenied, "This counts all events: events/replay must reach all of them.")
        }
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let search = VolumeSearch(
            count: Int(count), since: filter.recordedSince,
            until: min(filter.recordedUntil ?? moment.wall, moment.wall))
        return .index(
            SearchRun(
                .volume(search), filter, IndexRequest(), access, surface: .native, views: Views(),
                now: moment.now))
    }
}
