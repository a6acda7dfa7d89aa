import Records
package import Times

/// A time in a query that has no offset, and so depends on the reader's zone.
package struct LocalTime: Equatable, Sendable {
    private static let latest: Timestamp = CivilTime.writable.upperBound.advanced(
        byMicroseconds: -1)

    /// The value as it was typed.
    package let text: String
    /// The value's place in the query, in Unicode scalars.
    fileprivate let place: Range<Int>
    private let comparison: QueryComparison?
    /// An instant or a whole day, in microseconds.
    private let period: ClosedRange<Int64>

    init(_ value: QueryScanner.Value, _ comparison: QueryComparison?, _ period: ClosedRange<Int64>)
    {
        (text, place) = (value.text, value.start..<value.end)
        (self.comparison, self.period) = (comparison, period)
    }

    /// A value that means the same in every zone.
    fileprivate func exactText(in zone: ZoneRules) -> String {
        let (first, last) = (text(of: period.lowerBound, zone), text(of: period.upperBound, zone))
        return switch comparison {
        case nil: "(>=\(first) <=\(last))"
        case .greaterOrEqual, .less: first
        case .greater, .lessOrEqual: last
        }
    }

    private func text(of microseconds: Int64, _ zone: ZoneRules) -> String {
        let time = min(Timestamp(microseconds: microseconds), Self.latest)
        return RFC3339.exactText(time, secondsAhead: zone.secondsAhead(at: time))
    }
}

extension TypedQuery {
    /// The text with an offset in each time; nil if each has one. `zone` is the one in which it was read.
    package func withExactTimes(in zone: ZoneRules) -> String? {
        guard !query.localTimes.isEmpty, let scanner = try? QueryScanner(text) else { return nil }
        return scanner.replacing(query.localTimes.map { ($0.place, $0.exactText(in: zone)) })
    }
}
