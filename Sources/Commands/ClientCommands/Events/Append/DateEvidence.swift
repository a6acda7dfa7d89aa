import CommandLine
package import Records
import Times

package typealias DateOrder = TimeConventions.DateOrder

/// Decides one order for the dates of one application's events in a file.
///
/// Of the orders that fit all dates, it takes the only one, else the one that somebody chose, else
/// the one that puts the newest ambiguous date within two days of now.
struct DateEvidence {
    /// A time as it stands in the file.
    struct Sample: CustomStringConvertible {
        let line: UInt64
        let text: String

        var description: String { "“\(text)” in line \(line)" }
    }

    /// The dates that one order reads differently from another.
    private struct Difference {
        let first: Sample
        /// The latest of them, as the first of the two orders reads it.
        var newest: Timestamp
        var isRecent: Bool
    }

    private static let recentMicroseconds: Int64 = 2 * 86_400_000_000

    /// The application's order if somebody has set it, or that of `--date-order`.
    let chosen: DateOrder?
    /// For each order, the first date that does not fit it.
    private var misfits: [DateOrder: Sample] = [:]
    private var differences: [DateOrder: [DateOrder: Difference]] = [:]
    /// The last result of `settle`, and the orders that would have read the dates until then differently.
    private var settled: (order: DateOrder, rivals: [DateOrder: Difference])?

    init(chosen: DateOrder?) { self.chosen = chosen }

    /// Takes an event's start time and, if it has one, its stop time. Invalid times show nothing.
    mutating func add(_ texts: [[UInt8]], line: UInt64, now: Timestamp) {
        let times = Self.parsed(texts)
        guard times.count == texts.count, !times.isEmpty else { return }
        let readings = DateOrder.allCases.compactMap { order in
            Self.moments(times, order).map { (order: order, moments: $0) }
        }
        guard !readings.isEmpty else { return }
        func sample(_ index: Int) -> Sample {
            Sample(line: line, text: String(decoding: texts[index], as: UTF8.self))
        }
        for order in DateOrder.allCases where misfits[order] == nil {
            // A stop before its start may be a typo, which does not overrule a choice.
            let isValid =
                readings.contains { $0.order == order }
                || order == chosen && Self.moments([times[0]], order) != nil
            let index: Int? = isValid ? times.firstIndex { !fits($0, order) } : 0
            misfits[order] = index.map(sample)
        }
        for own in readings {
            for other in readings where other.moments != own.moments {
                let (start, known) = (own.moments[0], differences[own.order]?[other.order])
                if let known, known.newest >= start { continue }
                differences[own.order, default: [:]][other.order] = Difference(
                    first: known?.first ?? sample(0), newest: start,
                    isRecent: abs(start.microseconds - now.microseconds) <= Self.recentMicroseconds)
            }
        }
    }

    private func fits(_ time: WrittenTime, _ order: DateOrder) -> Bool {
        guard !time.date.isYearFirst else { return true }
        let isDotted = time.date.separator == UInt8(ascii: ".")
        if order == .yearFirst { return time.date.isShort && (!isDotted || chosen == order) }
        if chosen == .yearFirst, time.date.isShort, (try? time.civil(.yearFirst)) != nil {
            return false
        }
        return !Self.reading(order).isContradicted(by: time)
    }

    /// The order for the dates so far; nil if they have none, but each shows its own. Throws if it
    /// is open, or differs from one in which ambiguous dates may have been sent.
    mutating func settle() throws(CommandFailure) -> DateOrder? {
        guard let order = try decide() else { return nil }
        if let settled, let sample = settled.rivals[order]?.first {
            throw Self.refusal(
                "dates such as \(sample) were read \(settled.order.phrase), but later ones are "
                    + order.phrase, [order])
        }
        settled = (order, differences[order] ?? [:])
        return order
    }

    /// Throws if the dates show that `chosen` would misread some of them.
    func requireChosenOrder() throws(CommandFailure) {
        guard let chosen, let order = try decide(), let misfit = misfits[chosen],
            let sample = differences[chosen]?[order]?.first
        else { return }
        throw Self.refusal(
            "\(misfit) is not \(chosen.phrase), so dates such as \(sample) would be misread",
            [order])
    }

    private func decide() throws(CommandFailure) -> DateOrder? {
        let valid = DateOrder.allCases.filter { misfits[$0] == nil }
        if let chosen, valid.isEmpty || valid.contains(chosen) { return chosen }
        if valid.isEmpty, let day = misfits[.monthFirst], let month = misfits[.dayFirst] {
            guard let sample = differences[.monthFirst]?[.dayFirst]?.first else { return nil }
            throw Self.refusal(
                "\(day) and \(month) have different orders, and dates such as \(sample) fit both",
                [.monthFirst, .dayFirst])
        }
        for order in valid where valid.allSatisfy({ prevails(order, over: $0) }) { return order }
        let samples = valid.flatMap { order in valid.compactMap { differences[order]?[$0]?.first } }
        throw Self.refusal(
            "dates such as \(samples[0]) may be \(valid.map(\.phrase).joined(separator: " or "))",
            valid)
    }

    /// Whether both orders give the same dates, or only the first a recent one.
    private func prevails(_ order: DateOrder, over other: DateOrder) -> Bool {
        guard let own = differences[order]?[other] else { return true }
        return own.isRecent && differences[other]?[order]?.isRecent == false
    }

    private static func refusal(_ reason: String, _ orders: [DateOrder]) -> CommandFailure {
        let flags = orders.map { "--date-order \($0.slug)" }.joined(separator: " or ")
        return CommandFailure(.refused, Printable.text("\(reason): use \(flags)"))
    }

    /// A sentence on how dates that fit both orders of day and month were read; nil without any.
    var note: String? {
        guard let order = settled?.order, case let other = order.opposite,
            let sample = differences[order]?[other]?.first
        else { return nil }
        let proof = misfits[order] == nil ? misfits[other].map { ", as \($0) shows" } : nil
        return "Dates such as \(sample) are read \(order.phrase) (\(order.slug))\(proof ?? "")."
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

    static func parsed(_ texts: [[UInt8]]) -> [WrittenTime] {
        texts.compactMap { try? TimeReading().written($0.span, 0..<$0.count) }
    }

    /// Start and stop as a gateway reads them in `order`; nil if it would refuse them.
    private static func moments(_ times: [WrittenTime], _ order: DateOrder) -> [Timestamp]? {
        let reading = reading(order)
        guard let start = try? reading.moment(times[0], beside: times.last) else { return nil }
        guard times.count > 1 else { return [start] }
        guard let stop = try? reading.moment(times[1], beside: times[0]),
            !TimeReading.isBefore(stop, start: start)
        else {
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
    fileprivate var opposite: DateOrder { self == .dayFirst ? .monthFirst : .dayFirst }

    var phrase: String {
        switch self {
        case .monthFirst: "month first"
        case .dayFirst: "day first"
        case .yearFirst: "year first"
        }
    }
}
