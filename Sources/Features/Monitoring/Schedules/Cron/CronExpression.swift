package import Records
package import Times

// Invariants:
// - an expression selects at least one day of some year
// - due times are whole minutes of the zone's clocks, or the end of a clock change's gap

/// A cron expression of five fields, with the rules of Debian's cron.
///
/// A day must match both day fields if one of them begins with `*`, and otherwise either. If minute or
/// hour begins with `*`, it is due whenever clocks show a matching time: twice in a repeated hour and
/// not in a skipped one. Otherwise it is due once: in the first of two hours, or at the end of the gap.
///
/// It follows cronsim 2.9, except next to clock changes, where cronsim can go back in time, miss a
/// match or never return. A test settles those cases by walking through every minute.
package struct CronExpression: Equatable, Sendable {
    /// Years in which a cron expression's next due time is sought. February 29 falls on each weekday within 40.
    package static let horizonYears: Int = 50

    private static let abbreviations: KeyValuePairs<String, String> = [
        "@HOURLY": "0 * * * *", "@DAILY": "0 0 * * *", "@MIDNIGHT": "0 0 * * *",
        "@WEEKLY": "0 0 * * 0", "@MONTHLY": "0 0 1 * *", "@YEARLY": "0 0 1 1 *",
        "@ANNUALLY": "0 0 1 1 *",
    ]

    private let minutes: CronField
    private let hours: CronField
    private let days: CronField
    private let months: CronField
    private let weekdays: CronField

    package init(parsing text: String) throws(ScheduleError) {
        let fields: [Substring] = try Self.fields(of: text)
        minutes = try CronField(fields[0], .minute)
        hours = try CronField(fields[1], .hour)
        days = try CronField(fields[2], .day)
        months = try CronField(fields[3], .month)
        weekdays = try CronField(fields[4], .weekday)
        guard isEverDue else {
            throw ScheduleError(
                message: "day of the month: it is never due, because none of its months has "
                    + (weekdays.values == 0x7F
                        ? "such a day" : "a day that matches both day fields"))
        }
    }

    /// The first due time later than `after`. nil if there is none within `horizonYears` and the years
    /// 1 to 9999, as when a clock change skips every matching time.
    package func firstDue(after: Timestamp, in zone: ZoneRules) -> Timestamp? {
        let start: Int = max(after.seconds + 1, TimeBuckets.keys.lowerBound)
        guard start < TimeBuckets.keys.upperBound else { return nil }
        let end: Int = min(
            start + Self.horizonYears * 366 * Seconds.day, TimeBuckets.keys.upperBound)
        let due: Int? =
            minutes.isWildcard || hours.isWildcard
            ? firstShown(in: start..<end, zone) : firstReached(in: start..<end, zone)
        return due.flatMap { $0 < end ? Timestamp(seconds: $0) : nil }
    }

    private static func fields(of text: String) throws(ScheduleError) -> [Substring] {
        guard text.utf8.count <= MonitorLimits.textBytes else {
            throw ScheduleError(
                message: "cron expressions have at most \(MonitorLimits.textBytes) bytes")
        }
        guard text.utf8.allSatisfy({ (0x20...0x7E).contains($0) || (0x09...0x0D).contains($0) })
        else {
            throw ScheduleError(message: "cron expressions have only printable ASCII characters")
        }
        let fields: [Substring] = text.uppercased().split(whereSeparator: \.isWhitespace)
        if fields.count == 1, fields[0].first == "@" {
            guard let known = abbreviations.first(where: { $0.key == fields[0] }) else {
                throw ScheduleError(
                    message: "\(CronField.quoted(fields[0]).lowercased()) is not one of "
                        + abbreviations.map { $0.key.lowercased() }.joined(separator: ", "))
            }
            return known.value.split(separator: " ")
        }
        guard fields.count == 5 else {
            throw ScheduleError(
                message: "cron expressions have 5 fields (minute, hour, day of the month, month, "
                    + "day of the week), not \(fields.count)"
                    + (fields.count > 5 ? "; seconds, years and commands are not supported" : ""))
        }
        return fields
    }

    /// Every month begins on every weekday in some year, February also in a leap year.
    private var isEverDue: Bool {
        (1...12).contains { (month: Int) -> Bool in
            months.first(from: month) == month
                && [2023, 2024].contains { (year: Int) -> Bool in
                    let length: Int = CivilTime.days(in: month, of: year)
                    return (0..<7).contains { dueDays(length: length, firstWeekday: $0) != 0 }
                }
        }
    }

    /// The first moment at which clocks show a matching time.
    private func firstShown(in range: Range<Int>, _ zone: ZoneRules) -> Int? {
        var start: Int = range.lowerBound
        while start < range.upperBound {
            let period: ZoneRules.Period = zone.period(at: start)
            let end: Int = min(period.end, range.upperBound)
            if let match = firstMatch(from: start + period.offset, before: end + period.offset) {
                return match - period.offset
            }
            start = end
        }
        return nil
    }

    /// The first moment at which clocks reach or pass a matching time for the first time.
    private func firstReached(in range: Range<Int>, _ zone: ZoneRules) -> Int? {
        var clock: Int = range.lowerBound + zone.period(at: range.lowerBound - 1).offset
        let end: Int = range.upperBound + ZoneRules.greatestOffset
        while let match = firstMatch(from: clock, before: end) {
            let moment: Int = zone.moments(showing: CivilTime(Timestamp(seconds: match))).first
                .seconds
            if moment >= range.lowerBound { return moment }
            clock = match + 1
        }
        return nil
    }

    /// The first matching reading of a clock, in seconds since its 1970.
    private func firstMatch(from start: Int, before end: Int) -> Int? {
        let first = CivilTime(Timestamp(seconds: start + 59))
        var (year, month): (Int, Int) = (first.year, first.month)
        while CivilTime.day(year, month, 1) * Seconds.day < end {
            let dayBefore: Int = CivilTime.day(year, month, 1) - 1
            var due: UInt64 = 0
            if months.first(from: month) == month {
                due = dueDays(
                    length: CivilTime.days(in: month, of: year),
                    firstWeekday: Weekdays.weekday(ofDay: dayBefore + 1))
            }
            let isFirstMonth: Bool = year == first.year && month == first.month
            if isFirstMonth { due &= UInt64.max << first.day }
            while due != 0 {
                let day: Int = due.trailingZeroBitCount
                let earliest: Int =
                    isFirstMonth && day == first.day ? first.hour * 60 + first.minute : 0
                if let minute = firstMinute(from: earliest) {
                    let match: Int = (dayBefore + day) * Seconds.day + minute * 60
                    return match < end ? match : nil
                }
                due &= due - 1
            }
            (year, month) = month == 12 ? (year + 1, 1) : (year, month + 1)
        }
        return nil
    }

    /// The first matching minute of a day.
    private func firstMinute(from earliest: Int) -> Int? {
        let hour: Int = earliest / 60
        if hours.first(from: hour) == hour, let minute = minutes.first(from: earliest % 60) {
            return hour * 60 + minute
        }
        return hours.first(from: hour + 1).map { $0 * 60 + minutes.values.trailingZeroBitCount }
    }

    /// Bit `n` is set if day `n` of such a month matches.
    private func dueDays(length: Int, firstWeekday: Int) -> UInt64 {
        var byDate: UInt64 = days.values & ~(UInt64.max << (length + 1))
        var byWeekday: UInt64 = 0
        var lastWorkday: Int = 0
        for day in 1...length {
            let weekday: Int = (firstWeekday + day - 1) % 7
            var matching: UInt64 =
                weekdays.values | weekdays.numberedWeekdays >> ((day - 1) / 7 * 7)
            if day + 7 > length { matching |= weekdays.lastWeekdays }
            byWeekday |= (matching >> weekday & 1) << day
            if Weekdays.workdays.contains(weekday) { lastWorkday = day }
        }
        if days.hasLastDay { byDate |= 1 << length }
        if days.hasLastWorkday { byDate |= 1 << lastWorkday }
        return days.isWildcard || weekdays.isWildcard ? byDate & byWeekday : byDate | byWeekday
    }
}
