package import Records
import Times

package typealias DateOrder = TimeConventions.DateOrder

/// Evidence of the order of day and month in the dates of one application's events.
struct DateEvidence {
    /// A time as it stands in the file.
    struct Sample: CustomStringConvertible {
        let line: UInt64
        let text: String

        var description: String { "“\(text)” in line \(line)" }
    }

    /// The application's setting, or the order that the user gave instead.
    let expected: DateOrder
    /// For each order, the first date that can only be read in it.
    private(set) var requires: [DateOrder: Sample] = [:]
    /// The first date that is a different day in each order.
    private(set) var ambiguous: Sample?
    /// The first date that is yet another day if it begins with its year, such as 26/11/02.
    private var shortYear: Sample?
    private var excludesYearFirst = false

    init(expected: DateOrder) { self.expected = expected }

    var isEmpty: Bool { requires.isEmpty && ambiguous == nil }

    /// The order that all dates fit, if some date fits no other.
    var onlyOrder: (order: DateOrder, sample: Sample)? {
        guard requires.count == 1, let (order, sample) = requires.first, order != .yearFirst else {
            return nil
        }
        return (order, sample)
    }

    /// A date that may begin with its year, in a file that is not month first as it was expected to be.
    var possiblyYearFirst: Sample? {
        guard expected == .monthFirst, !excludesYearFirst, onlyOrder?.order == .dayFirst else {
            return nil
        }
        return shortYear
    }

    /// Takes an event's start time and, if it has one, its stop time. Invalid times show nothing.
    mutating func add(_ texts: [[UInt8]], line: UInt64) {
        let times = Self.parsed(texts)
        guard times.count == texts.count, !times.isEmpty else { return }
        func sample(_ index: Int) -> Sample {
            Sample(line: line, text: String(decoding: texts[index], as: UTF8.self))
        }
        let monthFirst = Self.moments(times, .monthFirst)
        if expected == .yearFirst, case let own = Self.moments(times, expected), own != monthFirst {
            if own != nil { require(.yearFirst, sample(0)) }
            return
        }
        let shown = times.map(Self.order)
        for (index, order) in shown.enumerated() {
            if let order { require(order, sample(index)) }
        }
        let dayFirst = Self.moments(times, .dayFirst)
        if dayFirst != nil, !excludesYearFirst {
            let yearFirst = Self.moments(times, .yearFirst)
            excludesYearFirst = yearFirst == nil
            if yearFirst != dayFirst, yearFirst != monthFirst { shortYear = shortYear ?? sample(0) }
        }
        guard shown.allSatisfy({ $0 == nil }), monthFirst != dayFirst else { return }
        if monthFirst != nil, dayFirst != nil {
            ambiguous = ambiguous ?? sample(0)
        } else if Self.moments(times, expected) != nil {
            // The other order would make it invalid. The reverse proves nothing: it may be a typo.
            require(expected.ofDayAndMonth, sample(0))
        }
    }

    /// Why some dates may be misread in `order`; nil if nothing suggests it.
    /// `hasOtherApplications`: the file has dates of further applications, which may be misread too.
    func warning(readAs order: DateOrder, hasOtherApplications: Bool) -> String? {
        let used = order.ofDayAndMonth
        if let day = requires[.dayFirst], let month = requires[.monthFirst] {
            return "the dates contradict each other: \(day) is day first, \(month) is month first. "
                + "Dates that fit both orders are read \(used.phrase)"
        }
        let other: DateOrder = used == .dayFirst ? .monthFirst : .dayFirst
        guard let sample = requires[other] else { return nil }
        guard let ambiguous else {
            guard hasOtherApplications else { return nil }
            return
                "\(sample) is \(other.phrase), which contradicts its application's date order. "
                + "Dates that fit "
                + "both orders are read in the order of their own application. If that is wrong, "
                + "use --date-order \(other.slug)"
        }
        return "\(sample) is \(other.phrase), but dates such as \(ambiguous) are read "
            + "\(used.phrase). If that is wrong, use --date-order \(other.slug)"
    }

    /// The orders in which `texts` are the `recorded` moments, give or take the offset of a zone.
    static func orders(of texts: [[UInt8]], recordedAs recorded: [[UInt8]]) -> [DateOrder] {
        let (times, known): ([WrittenTime], [WrittenTime]) = (parsed(texts), parsed(recorded))
        guard !times.isEmpty, times.count == texts.count, known.count == times.count,
            let wanted: [Timestamp] = moments(known, .monthFirst)
        else { return [] }
        return DateOrder.allCases.filter { order in
            moments(times, order).map { found in
                zip(found, wanted).allSatisfy {
                    abs($0.microseconds - $1.microseconds) <= 15 * 3_600_000_000
                }
            } ?? false
        }
    }

    private static func parsed(_ texts: [[UInt8]]) -> [WrittenTime] {
        texts.compactMap { try? WrittenTime($0.span, 0..<$0.count) }
    }

    private mutating func require(_ order: DateOrder, _ sample: @autoclosure () -> Sample) {
        if requires[order] == nil { requires[order] = sample() }
    }

    /// The order that a valid date has whatever the setting is.
    private static func order(of time: WrittenTime) -> DateOrder? {
        guard (try? reading(.monthFirst).moment(time)) != nil else { return nil }
        if reading(.monthFirst).isContradicted(by: time) { return .dayFirst }
        return reading(.dayFirst).isContradicted(by: time) ? .monthFirst : nil
    }

    /// Start and stop as a gateway reads them in `order`; nil if it would refuse them.
    private static func moments(_ times: [WrittenTime], _ order: DateOrder) -> [Timestamp]? {
        let reading = reading(order)
        guard let start = try? reading.moment(times[0], beside: times.last) else { return nil }
        guard times.count > 1 else { return [start] }
        guard let stop = try? reading.moment(times[1], beside: times[0]), stop >= start else {
            return nil
        }
        return [start, stop]
    }

    private static func reading(_ order: DateOrder) -> TimeReading { readings[Int(order.rawValue)] }

    private static let readings: [TimeReading] = DateOrder.allCases.map { order in
        var conventions = TimeConventions()
        conventions.dateOrder = order
        return TimeReading(conventions)
    }
}

extension DateOrder {
    /// The order of dates that end in their year.
    var ofDayAndMonth: DateOrder { self == .yearFirst ? .monthFirst : self }

    var phrase: String {
        switch self {
        case .monthFirst: "month first"
        case .dayFirst: "day first"
        case .yearFirst: "year first"
        }
    }
}
