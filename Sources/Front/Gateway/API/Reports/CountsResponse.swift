import JSON
import PeerWire
import Records

/// The response of `audit_events_fmp/counts`.
enum CountsResponse {
    private typealias Group = (value: String, sum: EventSums.Sum)

    private static let sumMembers: [Schema.Member] = [
        .required("count", .integer()), .required("running", .integer()),
        .required("seconds", .number), .optional("longest_seconds", .number),
        .optional("longest_sequence", .integer()),
    ]
    private static let groups: Schema = .array(.object([.required("value", .text())] + sumMembers))

    static let schema: Schema = .object(
        sumMembers + [
            .optional("values", .object(CountRequest.names.map { .optional($0, groups) })),
            .optional("others", .object(CountRequest.names.map { .optional($0, .integer()) })),
            .optional(
                "buckets",
                .array(.object([.required("time", .text()), .required("count", .integer())]))),
            .required("complete", .flag), .optional("searched", SearchResponse.searchedSchema),
            .optional("too_many_values", .array(.text())),
            .optional("expired", ExpiryHorizon.schema),
        ])

    static func response(
        _ search: CountSearch, _ request: CountRequest, horizon: ExpiryHorizon? = nil,
        views: Views, requestID: String
    ) -> Response {
        let searched: (events: UInt64, all: UInt64)? = search.searched
        let overflowed: [Int] = request.attributes.filter {
            search.sums.values[$0].others.count > 0
        }
        let message: String =
            if searched != nil {
                "The time was over before all was counted."
            } else if !overflowed.isEmpty {
                "There are too many distinct values: the lists may lack frequent ones. Add filters."
            } else {
                "Counted."
            }
        var body: [UInt8] = []
        Envelope.appendSuccess(
            message: message, views: views, requestID: requestID, to: &body
        ) { output in
            var object: JSONObjectWriter = JSONObjectWriter(to: &output)
            append(search.sums.total, in: &object, to: &output)
            if !request.attributes.isEmpty {
                appendValues(search.sums, request, in: &object, to: &output)
            }
            if let every = request.every, let zone = request.zone {
                object.name("buckets", to: &output)
                appendBuckets(search.sums.quarters, every, zone, to: &output)
            }
            object.member("complete", searched == nil && overflowed.isEmpty, to: &output)
            if !overflowed.isEmpty {
                object.member(
                    "too_many_values", overflowed.map { CountRequest.names[$0] }, to: &output)
            }
            if let searched { SearchResponse.append(searched, in: &object, to: &output) }
            horizon?.append(in: &object, to: &output)
            object.close(to: &output)
        }
        return Response(
            status: 200, contentType: Envelope.contentType, body: body,
            isCompressible: !views.hasToken)
    }

    /// The members `values` and `others`.
    private static func appendValues(
        _ sums: EventSums, _ request: CountRequest, in object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        var others: [(name: String, sum: EventSums.Sum)] = []
        object.name("values", to: &output)
        var values: JSONObjectWriter = JSONObjectWriter(to: &output)
        for attribute in request.attributes {
            values.name(CountRequest.names[attribute], to: &output)
            let all: [Group] = sums.values[attribute].all.sorted {
                let left: UInt128 = weight($0.sum, request.order)
                let right: UInt128 = weight($1.sum, request.order)
                return left == right
                    ? $0.value.utf8.lexicographicallyPrecedes($1.value.utf8) : left > right
            }
            var array: JSONArrayWriter = JSONArrayWriter(to: &output)
            for (value, sum) in all.prefix(request.size) {
                array.element(to: &output)
                var row: JSONObjectWriter = JSONObjectWriter(to: &output)
                row.member("value", value, to: &output)
                append(sum, in: &row, to: &output)
                row.close(to: &output)
            }
            array.close(to: &output)
            var rest: EventSums.Sum = sums.values[attribute].others
            for (_, sum) in all.dropFirst(request.size) { rest += sum }
            others.append((CountRequest.names[attribute], rest))
        }
        values.close(to: &output)
        object.name("others", to: &output)
        var unlisted: JSONObjectWriter = JSONObjectWriter(to: &output)
        for (name, sum) in others {
            unlisted.name(name, to: &output)
            JSONWriter.append(sum.count, to: &output)
        }
        unlisted.close(to: &output)
    }

    /// Values are sorted by it, highest first.
    private static func weight(_ sum: EventSums.Sum, _ order: CountRequest.Order) -> UInt128 {
        switch order {
        case .count: UInt128(sum.count)
        case .running: UInt128(sum.running)
        case .seconds: sum.microseconds
        case .longest: UInt128(sum.longest)
        case .average: sum.hasFinished ? sum.microseconds / UInt128(sum.count - sum.running) : 0
        }
    }

    private static func append(
        _ sum: EventSums.Sum, in object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        object.member("count", sum.count, to: &output)
        object.member("running", sum.running, to: &output)
        object.name("seconds", to: &output)
        appendSeconds(microseconds: sum.microseconds, to: &output)
        guard sum.hasFinished else { return }
        object.name("longest_seconds", to: &output)
        appendSeconds(microseconds: UInt128(sum.longest), to: &output)
        object.member("longest_sequence", sum.longestAt.value, to: &output)
    }

    /// With three decimal places.
    private static func appendSeconds(microseconds: UInt128, to output: inout [UInt8]) {
        let milliseconds: Substring = "\(microseconds / 1_000 % 1_000 + 1_000)".dropFirst()
        output += Array("\(microseconds / 1_000_000).\(milliseconds)".utf8)
    }

    /// Adds up quarter hours to the local hours or days of `zone`.
    private static func appendBuckets(
        _ quarters: [Int64: UInt64], _ every: CountRequest.Every, _ zone: ZoneRules,
        to output: inout [UInt8]
    ) {
        var counts: [String: UInt64] = [:]
        for (quarter, count) in quarters {
            let start: Timestamp = Timestamp(microseconds: quarter * EventSums.quarterMicroseconds)
            let text: String = RFC3339.text(start, secondsAhead: zone.secondsAhead(at: start))
            // A date, or an hour with its offset from UTC.
            let label: String =
                every == .day
                ? String(text.prefix(10))
                : "\(text.prefix(10))T\(text.dropFirst(11).prefix(2)):00:00\(text.suffix(6))"
            counts[label, default: 0] += count
        }
        var array: JSONArrayWriter = JSONArrayWriter(to: &output)
        for (time, count) in counts.sorted(by: { $0.key < $1.key }) {
            array.element(to: &output)
            var object: JSONObjectWriter = JSONObjectWriter(to: &output)
            object.member("time", time, to: &output)
            object.member("count", count, to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
    }
}
