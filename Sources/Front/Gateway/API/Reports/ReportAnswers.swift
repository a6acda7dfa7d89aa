import JSON
import PeerWire
import Records

// What reports answer. Hours and days are those of the clocks of a time zone.

extension GatewayCore {
    func answer(
        _ search: CountSearch, _ request: CountRequest, views: Views, requestID: String
    ) -> Answer {
        let searched = search.searched
        let overflowed = request.attributes.filter { search.sums.values[$0].others.count > 0 }
        let message =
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
            var object = JSONObjectWriter(to: &output)
            Self.append(search.sums.total, in: &object, to: &output)
            if !request.attributes.isEmpty {
                Self.append(search.sums, request, in: &object, to: &output)
            }
            if let every = request.every, let zone = request.zone {
                object.name("buckets", to: &output)
                Self.append(search.sums.quarters, every, zone, to: &output)
            }
            object.member("complete", searched == nil && overflowed.isEmpty, to: &output)
            if !overflowed.isEmpty {
                object.member(
                    "too_many_values", overflowed.map { CountRequest.names[$0] }, to: &output)
            }
            if let searched {
                object.name("searched", to: &output)
                var share = JSONObjectWriter(to: &output)
                share.member("events", searched.events, to: &output)
                share.member("of", searched.all, to: &output)
                share.close(to: &output)
            }
            object.close(to: &output)
        }
        return Answer(
            status: 200, contentType: Envelope.contentType, body: body,
            isPackable: !views.hasToken)
    }

    private static func append(
        _ sums: EventSums, _ request: CountRequest, in object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        var others: [(name: String, sum: EventSums.Sum)] = []
        object.name("values", to: &output)
        var values = JSONObjectWriter(to: &output)
        for attribute in request.attributes {
            values.name(CountRequest.names[attribute], to: &output)
            var rest = sums.values[attribute].others
            let all = sums.values[attribute].all.sorted {
                let (left, right) = (request.order.weight($0.sum), request.order.weight($1.sum))
                return left == right
                    ? $0.value.utf8.lexicographicallyPrecedes($1.value.utf8) : left > right
            }
            var array = JSONArrayWriter(to: &output)
            for (value, sum) in all.prefix(request.size) {
                array.element(to: &output)
                var row = JSONObjectWriter(to: &output)
                row.member("value", value, to: &output)
                append(sum, in: &row, to: &output)
                row.close(to: &output)
            }
            array.close(to: &output)
            for (_, sum) in all.dropFirst(request.size) { rest += sum }
            others.append((CountRequest.names[attribute], rest))
        }
        values.close(to: &output)
        object.name("others", to: &output)
        var left = JSONObjectWriter(to: &output)
        for (name, sum) in others {
            left.name(name, to: &output)
            JSONWriter.append(sum.count, to: &output)
        }
        left.close(to: &output)
    }

    private static func append(
        _ sum: EventSums.Sum, in object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        object.member("count", sum.count, to: &output)
        object.member("running", sum.running, to: &output)
        object.name("seconds", to: &output)
        JSONWriter.append(microseconds: sum.microseconds, to: &output)
        guard sum.hasFinished else { return }
        object.name("longest_seconds", to: &output)
        JSONWriter.append(microseconds: UInt128(sum.longest), to: &output)
        object.member("longest_sequence", sum.longestAt.value, to: &output)
    }

    private static func append(
        _ quarters: [Int64: UInt64], _ every: CountRequest.Every, _ zone: ZoneRules,
        to output: inout [UInt8]
    ) {
        var counts: [String: UInt64] = [:]
        for (quarter, count) in quarters {
            let moment = Timestamp(microseconds: quarter * EventSums.quarterMicroseconds)
            let ahead = zone.secondsAhead(at: moment)
            let text = RFC3339.text(moment, secondsAhead: ahead)
            // A date, and where hours are counted the hour with what it is ahead of UTC.
            let label =
                every == .day
                ? String(text.prefix(10))
                : "\(text.prefix(10))T\(text.dropFirst(11).prefix(2)):00:00\(text.suffix(6))"
            counts[label, default: 0] += count
        }
        var array = JSONArrayWriter(to: &output)
        for (time, count) in counts.sorted(by: { $0.key < $1.key }) {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("time", time, to: &output)
            object.member("count", count, to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
    }

    func answer(_ search: VolumeSearch) -> Answer {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.name("buckets", to: &body)
        var array = JSONArrayWriter(to: &body)
        for (time, sequence) in search.moments.dropLast() {
            array.element(to: &body)
            var bucket = JSONObjectWriter(to: &body)
            bucket.member("time", RFC3339.text(time), to: &body)
            bucket.member("sequence", sequence.value, to: &body)
            bucket.close(to: &body)
        }
        array.close(to: &body)
        if let last = search.moments.last {
            object.member("until", last.sequence.value, to: &body)
            object.member("recorded_until", RFC3339.text(last.time), to: &body)
        }
        object.close(to: &body)
        return Self.json(body)
    }
}

extension CountRequest.Order {
    /// Of a value: the highest come first.
    fileprivate func weight(_ sum: EventSums.Sum) -> UInt128 {
        switch self {
        case .count: UInt128(sum.count)
        case .running: UInt128(sum.running)
        case .seconds: sum.microseconds
        case .longest: UInt128(sum.longest)
        case .average: sum.hasFinished ? sum.microseconds / UInt128(sum.count - sum.running) : 0
        }
    }
}

extension JSONWriter {
    /// Seconds with three digits behind the point.
    fileprivate static func append(microseconds: UInt128, to output: inout [UInt8]) {
        let milliseconds = "\(microseconds / 1_000 % 1_000 + 1_000)".dropFirst()
        output += Array("\(microseconds / 1_000_000).\(milliseconds)".utf8)
    }
}
