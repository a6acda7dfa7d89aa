import Ledger
import Records

/// How a count groups and sorts events.
struct CountRequest {
    enum Every: String, CaseIterable { case hour, day }
    enum Order: String, CaseIterable { case count, running, seconds, longest, average }

    static let names: [String] = [
        "script_name", "host_name", "file_name", "application", "updated_in",
    ]

    /// Indexes into `names` and `EventSums.attributes`.
    var attributes: [Int] = []
    var every: Every?
    var zone: ZoneRules?
    var order: Order = .count
    /// The number of values listed for each attribute.
    var size: Int = 100

    /// Adds errors to `parameters`. The time zone defaults to that of `application`.
    static func read(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, for application: String,
        _ state: GatewayState
    ) -> CountRequest {
        var request: CountRequest = CountRequest()
        for name in parameters.texts(.by, bytes) ?? [] {
            guard let index = names.firstIndex(of: name) else {
                parameters.fault(.by, .unrecognized, names.joined(separator: ", "))
                continue
            }
            if !request.attributes.contains(index) { request.attributes.append(index) }
        }
        if parameters.set[.every] != .absent {
            request.every = parameters.choice(.every, Every.day)
        }
        request.order = parameters.choice(.sortBy, Order.count)
        request.size =
            parameters.number(.pageSize, in: 1...1_000, bytes).map(Int.init) ?? request.size
        let zone: String =
            parameters.text(.timeZone)
            ?? state.directory?.application(application)?.times.timeZone ?? "UTC"
        request.zone = state.zones[zone]
        if request.zone == nil {
            let hint: String = state.zones.nearest(to: zone).map { ", such as \($0)" } ?? ""
            parameters.fault(.timeZone, .unrecognized, "a name of the tz database\(hint)")
        }
        return request
    }
}
