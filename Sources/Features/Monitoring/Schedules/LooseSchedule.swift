import PeerWire
import Records
import Times

/// Expects a job's next run within some time after its last one.
///
/// A rhythm compares only gaps, so it needs no zone. Its usual gap is the upper quartile, or the
/// third-longest for a frequent job, so regular skips delay its alarm.
///
/// The last resort reads the whole history, in which a pause counts as a week at most. So it sees the
/// runs before an outage, and two pauses of a month-end job. A factor near 3 gives scripts with random
/// gaps about a tenth of the false alarms of a factor of 2.
struct LooseSchedule: Sendable {
    /// A longer pause is a season, as between two month ends, and not an outage.
    static let longestOutage: Int = 2 * Seconds.week
    /// Gaps of about the same length that a rhythm needs, unless it has no others.
    private static let leastSteadyGaps: Int = 6
    private static let leastSpan: Int = 3 * Seconds.week
    private static let month: Range<Int> = 27 * Seconds.day..<32 * Seconds.day

    /// At least 1.
    let gapSeconds: Int
    /// The time that may pass beyond the gap.
    private var toleranceSeconds: Int
    private(set) var isLastResort: Bool = false
    /// Further runs may show that people start the job. Its watch then ends without a message.
    private(set) var isGuess: Bool = false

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
        // A retention of 90 days leaves a monthly job only one gap.
        let isExact =
            steady == gaps.count
            && gaps.allSatisfy { Self.isWholeDays($0) || Self.month.contains($0) }
        guard steady >= Self.leastSteadyGaps || isExact, 2 * steady > gaps.count,
            steady * period >= Self.leastSpan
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
        (toleranceSeconds, isGuess) = (min(period, gapSeconds) / 4, gaps.count == 1)
    }

    /// The last resort: a silence of almost three times the second-longest gap, so that one pause never
    /// sets the expectation. It needs four runs over three weeks, or gaps as exact as a scheduler's.
    init?(lastResortFor runs: ArraySlice<CountedRun>, zone: ZoneRules) {
        let starts = runs.map(\.startedAt.seconds).filter(TimeBuckets.keys.contains)
        var gaps = starts.gaps
        // Attempts in the same clock hour count as one run.
        let runCount = starts.count - starts.map { $0 / Seconds.hour }.gaps.count { $0 == 0 }
        let isNew = runCount < 4 || gaps.reduce(0, +) < Self.leastSpan
        guard !isNew || Self.showScheduler(gaps) else { return nil }
        let use = DaytimeUse(starts, zone: zone)
        guard use?.isManual != true else { return nil }
        self.init(gapSeconds: gaps.select(rank: gaps.count - 2))
        let silence = max(gapSeconds, Seconds.day) * 29 / 10
        // A new job may not have shown yet that it rests on weekends.
        toleranceSeconds = max(silence, isNew ? 4 * Seconds.day : 0) - gapSeconds
        (isLastResort, isGuess) = (true, use != nil)
    }

    /// Whether gaps of more than a day in all are whole days, or as long as the gap next to them.
    private static func showScheduler(_ gaps: [Int]) -> Bool {
        func repeats(_ index: Int) -> Bool {
            gaps.indices.dropFirst().contains(index)
                && abs(gaps[index] - gaps[index - 1]) <= max(gaps[index] / 200, 2)
        }
        let exact = gaps.indices.filter { isWholeDays(gaps[$0]) || repeats($0) || repeats($0 + 1) }
        return exact.count >= 2 && exact.reduce(0) { $0 + gaps[$1] } > Seconds.day
    }

    /// Allows for a minute's delay, and for a clock change.
    private static func isWholeDays(_ gap: Int) -> Bool {
        let rest = Seconds.distanceOnClock(gap, 0)
        return gap > Seconds.day / 2 && min(rest, abs(rest - Seconds.hour)) <= Seconds.minute
    }

    func due(afterRunAt start: Timestamp) -> Timestamp? {
        guard TimeBuckets.keys.contains(start.seconds) else { return nil }
        return Timestamp(seconds: start.seconds + gapSeconds + toleranceSeconds)
    }
}
