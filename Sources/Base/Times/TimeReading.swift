package import Records

/// How the times of one application are read: by its conventions, with the zones that the machine
/// knows.
package struct TimeReading: Sendable {
    /// While no order of dates is chosen, a reading this close to a post's arrival is taken.
    package static let nearMicroseconds: Int64 = 2 * CivilTime.microsecondsPerDay
    /// A stop may be less than this before its start, as when only one of them has a fraction.
    package static let stopToleranceMicroseconds: Int = 1_000_000
    /// The age of a time that was posted when it happened. Senders' clocks may be a little ahead.
    private static let liveMicroseconds: Range<Int> = -300_000_000..<1_500_000_000

    private var dateOrder: TimeConventions.DateOrder?
    /// nil when the machine does not know the application's zone.
    private let zone: ZoneRules?
    private let zones: TimeZones
    /// Readers of conditions call it with the moment of each time that has no offset.
    package var onLocalTime: (@Sendable (Timestamp) -> Void)?

    package init(_ conventions: TimeConventions = TimeConventions(), zones: TimeZones = .utc) {
        dateOrder = conventions.dateOrder
        zone = zones[conventions.timeZone]
        self.zones = zones
    }

    /// Parses an event's time in any form that Daybook knows.
    package func written(
        _ bytes: Span<UInt8>, _ range: Range<Int>
    ) throws(TimeDefect) -> WrittenTime {
        if let time = try? WrittenTime(bytes, range) { return time }
        guard range.count <= Limits.wordedTimeBytes else { throw .tooLong }
        let native = ForeignTime.native(
            String(decoding: range.map { bytes[$0] }, as: UTF8.self),
            isYearFirst: dateOrder == .yearFirst, zones: { zones[$0] })
        let text = Array(native.utf8)
        return try WrittenTime(text.span, 0..<text.count)
    }

    /// Chooses the order of a posted run's dates, if the application has none: the only valid one,
    /// else the one that is near `arrival`. Returns false if it had to guess, which is month first.
    package mutating func chooseOrder(
        start: WrittenTime, stop: WrittenTime?, arrival: Timestamp
    ) -> Bool {
        guard dateOrder == nil, start.date.isAmbiguous || stop?.date.isAmbiguous == true else {
            return true
        }
        var first: (order: TimeConventions.DateOrder, start: Timestamp, end: Timestamp)?
        var nearest: (order: TimeConventions.DateOrder, distance: UInt)?
        var isOnlyReading = true
        for order in TimeConventions.DateOrder.allCases {
            dateOrder = order
            guard let began = try? moment(start, beside: stop),
                let ended = try? moment(stop ?? start, beside: start, notBefore: began),
                !Self.isBefore(ended, start: began)
            else { continue }
            if let first, (first.start, first.end) != (began, ended) { isOnlyReading = false }
            first = first ?? (order, began, ended)
            let toStart = began.microseconds(until: arrival).magnitude
            let toEnd = ended.microseconds(until: arrival).magnitude
            // Both count: from 04/05 to 05/05, either order ends near the arrival.
            if min(toStart, toEnd) <= Self.nearMicroseconds,
                toStart + toEnd < nearest?.distance ?? .max
            {
                nearest = (order, toStart + toEnd)
            }
        }
        dateOrder = nearest?.order ?? first?.order
        return nearest != nil || isOnlyReading
    }

    /// Whether a stop is too early for its start.
    package static func isBefore(_ stop: Timestamp, start: Timestamp) -> Bool {
        stop.microseconds(until: start) >= stopToleranceMicroseconds
    }

    /// The moment that `time` names. `other`: the stop to a start and the other way round; both
    /// have one order of day and month. `start`: what a stop cannot be earlier than, if the clock
    /// showed its time again later.
    package func moment(
        _ time: WrittenTime, beside other: WrittenTime? = nil, notBefore start: Timestamp = .absent
    ) throws(TimeDefect) -> Timestamp {
        let (first, last) = try moments(time, beside: other)
        let moment = first < start && Self.isBefore(first, start: start) ? last : first
        guard CivilTime.writable.contains(moment) else { throw .outOfRange }
        return moment
    }

    /// The moments of a run that has just started or stopped; nil for any other. In the hour that
    /// clocks show twice, the arrival tells which one is meant. The start of a stopped run is the
    /// later one if the run is then shorter than that hour.
    package func liveMoments(
        start: WrittenTime, stop: WrittenTime?, arrival: Timestamp
    ) -> (start: Timestamp, end: Timestamp)? {
        func isLive(_ moment: Timestamp) -> Bool {
            Self.liveMicroseconds.contains(moment.microseconds(until: arrival))
        }
        guard let starts = try? moments(start, beside: stop),
            let ends = try? moments(stop ?? start, beside: start),
            isLive(ends.last) || isLive(ends.first)
        else { return nil }
        let end = isLive(ends.last) ? ends.last : ends.first
        guard !Self.isBefore(end, start: starts.first) else { return nil }
        let startsLate =
            !Self.isBefore(end, start: starts.last)
            && starts.last.microseconds(until: end) < starts.first.microseconds(until: starts.last)
        return (startsLate ? starts.last : starts.first, end)
    }

    /// Whether the application's clocks may show the time of `moment` once more.
    package func isRepeated(_ moment: Timestamp) -> Bool {
        guard let zone else { return false }
        // Clocks go back by two hours at most.
        return zone.secondsAhead(at: moment.advanced(byMicroseconds: 7_200_000_000))
            < zone.secondsAhead(at: moment)
    }

    private func moments(
        _ time: WrittenTime, beside other: WrittenTime?
    ) throws(TimeDefect) -> (first: Timestamp, last: Timestamp) {
        let civil = try time.civil(order(of: time.date, beside: other?.date))
        if let secondsAhead = time.secondsAheadOfUTC {
            let moment = civil.timestamp(secondsAhead: secondsAhead)
            return (moment, moment)
        }
        guard let zone else { throw .unknownZone }
        return zone.moments(showing: civil)
    }

    /// How far the application's clocks are ahead of UTC; nil if the machine does not know its zone.
    package func secondsAhead(at moment: Timestamp) -> Int? { zone?.secondsAhead(at: moment) }

    /// The order in which a date is read. `other` is the stop to a start, or the other way round.
    package func order(
        of date: WrittenTime.Date, beside other: WrittenTime.Date?
    ) -> TimeConventions.DateOrder {
        if let order = order(shownBy: date) { return order }
        if let other, let order = order(shownBy: other), order != .yearFirst { return order }
        return dateOrder == .dayFirst ? .dayFirst : .monthFirst
    }

    /// The order that a date has whatever its application's is; nil when it may be another.
    private func order(shownBy date: WrittenTime.Date) -> TimeConventions.DateOrder? {
        if date.isYearFirst || date.isShort && dateOrder == .yearFirst { return .yearFirst }
        if date.separator == UInt8(ascii: ".") { return .dayFirst }
        // Such as 26-11-02, which may begin with its year.
        if date.isShort, date.separator == UInt8(ascii: "-") { return nil }
        if date.first > 12, date.second <= 12 { return .dayFirst }
        if date.second > 12, date.first <= 12 { return .monthFirst }
        return nil
    }

    /// Whether the date can only have another order of day and month than the application is said
    /// to write. Dots say nothing of that.
    package func isContradicted(by time: WrittenTime) -> Bool {
        guard let dateOrder, dateOrder != .yearFirst, time.date.separator != UInt8(ascii: "."),
            let order = order(shownBy: time.date), order != .yearFirst
        else { return false }
        return order != dateOrder
    }
}
