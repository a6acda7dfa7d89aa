import PeerWire
import Records
import Times

/// Expects a job's next run within twice its longest usual gap, or sooner if its runs have a rhythm.
struct LooseSchedule: Sendable {
    /// A longer pause is a season, as between two month ends, and not an outage.
    static let longestOutage: Int = 2 * Seconds.week
    /// Gaps of about the same length that a rhythm needs.
    private static let leastSteadyGaps: Int = 6

    /// At least 1.
    private(set) var gapSeconds: Int
    /// The time that may pass beyond the gap.
    private var toleranceSeconds: Int
    /// It rests on evenly spaced runs alone, and ends with the second one that does not fit.
    var isGuess: Bool = false
    /// Set if the job is so new that it may rest on this zone's weekends.
    private var weekendZone: ZoneRules?

    init(gapSeconds: Int) {
        self.gapSeconds = min(max(gapSeconds, 1), 3_660 * Seconds.day)
        toleranceSeconds = self.gapSeconds
    }

    /// nil unless most gaps, and three weeks of them, are within an eighth of the median. That allows for
    /// the lengths of months and for an unknown zone's clock changes.
    init?(rhythmOf times: RunTimes) {
        var gaps = (1..<times.count).map(times.gap)
        // Two long gaps in a row may be a new schedule.
        let latest = gaps.suffix(2).min() ?? 0
        guard let period = gaps.percentile(50) else { return nil }
        let steady = gaps.count { abs($0 - period) <= period / 8 }
        guard steady >= Self.leastSteadyGaps, 2 * steady > gaps.count,
            steady * period >= 3 * Seconds.week
        else { return nil }
        let isFrequent = period <= 4 * Seconds.day
        let outliers = isFrequent ? 2 : gaps.count / 4
        let usual = max(gaps.select(rank: gaps.count - 1 - outliers), latest)
        if isFrequent {
            // Nights, weekends and seasons can explain its pauses, so it may have only two short ones.
            guard 10 * steady >= 9 * gaps.count, 2 * usual <= 3 * period,
                gaps.allSatisfy({ $0 <= Self.longestOutage })
            else { return nil }
        }
        self.init(gapSeconds: usual)
        toleranceSeconds = min(period, gapSeconds) / 4
    }

    /// nil unless there are three runs over more than a day, and all are evenly spaced. From five runs
    /// on, one may be out of step: people test a new job by hand.
    init?(guessFrom times: RunTimes, zone: ZoneRules) {
        let mayOmit = (5...2 * Attendance.leastHits).contains(times.count)
        let guess =
            LooseSchedule(evenlySpaced: times.starts, zone: zone)
            ?? (0..<(mayOmit ? times.count : 0)).lazy.compactMap { index in
                LooseSchedule(
                    evenlySpaced: Array(times.starts[..<index] + times.starts[(index + 1)...]),
                    zone: zone)
            }.first
        guard let guess else { return nil }
        self = guess
    }

    /// The fewer the runs are, the more exact they must be, because people repeat a task at about the same
    /// time too.
    private init?(evenlySpaced starts: [Int], zone: ZoneRules) {
        let span: Int = starts[starts.count - 1] - starts[0]
        guard starts.count >= 3, span > Seconds.day else { return nil }
        let mayRest =
            span < 2 * Seconds.week && starts.allSatisfy { Self.daysToWorkday($0, zone) == 0 }
        var gaps: [Int] = zip(starts, starts.dropFirst()).map { earlier, later in
            let isWeekend = mayRest && (later - earlier + Seconds.hour) / Seconds.day == 3
            return later - earlier
                - (isWeekend ? Self.daysToWorkday(earlier + Seconds.day, zone) * Seconds.day : 0)
        }
        guard let usual = gaps.percentile(50), let longest = gaps.max() else { return nil }
        let tolerance: Int = max(usual * min(gaps.count - 1, 20) / 200, min(usual / 4, 60))
        guard gaps.allSatisfy({ abs($0 - usual) <= tolerance }) else { return nil }
        self.init(gapSeconds: longest)
        isGuess = true
        if mayRest, longest < 2 * Seconds.day { weekendZone = zone }
    }

    /// A guess that was missed and then followed by a few runs, as by hand after its alert. People rely on
    /// it from then on, so it is no guess any more.
    init?(missedGuessIn times: RunTimes, zone: ZoneRules) {
        guard (4...2 * Attendance.leastHits).contains(times.count),
            let resumed = (3..<times.count).first(where: {
                times.gap(before: $0) > 2 * times.gap(before: $0 - 1)
            }), let earlier = RunTimes(times.runs.prefix(resumed)),
            let guess = LooseSchedule(guessFrom: earlier, zone: zone),
            let due = guess.due(afterRunAt: times.run(resumed - 1).startedAt),
            (1...Self.longestOutage).contains(times.starts[resumed] - due.seconds)
        else { return nil }
        // The longest pause is an outage, as it is after an observed schedule.
        let usual = (resumed..<times.count).map(times.gap).sorted().dropLast()
        self.init(gapSeconds: usual.reduce(guess.gapSeconds, max))
        weekendZone = guess.weekendZone
    }

    func due(afterRunAt start: Timestamp) -> Timestamp? {
        guard TimeBuckets.keys.contains(start.seconds) else { return nil }
        let due: Int = start.seconds + gapSeconds + toleranceSeconds
        guard let days = weekendZone.map({ Self.daysToWorkday(due, $0) }), days > 0 else {
            return Timestamp(seconds: due)
        }
        return Timestamp(seconds: due + days * Seconds.day + 2 * Seconds.hour)
    }

    private static func daysToWorkday(_ time: Int, _ zone: ZoneRules) -> Int {
        let day: Int = Seconds.dayNumber(WallClock(zone: zone).reading(at: time))
        return (0...2).first { Weekdays.workdays.contains(day: day + $0) } ?? 0
    }
}
