import ExportFormat
import JSON
import PeerWire
import Records
import Times

/// The response of `audit_events_fmp/counts`.
struct CountsResponse {
    private static let buckets: Schema = .array(
        .named(
            "CountBucket",
            .object(
                [.required("time", .text())] + SumJSON.members(isBucket: true) + [
                    .optional("start", .time), .optional("end", .time),
                ])))
    private static let groups: Schema = .array(
        .named(
            "CountGroup",
            .object(
                [.required("value", .text())] + SumJSON.members(isBucket: false) + [
                    .optional("buckets", buckets)
                ])))
    private static let names: [String] = CountRequest.attributes.map(\.name)

    static let schema: Schema = .named(
        "Counts",
        .object(
            SumJSON.members(isBucket: false) + [
                .optional("values", .object(names.map { .optional($0, groups) })),
                .optional("others", .object(names.map { .optional($0, .integer()) })),
                .optional("buckets", buckets),
                .required("complete", .flag), .optional("searched", SearchResponse.searchedSchema),
                .optional("too_many_values", .array(.text())), AsOfParameter.member,
                .optional("expired", ExpiryHorizon.schema),
                .optional("may_lack", MissingEvents.schema),
            ]))

    private let aggregate: Aggregate
    private let request: CountRequest
    private let searched: (events: UInt64, all: UInt64)?
    /// The indexes of each attribute's listed values, in order.
    private let listed: [[Int]]
    private let keys: [TimeBuckets.Key]
    /// The cells of each listed value, keyed by its group and then by time bucket.
    private let cells: [Int: [TimeBuckets.Key: Int]]

    /// Refuses if the count has failed, or has too many buckets.
    init(_ search: CountSearch) throws(Refusal) {
        if let refusal = search.refusal { throw refusal }
        let (aggregate, request): (Aggregate, CountRequest) = (search.aggregate, search.request)
        let listed: [[Int]] = aggregate.values.map { Self.list($0, of: aggregate.table, request) }
        let keys: [TimeBuckets.Key] = try BucketList.keys(of: aggregate, request)
        var cells: [Int: [TimeBuckets.Key: Int]] = [:]
        if request.grouping.hasCells {
            cells = aggregate.cells(
                of: zip(aggregate.values, listed).flatMap { $1.map($0.group(at:)) })
            try BucketList.validate(
                listedCells: cells.values.reduce(0) {
                    $0 + (request.hasEmptyBuckets ? keys.count : $1.count)
                })
        }
        self.aggregate = aggregate
        self.request = request
        self.listed = listed
        self.keys = keys
        self.cells = cells
        searched = search.searched
    }

    /// The heaviest values first, and equal ones by their bytes.
    private static func list(_ values: ValueGroups, of table: SumTable, _ request: CountRequest)
        -> [Int]
    {
        let weights: [UInt128] = (0..<values.count).map {
            weight(of: values.group(at: $0), in: table, request.order)
        }
        let sorted: [Int] = weights.indices.sorted {
            weights[$0] == weights[$1]
                ? values.value(at: $0).lexicographicallyPrecedes(values.value(at: $1))
                : weights[$0] > weights[$1]
        }
        return Array(sorted.prefix(request.size))
    }

    private static func weight(of group: Int, in table: SumTable, _ order: CountRequest.Order)
        -> UInt128
    {
        let sum: RunSum = table[group]
        switch order {
        case .count: return UInt128(sum.count)
        case .running: return UInt128(sum.running)
        case .seconds: return sum.microseconds
        case .longest: return UInt128(sum.longest)
        case .average: return sum.microseconds / UInt128(max(sum.finished, 1))
        case .failed: return UInt128(sum.failed)
        case .median: return UInt128(table.percentile(50, of: group) ?? 0)
        case .p95: return UInt128(table.percentile(95, of: group) ?? 0)
        case .last:
            let last: Timestamp = sum.starts?.upperBound ?? .absent
            return UInt128(Int128(last.microseconds) - Int128(Int64.min))
        }
    }

    func response(
        horizon: ExpiryHorizon?, missing: MissingEvents, pastEnd: Sequence?, views: Views,
        requestID: String
    )
        -> Response
    {
        let overflowed: [String] = zip(request.names, aggregate.values).compactMap {
            $1.hasOverflowed ? $0 : nil
        }
        let message: String =
            if searched != nil {
                "The time was over before all was counted."
            } else if !overflowed.isEmpty {
                "There are too many distinct values: the lists may lack frequent ones. Add filters."
            } else {
                "Counted."
            }
        var data = SumJSON.json(0, of: aggregate.total())
        if !listed.isEmpty { data += valueLists }
        data += [
            "buckets": buckets(keys, groups: aggregate.buckets),
            "complete": searched == nil && overflowed.isEmpty,
            "too_many_values": overflowed.isEmpty ? nil : overflowed,
            "as_of": AsOfParameter.json(end: pastEnd),
            "searched": searched.map(SearchResponse.json(searched:)),
            "expired": horizon?.json(missing),
        ]
        data += missing.json
        return Envelope.response(
            data, message: message, views: views, requestID: requestID,
            isCompressible: !views.hasToken)
    }

    /// The members `values` and `others`.
    private var valueLists: JSONObject {
        var lists: JSONObject = [:]
        var unlisted: JSONObject = [:]
        for (attribute, values) in aggregate.values.enumerated() {
            let rows = listed[attribute].map {
                json(value: values.value(at: $0), group: values.group(at: $0))
            }
            let shown: UInt64 = listed[attribute].reduce(0) {
                $0 + UInt64(aggregate.table[values.group(at: $1)].count)
            }
            lists.add(request.names[attribute], rows)
            unlisted.add(request.names[attribute], UInt64(aggregate.runCount) - shown)
        }
        return ["values": lists, "others": unlisted]
    }

    private func json(value: ArraySlice<UInt8>, group: Int) -> JSONObject {
        var row: JSONObject = ["value": String(decoding: value, as: UTF8.self)]
        row += SumJSON.json(group, of: aggregate.table)
        if let own = cells[group] {
            let keys = request.hasEmptyBuckets ? keys : own.keys.sorted()
            row.add("buckets", buckets(keys, groups: own))
        }
        return row
    }

    /// nil if the request has no unit of time. There may be 100,000 buckets, so they share one buffer.
    private func buckets(_ keys: [TimeBuckets.Key], groups: [TimeBuckets.Key: Int]) -> RawJSON? {
        guard let buckets = request.grouping.buckets else { return nil }
        // So many hours or days are not refused, but their response must not grow sevenfold.
        let isTerse: Bool = keys.count > GatewayLimits.countBuckets
        var output: [UInt8] = []
        var array = JSONArrayWriter(to: &output)
        for key in keys {
            array.element(to: &output)
            var row = JSONObjectWriter(to: &output)
            row.member("time", buckets.label(of: key), to: &output)
            if isTerse {
                let count: UInt32 = groups[key].map { aggregate.table[$0].count } ?? 0
                row.member("count", UInt64(count), to: &output)
            } else {
                SumJSON.append(groups[key], of: aggregate.table, in: &row, to: &output)
            }
            if !isTerse, let range = buckets.range(of: key) {
                row.member("start", RFC3339.text(range.lowerBound), to: &output)
                row.member("end", RFC3339.text(range.upperBound), to: &output)
            }
            row.close(to: &output)
        }
        array.close(to: &output)
        return RawJSON(output)
    }
}
