import Records
import Times

/// One time of day on some days of the month, such as the 1st and 15th or the last Friday.
struct MonthlyPattern: Equatable, Sendable {
    /// A run satisfies a due time up to so many seconds later.
    static let earliness: Int = 2 * Seconds.hour
    /// Missed due times that are counted: a century of them.
    private static let countLimit: Int = 4_800

    let expression: CronExpression
    let zone: ZoneRules
    let wording: ScheduleWording
    let followsUTC: Bool

    func firstDue(after moment: Int) -> Int? {
        expression.firstDue(after: Timestamp(seconds: moment), in: zone)?.seconds
    }

    func count(from due: Int, through end: Int) -> Int {
        sequence(first: due, next: firstDue(after:)).prefix(Self.countLimit).prefix { $0 <= end }
            .count
    }
}

/// Looks for a `MonthlyPattern` by trying the rules that describe the dates of the runs.
struct MonthlySearch {
    /// Cron's three fields for dates, and the same in words.
    private struct DateRule {
        var days: String = "*"
        var weekdays: String = "*"
        let words: String
    }

    /// More dates in a month are no monthly schedule.
    private static let dateLimit: Int = 4

    private let times: RunTimes
    private let first: Int
    private let zone: ZoneRules
    private let time: Int
    private let delay: Int
    private let jitter: Int
    private let tolerance: Int
    /// The dates of the runs at `time`, in ascending order.
    private let dates: [CivilTime]

    static func fit(_ times: RunTimes, zone: ZoneRules) -> PatternFit? {
        let first: Int = times.index(from: times.last - 10 * 366 * Seconds.day)
        guard times.count - first >= Attendance.leastHits,
            times.last - times.starts[first] >= 55 * Seconds.day
        else { return nil }
        return MonthlySearch(times, from: first, zone: zone)?.fit(followsUTC: false)
            ?? MonthlySearch(times, from: first, zone: .utc)?.fit(followsUTC: true)
    }

    private init?(_ times: RunTimes, from first: Int, zone: ZoneRules) {
        (self.times, self.first, self.zone) = (times, first, zone)
        let clusters = TimeClusters(
            WallClock(zone: zone).readings(at: times.starts[first...]))
        guard let cluster = clusters.clusters.max(by: { $0.members.count < $1.members.count }),
            cluster.members.count >= max(Attendance.leastHits, (times.count - first) / 3)
        else { return nil }
        let scheduled: Int = clusters.scheduledTime(of: cluster)
        (time, delay) = (Seconds.ofDay(scheduled), cluster.center - scheduled)
        (jitter, tolerance) = (clusters.jitter(of: [cluster]), max(2 * clusters.radius, 300))
        dates = Set(cluster.members.map(clusters.day)).sorted().map {
            CivilTime(Timestamp(seconds: (clusters.firstDay + $0) * Seconds.day + scheduled))
        }
    }

    private func fit(followsUTC: Bool) -> PatternFit? {
        let months: [Int] = Set(dates.map(\.month)).sorted()
        let isQuarterly: Bool = months.count == 4 && months.allSatisfy { $0 % 3 == months[0] % 3 }
        let monthField: String = isQuarterly ? months.map(String.init).joined(separator: ",") : "*"
        for rule in rules {
            let cron: String =
                "\(time / 60 % 60) \(time / 3_600) \(rule.days) \(monthField) \(rule.weekdays)"
            guard let expression = try? CronExpression(parsing: cron) else { continue }
            let summary: String =
                "\(isQuarterly ? "every 3 months" : "monthly") on the \(rule.words) at "
                + ScheduleWording.clockTime(time) + (followsUTC ? " UTC" : "")
            let pattern = MonthlyPattern(
                expression: expression, zone: zone,
                wording: ScheduleWording(summary: summary, cron: cron),
                followsUTC: followsUTC)
            guard isKept(pattern) else { continue }
            return PatternFit(
                pattern: .monthly(pattern),
                graceSeconds: PatternFit.grace(jitter: jitter, delay: delay),
                explained: dates.count)
        }
        return nil
    }

    private var rules: [DateRule] {
        guard let last = dates.last else { return [] }
        let weekday: Int = Weekdays.weekday(ofDay: CivilTime.day(last.year, last.month, last.day))
        let (name, number): (String, Int) = (Weekdays.names[weekday], (last.day + 6) / 7)
        var rules: [DateRule] = [
            DateRule(days: "L", words: "last day"), DateRule(days: "LW", words: "last weekday"),
            DateRule(weekdays: "\(weekday)L", words: "last \(name)"),
            DateRule(weekdays: "\(weekday)#\(number)", words: "\(Self.ordinal(number)) \(name)"),
        ]
        let lastDays: [CivilTime] = dates.filter {
            $0.day == CivilTime.days(in: $0.month, of: $0.year)
        }
        let days: [Int] = (1...31).filter { day in
            dates.count { $0.day == day } >= max(2, dates.count / 6)
        }
        guard (1...Self.dateLimit).contains(days.count) else { return rules }
        func rule(_ days: [Int], andLast: Bool) -> DateRule {
            DateRule(
                days: (days.map(String.init) + (andLast ? ["L"] : [])).joined(separator: ","),
                words: ScheduleWording.list(days.map(Self.ordinal) + (andLast ? ["last day"] : [])))
        }
        if lastDays.count >= 3 { rules.append(rule(days.filter { $0 < 28 }, andLast: true)) }
        return rules + [rule(days, andLast: false)]
    }

    /// Whether the due times had runs, and nearly all runs at this time of day were due.
    private func isKept(_ pattern: MonthlyPattern) -> Bool {
        var attendance = Attendance()
        var moment: Int = times.starts[first] - tolerance - delay - 1
        while let due = pattern.firstDue(after: moment), due + delay - tolerance <= times.last {
            let next: Int = times.index(from: due + delay - tolerance)
            if times.starts[next] <= due + delay + tolerance {
                attendance.hit()
            } else {
                attendance.miss()
            }
            guard attendance.misses <= 4 else { return false }
            moment = due
        }
        return attendance.trailingMisses == 0
            && dates.count - attendance.hits <= (attendance.misses == 0 ? 1 : 0)
            && attendance.isConvincing(jitter: jitter, isShortened: false, couldBeHabit: true)
    }

    private static func ordinal(_ number: Int) -> String {
        let suffixes: [String] = ["th", "st", "nd", "rd"]
        return "\(number)\(number / 10 == 1 || number % 10 > 3 ? "th" : suffixes[number % 10])"
    }
}
