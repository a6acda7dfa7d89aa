package import PeerWire
package import Records
package import Times

// Invariants:
// - it depends on the runs and the zone only, not on the present time
// - where the runs allow two readings, the later due time counts

/// The schedule that the runs of a script on one host have kept.
///
/// It tries weekly, interval and monthly patterns on the 35 days before the last run (22 days beyond
/// 1,000 runs), and on at least 40 runs.
///
/// - The later due time counts, because a false alarm is worse than a late one.
/// - Loose jitter needs more runs and fewer misses, because a person's habit looks the same.
/// - If nothing fits, shorter stretches are tried for a changed schedule. They must be nearly perfect
///   and unlike the runs before them, or a script that often skips its time would pass after a good
///   week.
/// - Frequent runs that resume after 20 nearly silent days get no pattern, because month-end jobs look
///   like that. The pause is an outage instead if the job ran for over 16 days before or after it, or
///   if it is the only one and over 100 days long.
///
/// The thresholds were tuned on `GeneratedScript`, which leaves out what no history can tell, such as a
/// changed schedule's first miss. test_detection.py checks them with a separate generator. That check
/// is not independent for random delays and mixed durations, whose rules are fitted to it.
package struct ObservedSchedule: Equatable, Sendable {
    /// If all runs fit no pattern, the schedule may have changed: those of the last so many days are
    /// tried, and the last so many runs.
    private static let shorterDays: [Int] = [22, 15, 8, 4]
    private static let fewerRuns: [Int] = [16, 11, 8]

    /// "weekdays at 02:30", "every 15 minutes, 08:00 to 17:45, Monday to Friday"
    package var summary: String { pattern.wording.summary }
    /// The same as a monitor's schedule, where one can say it. At most one of these two is set.
    package var cron: String? { pattern.wording.cron }
    package var intervalSeconds: Int? { pattern.wording.intervalSeconds }
    package let graceSeconds: Int
    var periodSeconds: Int { pattern.usualPeriod }
    /// The runs ignore the zone's clock changes. Then `cron` and the times in `summary` are in UTC.
    package var followsUTC: Bool {
        switch pattern {
        case .weekly(let weekly): weekly.followsUTC
        case .monthly(let monthly): monthly.followsUTC
        case .interval: false
        }
    }
    /// The last run that kept the schedule, if two or more due times were missed after it and only the
    /// usual extra runs have come since.
    let abandonedAfter: CountedRun?

    private let pattern: DuePattern
    private let lastStart: Int
    private let dueAfterLastRun: Int?

    /// nil without a pattern, or without enough runs. `runs` are in ascending order of starts, and are
    /// judged up to the last one, however long ago that was.
    package init?(_ runs: [CountedRun], zone: ZoneRules) { self.init(runs[...], zone: zone) }

    init?(_ runs: ArraySlice<CountedRun>, zone: ZoneRules) {
        guard runs.count >= Attendance.leastHits, let times = RunTimes(runs),
            times.count >= Attendance.leastHits, !Self.hasJustResumed(times),
            let fit = Self.lastingFit(times, zone: zone)
        else { return nil }
        (pattern, lastStart) = (fit.pattern, times.last)
        graceSeconds = max(fit.graceSeconds, PatternFit.grace(period: pattern.period))
        abandonedAfter = fit.abandonedAfter.map(times.run)
        var due: Int? = fit.dueAfterLastRun ?? fit.pattern.nextDue(afterRunAt: times.last)
        // A run shortly before a due time satisfies it.
        if let next = due, next - times.last <= min(graceSeconds, pattern.period / 12) {
            due = fit.pattern.nextDue(afterRunAt: times.last)
        }
        // Schedulers skip the due times that pass while the previous run is still going.
        if let end = times.end(times.count - 1), let skipped = due, skipped <= end {
            due = fit.pattern.firstDue(after: end)
        }
        dueAfterLastRun = due
    }

    /// The first due time that the run which started then does not satisfy; nil beyond the year 9999.
    package func nextDue(afterRunAt start: Timestamp) -> Timestamp? {
        guard TimeBuckets.keys.contains(start.seconds) else { return nil }
        return Self.timestamp(
            start.seconds == lastStart
                ? dueAfterLastRun : pattern.nextDue(afterRunAt: start.seconds))
    }

    package func firstDue(after moment: Timestamp) -> Timestamp? {
        guard TimeBuckets.keys.contains(moment.seconds) else { return nil }
        return Self.timestamp(pattern.firstDue(after: moment.seconds))
    }

    /// The due times from `due`, which is one, through `end`.
    func count(from due: Timestamp, through end: Timestamp) -> Int {
        pattern.count(from: due.seconds, through: min(end.seconds, TimeBuckets.keys.upperBound))
    }

    private static func timestamp(_ seconds: Int?) -> Timestamp? {
        seconds.flatMap { TimeBuckets.keys.contains($0) ? Timestamp(seconds: $0) : nil }
    }

    /// Whether frequent runs came back only lately after weeks with hardly any, as those of a month's end do.
    private static func hasJustResumed(_ times: RunTimes) -> Bool {
        let starts: [Int] = times.starts
        let isFrequent: Bool =
            starts.indices.dropFirst().suffix(15)
            .count { starts[$0] - starts[$0 - 1] < 2 * Seconds.day } >= 10
        let few: Int = starts.count >= 60 ? starts.count / 4 : 1
        return isFrequent && times.endOfOutage == nil
            && starts.indices.dropFirst(few).contains { (index: Int) -> Bool in
                let silence: Int = starts[index] - starts[index - few]
                return silence > 20 * Seconds.day && 3 * (times.last - starts[index]) < silence
            }
    }

    /// The best fit, unless it explains only what happens within a few short bursts.
    private static func lastingFit(_ times: RunTimes, zone: ZoneRules) -> PatternFit? {
        guard let fit = bestFit(times, zone: zone) else { return nil }
        guard let pause = pauseBetweenBursts(times), times.endOfOutage == nil,
            let due = fit.pattern.nextDue(afterRunAt: times.last), 2 * (due - times.last) < pause
        else { return fit }
        return MonthlySearch.fit(times, zone: zone)
    }

    /// The shortest pause, if the runs came in several bursts of some days with far longer pauses between.
    private static func pauseBetweenBursts(_ times: RunTimes) -> Int? {
        var lengths: [Int] = [0]
        var pause: Int = .max
        for (earlier, later) in zip(times.starts, times.starts.dropFirst()) {
            if later - earlier > 2 * Seconds.week {
                pause = min(pause, later - earlier)
                lengths.append(0)
            } else {
                lengths[lengths.count - 1] += later - earlier
            }
        }
        let burstCount: Int = lengths.count(where: { $0 > Seconds.day / 2 })
        return burstCount >= 2 && lengths.allSatisfy({ 2 * $0 < pause }) ? pause : nil
    }

    private static func bestFit(_ times: RunTimes, zone: ZoneRules) -> PatternFit? {
        var best: PatternFit? =
            fit(times, from: 0, zone: zone) ?? MonthlySearch.fit(times, zone: zone)
        guard best?.isOutdated != false else { return best }
        let firsts: [Int] =
            shorterDays.map { times.index(from: times.last - $0 * Seconds.day - Seconds.hour) }
            + fewerRuns.map { times.count - $0 }
        var tried: Int = 0
        for first in firsts.sorted()
        where first > tried && times.count - first >= Attendance.leastHits {
            tried = first
            guard let fit = fit(times, from: first, zone: zone) else { continue }
            guard fit.isOutdated else { return fit }
            best = best ?? fit
        }
        return best
    }

    /// Times of day win over an interval, unless they differ by weekday, as those of 7 hours do, or drift.
    private static func fit(_ times: RunTimes, from first: Int, zone: ZoneRules) -> PatternFit? {
        guard times.last - times.starts[first] > Seconds.day else { return nil }
        let weekly: PatternFit? = WeeklySearch.fit(
            times, from: first, isShortened: first > 0, zone: zone)
        // Less than a week cannot tell weekdays apart, but can show that frequent runs never pause.
        if first == 0, times.last - times.starts[0] < Seconds.week,
            let steady = IntervalSearch.fit(times, from: 0, isShortened: false, zone: zone),
            case .interval(let pattern) = steady.pattern, !steady.isOutdated,
            pattern.quiet == nil && pattern.period <= Seconds.hour
                || steady.explained > weekly?.explained ?? 0
        {
            return steady
        }
        if let weekly, case .weekly(let pattern) = weekly.pattern, !weekly.isOutdated,
            pattern.slots.allSatisfy({ $0.days == pattern.slots[0].days }),
            weekly.explained * 2 > times.count - first,
            weekly.graceSeconds <= 2 * PatternFit.leastGraceSeconds
        {
            return weekly
        }
        guard
            let interval = IntervalSearch.fit(
                times, from: first, isShortened: first > 0, zone: zone)
        else { return weekly }
        guard let weekly, case .interval(let pattern) = interval.pattern else { return interval }
        let isBetter: Bool =
            pattern.quiet == nil
            && (Seconds.day % pattern.period != 0
                || 2 * interval.graceSeconds < weekly.graceSeconds)
            || interval.explained * 4 > weekly.explained * 5
        return isBetter ? interval : weekly
    }
}
