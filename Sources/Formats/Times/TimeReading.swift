package import Records

/// How the times of one application are read: by its conventions, with the zones that the machine
/// knows.
package struct TimeReading: Sendable {
    private let dateOrder: TimeConventions.DateOrder
    /// nil when the machine does not know the application's zone.
    private let zone: ZoneRules?
    /// Readers of conditions call it with the moment of each time that has no offset.
    package var onLocalTime: (@Sendable (Timestamp) -> Void)?

    package init(_ conventions: TimeConventions = TimeConventions(), zones: TimeZones = .utc) {
        dateOrder = conventions.dateOrder
        zone = zones[conventions.timeZone]
    }

    /// The moment that `time` names. `other`: the stop to a start and the other way round; both
    /// have one order of day and month. `start`: what a stop cannot be earlier than, if the clock
    /// showed its time again later.
    package func moment(
        _ time: WrittenTime, beside other: WrittenTime? = nil, notBefore start: Timestamp = .absent
    ) throws(TimeDefect) -> Timestamp {
        let civil = try time.civil(order(of: time.date, beside: other?.date))
        var moment: Timestamp
        if let secondsAhead = time.secondsAheadOfUTC {
            moment = civil.timestamp(secondsAhead: secondsAhead)
        } else {
            guard let zone else { throw .unknownZone }
            let moments = zone.moments(showing: civil)
            moment = moments.first < start ? moments.last : moments.first
        }
        guard CivilTime.writable.contains(moment) else { throw .outOfRange }
        return moment
    }

    /// How far the application's clocks are ahead of UTC; nil if the machine does not know its zone.
    package func secondsAhead(at moment: Timestamp) -> Int? { zone?.secondsAhead(at: moment) }

    /// The order in which a date is read. `other` is the stop to a start, or the other way round.
    package func order(
        of date: WrittenTime.Date, beside other: WrittenTime.Date?
    ) -> TimeConventions.DateOrder {
        if let order = order(shownBy: date) { return order }
        if let other, let order = order(shownBy: other), order != .yearFirst { return order }
        return dateOrder == .yearFirst ? .monthFirst : dateOrder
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
        guard dateOrder != .yearFirst, time.date.separator != UInt8(ascii: "."),
            let order = order(shownBy: time.date), order != .yearFirst
        else { return false }
        return order != dateOrder
    }
}
