import Records
import Times

/// Looks for an `IntervalPattern` in the runs from one on, by following the chain from each run to the
/// one that was due after it.
struct IntervalSearch {
    /// The latest distances between runs from which the interval is taken.
    private static let sampleSize: Int = 48
    private static let shortestSeconds: Int = 5
    /// The share of the distances that sets their spread.
    private static let spreadPercent: Int = 35

    private let times: RunTimes
    private let first: Int
    private var pattern: IntervalPattern
    /// How far from its due time a run may start.
    private let tolerance: Int

    private var attendance: Attendance = .init()
    private var deviations: [Int] = []
    /// The run from which the next due time counts.
    private var anchor: Int
    /// Runs that the chain has passed over, and such runs from which it went on instead.
    private var extras: Int = 0
    private var restarts: Int = 0
    /// Runs since the last one that was on time, which all came too late.
    private var lateRuns: Int = 0

    static func fit(
        _ times: RunTimes, from first: Int, isShortened: Bool, zone: ZoneRules
    ) -> PatternFit? {
        guard times.last - times.starts[first] > Seconds.day,
            var search = IntervalSearch(times, from: first, clock: WallClock(zone: zone))
        else { return nil }
        guard search.findQuietHours() else { return nil }
        search.followChain()
        return search.fit(isShortened: isShortened)
    }

    private init?(_ times: RunTimes, from first: Int, clock: WallClock) {
        (self.times, self.first, anchor) = (times, first, first)
        let sample: Range<Int> = max(first, times.count - 1 - Self.sampleSize)..<times.count - 1
        let fromStarts: [Int] = sample.map { times.starts[$0 + 1] - times.starts[$0] }
        let fromEnds: [Int] = sample.compactMap { index in
            times.end(index).map { times.starts[index + 1] - $0 }
        }
        guard Self.mayBeRegular(fromStarts) || Self.mayBeRegular(fromEnds) else { return nil }
        var usual: (seconds: Int, spread: Int) = Self.usual(fromStarts)
        var durations: IntervalPattern.Durations?
        if usual.spread > 1, fromEnds.count * 4 >= sample.count * 3 {
            let pause: (seconds: Int, spread: Int) = Self.usual(fromEnds)
            if 2 * pause.spread < usual.spread, pause.seconds >= 0 {
                usual = pause
                durations = Self.durations(times, from: first)
            }
        }
        pattern = IntervalPattern(seconds: Self.rounded(usual), durations: durations, clock: clock)
        // A pause between runs is no evidence unless it is exact: any busy script has short ones.
        let scale: Int = durations == nil ? pattern.seconds : max(pattern.seconds / 2, 6)
        guard pattern.period >= Self.shortestSeconds, usual.spread * 6 <= scale,
            usual.spread <= 15 * Seconds.minute, pattern.seconds <= 366 * Seconds.day,
            pattern.period != Seconds.day
        else { return nil }
        tolerance = min(max(6 * usual.spread, 300), 30 * Seconds.minute, pattern.period * 2 / 5)
    }

    /// False only if the spread of the distances exceeds 15 minutes; far cheaper than `usual`. A smaller
    /// spread needs `spreadPercent` of them within 1,200 seconds, and so in two adjacent buckets of 2,048.
    private static func mayBeRegular(_ distances: [Int]) -> Bool {
        var counts = [Int](repeating: 0, count: 64)
        for distance in distances {
            for bucket in (distance >> 11)...(distance >> 11) + 1 {
                counts[bucket & 63] += 1
                if counts[bucket & 63] * 100 >= distances.count * spreadPercent { return true }
            }
        }
        return false
    }

    /// The usual distance, and how far from it distances typically are. Extra runs split distances, so
    /// the upper quartile is tried beside the median.
    private static func usual(_ distances: [Int]) -> (seconds: Int, spread: Int) {
        var values: [Int] = distances
        func around(_ percent: Int) -> (seconds: Int, spread: Int) {
            let center: Int = values.percentile(percent) ?? 0
            var deviations: [Int] = distances.map { abs($0 - center) }
            return (center, (deviations.percentile(spreadPercent) ?? 0) * 3 / 2)
        }
        let median: (seconds: Int, spread: Int) = around(50)
        guard median.spread * 50 > median.seconds else { return median }
        let upper: (seconds: Int, spread: Int) = around(75)
        return 3 * upper.spread < median.spread ? upper : median
    }

    /// The roundest length that the distances allow.
    private static func rounded(_ usual: (seconds: Int, spread: Int)) -> Int {
        for unit in [Seconds.day, Seconds.hour, 5 * Seconds.minute, Seconds.minute] {
            let nearest: Int = (usual.seconds + unit / 2) / unit * unit
            if nearest > 0, abs(nearest - usual.seconds) <= usual.spread + 2 { return nearest }
        }
        return usual.seconds
    }

    private static func durations(_ times: RunTimes, from first: Int) -> IntervalPattern.Durations {
        var all: [Int] = (first..<times.count).compactMap { index in
            times.end(index).map { $0 - times.starts[index] }
        }
        return IntervalPattern.Durations(median: all.percentile(50) ?? 0, longest: all.max() ?? 0)
    }

    /// The moment that the next due time counts from; nil if that is the end of an open run.
    private func base(_ index: Int) -> Int? {
        pattern.durations == nil ? times.starts[index] : times.end(index)
    }

    /// False if runs pause often, but not at the same times for two weeks: as while somebody has a window open.
    private mutating func findQuietHours() -> Bool {
        guard pattern.period <= 25 * Seconds.hour else { return true }
        let pauses: [Range<Int>] = (first..<times.count - 1).compactMap {
            (index: Int) -> Range<Int>? in
            guard let due = base(index).map({ $0 + pattern.seconds }),
                times.starts[index + 1] - due > tolerance + QuietHours.quarter
            else { return nil }
            return due..<times.starts[index + 1]
        }
        let history: Range<Int> = times.starts[first]..<times.last
        guard !pauses.isEmpty || history.count < Seconds.week else { return true }
        let isBrief: Bool = history.count < 2 * Seconds.week
        guard !isBrief || pauses.count <= 2 else { return false }
        pattern.quiet = QuietHours(history: history, pauses: pauses, clock: pattern.clock)
        guard let quiet = pattern.quiet, pauses.count > 2 else { return true }
        let active: Int = quiet.activeSeconds(in: history)
        guard active * 20 >= history.count,
            quiet.deferring(times.last, period: pattern.period) != nil
        else { return false }
        let readings: [Int] = pattern.clock.readings(at: times.starts[first...])
        let exceptions: Int = zip(readings, readings.dropFirst()).count {
            abs($1 - $0 - pattern.period) <= tolerance
                && quiet.contain(reading: $0, margin: pattern.period / 2 + QuietHours.quarter)
                && quiet.contain(reading: $1, margin: 0)
        }
        return exceptions * 100 <= readings.count
    }

    private mutating func followChain() {
        attendance.hit()
        var next: Int = anchor + 1
        while next < times.count {
            defer { next += 1 }
            guard let base = base(anchor) else {
                anchor = next
                continue
            }
            var deviation: Int = deviation(of: next, after: base)
            let isBeaten: Bool =
                deviation < 0 && next + 1 < times.count
                && abs(self.deviation(of: next + 1, after: base)) < -deviation
            if deviation < -tolerance || isBeaten { continue }
            if deviation > tolerance, next - 1 > anchor, let previous = self.base(next - 1),
                abs(self.deviation(of: next, after: previous)) <= tolerance
            {
                deviation = self.deviation(of: next, after: previous)
                restarts += 1
            }
            record(next, deviation: deviation, after: base)
        }
    }

    private func deviation(of index: Int, after base: Int) -> Int {
        let plain: Int = times.starts[index] - base - pattern.seconds
        guard abs(plain) > tolerance else { return plain }
        let byClock: Int = times.starts[index] - pattern.dueByClock(after: base)
        return abs(byClock) <= tolerance ? byClock : plain
    }

    private mutating func record(_ index: Int, deviation: Int, after base: Int) {
        let passed: Int = index - anchor - 1
        // The first extra runs ever, followed by a late one, may be those of a new schedule.
        lateRuns = deviation <= tolerance ? 0 : lateRuns + 1 + (extras < 2 ? passed : 0)
        extras += passed
        anchor = index
        let latest: Int = times.starts[index] - tolerance
        if deviation <= tolerance {
            deviations.append(abs(deviation))
        } else if let due = pattern.due(after: base), due < latest {
            attendance.miss(pattern.count(from: due, through: latest))
            return
        }
        attendance.hit()
    }

    private mutating func fit(isShortened: Bool) -> PatternFit? {
        let days: Int = (times.last - times.starts[first]) / Seconds.day
        let jitter: Int = deviations.percentile(90) ?? 0
        let isDaily: Bool =
            Seconds.distanceOnClock(pattern.period, 0) <= Seconds.hour
            && pattern.period > Seconds.hour
        // A distance has the jitter of two runs.
        guard
            attendance.isConvincing(
                jitter: jitter * 7 / 10, isShortened: isShortened, couldBeHabit: isDaily),
            deviations.count >= Attendance.leastHits - 1, lateRuns < 2, extras <= attendance.hits,
            restarts * 8 <= attendance.hits, !hasOtherWholeDays,
            attendance.outages + (attendance.trailingMisses >= 3 ? 1 : 0)
                <= (days < 7 ? 0 : 1 + days / 10),
            !(isShortened && attendance.hits < 30 && earlierRunsKeepTheInterval)
        else { return nil }
        // An extra run leaves the due time as it is only where earlier ones did so.
        let counted: Int = extras >= 2 && restarts == 0 ? anchor : times.count - 1
        guard
            let due = base(counted).map(pattern.due(after:))
                ?? pattern.nextDue(afterRunAt: times.last)
        else { return nil }
        pattern.anchor = base(counted).map { $0 + pattern.seconds } ?? times.last
        if pattern.durations == nil { pattern.anchor = times.starts[counted] }
        return PatternFit(
            pattern: .interval(pattern), graceSeconds: PatternFit.grace(jitter: jitter),
            explained: attendance.hits, dueAfterLastRun: max(due, times.last + 1),
            isOutdated: pattern.quiet?.wereObserved == true)
    }

    /// Whether an interval of days is only the most frequent one of a script that picks its days otherwise.
    private var hasOtherWholeDays: Bool {
        guard pattern.period % Seconds.day == 0 else { return false }
        return (first..<times.count - 1).count { (index: Int) -> Bool in
            let distance: Int = times.starts[index + 1] - times.starts[index]
            let days: Int = (distance + Seconds.day / 2) / Seconds.day
            return days * Seconds.day % pattern.period != 0
                && Seconds.distanceOnClock(distance, 0) <= tolerance
        } >= 2
    }

    /// Then nothing has changed: a script that often skips its time has merely had a good stretch.
    private var earlierRunsKeepTheInterval: Bool {
        let earlier: Range<Int> = max(first - 20, 0)..<first
        let keeping: Int = earlier.count { (index: Int) -> Bool in
            base(index).map { abs(deviation(of: index + 1, after: $0)) <= tolerance } ?? false
        }
        return keeping * 4 >= earlier.count
    }
}
