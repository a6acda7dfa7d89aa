import Ledger
import PeerWire
import Records
import Times

/// How a count groups and sorts events.
struct CountRequest {
    enum Every: String, CaseIterable {
        case minute, hour, day, week, month

        var unit: TimeBuckets.Unit {
            switch self {
            case .minute: .minute
            case .hour: .hour
            case .day: .day
            case .week: .week
            case .month: .month
            }
        }
    }

    enum Order: String, CaseIterable {
        case count, running, seconds, longest, average, failed, median, p95, last
    }

    static let attributes: [(name: String, attribute: AttributeValue.Attribute)] = [
        ("script_name", .scriptName), ("host_name", .hostName), ("file_name", .fileName),
        ("application", .application), ("updated_in", .updatedIn),
    ]

    var grouping: Grouping = .init()
    /// The names of the grouping's attributes.
    var names: [String] = []
    var order: Order = .count
    /// The number of values listed for each attribute.
    var size: Int = 100
    var hasEmptyBuckets: Bool = false
    /// The filter's bounds of start_time, between which empty buckets are listed.
    var since: Timestamp?
    var until: Timestamp?

    /// Adds errors to `parameters`. The time zone defaults to that of `application`.
    static func read(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, for application: String,
        _ state: GatewayState
    ) -> CountRequest {
        var request = CountRequest()
        for name in parameters.texts(.by, bytes) ?? [] where !request.names.contains(name) {
            guard let known = attributes.first(where: { $0.name == name }) else {
                parameters.fault(.by, .unrecognized, attributes.map(\.name).joined(separator: ", "))
                continue
            }
            request.names.append(name)
            request.grouping.attributes.append(known.attribute)
        }
        let every: Every? =
            parameters.set[.every] == .absent ? nil : parameters.choice(.every, Every.day)
        request.order = parameters.choice(.sortBy, Order.count)
        request.size =
            parameters.number(.pageSize, in: 1...1_000, bytes).map(Int.init) ?? request.size
        let zone: String =
            parameters.text(.timeZone)
            ?? state.conventions(of: application).timeZone
        if let rules = state.zones[zone] {
            request.grouping.buckets = every.map { TimeBuckets($0.unit, in: rules) }
        } else {
            let hint: String = state.zones.nearest(to: zone).map { ", such as \($0)" } ?? ""
            parameters.fault(.timeZone, .unrecognized, "a name of the tz database\(hint)")
        }
        request.grouping.hasCells =
            parameters.flag(.valueBuckets) == true && every != nil && !request.names.isEmpty
        request.hasEmptyBuckets = parameters.flag(.emptyBuckets) == true && every != nil
        request.grouping.hasPercentiles = parameters.flag(.percentiles) ?? true
        if !request.grouping.hasPercentiles, request.order == .median || request.order == .p95 {
            parameters.fault(
                .percentiles, .notAllowed, "sort.by=\(request.order.rawValue) needs them")
        }
        return request
    }

    /// Whether the limits on buckets and cells apply. Plain counts by hour or day have none.
    var limitsBuckets: Bool {
        guard let unit = grouping.buckets?.unit else { return false }
        return unit != .hour && unit != .day || grouping.hasCells || hasEmptyBuckets
    }
}
