/// The due times that runs follow.
enum DuePattern: Equatable, Sendable {
    case weekly(WeeklyPattern)
    case interval(IntervalPattern)
    case monthly(MonthlyPattern)

    /// The first due time that a run which started at `start` does not satisfy.
    func nextDue(afterRunAt start: Int) -> Int? {
        switch self {
        case .weekly(let pattern): pattern.nextDue(afterRunAt: start)
        case .interval(let pattern): pattern.nextDue(afterRunAt: start)
        case .monthly(let pattern): pattern.firstDue(after: start + MonthlyPattern.earliness)
        }
    }

    func firstDue(after moment: Int) -> Int? {
        switch self {
        case .weekly(let pattern): pattern.firstDue(after: moment)
        case .interval(let pattern): pattern.firstDue(after: moment)
        case .monthly(let pattern): pattern.firstDue(after: moment)
        }
    }

    /// The due times from `due`, which is one, through `end`.
    func count(from due: Int, through end: Int) -> Int {
        switch self {
        case .weekly(let pattern): pattern.count(from: due, through: end)
        case .interval(let pattern): pattern.count(from: due, through: end)
        case .monthly(let pattern): pattern.count(from: due, through: end)
        }
    }

    /// The shortest time between two due times, or a day if that is less.
    var period: Int {
        switch self {
        case .weekly(let pattern): WeeklySearch.closestGap(pattern.slots.map(\.time)) ?? 0
        case .interval(let pattern): min(pattern.period, Seconds.day)
        case .monthly: Seconds.day
        }
    }

    /// Like `period`, but the median, which two close times among many do not shorten.
    var usualPeriod: Int {
        guard case .weekly(let pattern) = self else { return period }
        let times = pattern.slots.map(\.time)
        var gaps = zip(times, times.dropFirst() + [times[0] + Seconds.day]).map { $1 - $0 }
        return gaps.percentile(50) ?? period
    }

    var wording: ScheduleWording {
        switch self {
        case .weekly(let pattern): ScheduleWording(pattern)
        case .interval(let pattern): ScheduleWording(pattern)
        case .monthly(let pattern): pattern.wording
        }
    }
}

/// A pattern that a host's runs were found to follow.
struct PatternFit {
    static let leastGraceSeconds: Int = 300

    let pattern: DuePattern
    let graceSeconds: Int
    /// The runs that it explains.
    let explained: Int
    /// The due time after the last run, where that run's end or its odd start makes a difference.
    var dueAfterLastRun: Int?
    /// The last run that kept the schedule, if only the usual extra runs have come since it stopped.
    var abandonedAfter: Int?
    /// Whether the schedule may have changed, so that fewer runs may give a better pattern.
    var isOutdated: Bool = false

    /// The default grace: a twelfth of the period in whole minutes, from 5 minutes to 2 hours.
    static func grace(period: Int) -> Int {
        min(max(period / 12 / 60 * 60, leastGraceSeconds), 2 * Seconds.hour)
    }

    /// Three times the jitter beyond the usual delay, in whole minutes.
    static func grace(jitter: Int, delay: Int = 0) -> Int {
        max(leastGraceSeconds, (max(delay, 0) + 3 * jitter + 59) / 60 * 60)
    }
}
