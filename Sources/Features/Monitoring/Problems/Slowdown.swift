import PeerWire
import Records

/// Successful runs that take much longer in the last 7 days than in the 4 weeks before.
struct Slowdown {
    private static let recentDays: Int = 7
    private static let earlierDays: Int = 28
    /// In each of the two periods.
    private static let leastRuns: Int = 3
    private static let marginMicroseconds: UInt64 = 10_000_000

    /// The durations of both periods.
    private struct Sample {
        var earlier: [UInt64] = []
        var recent: [UInt64] = []
    }

    /// The medians, in microseconds.
    let usual: UInt64
    let recent: UInt64
    /// The hosts whose runs these are, by their indexes.
    let hosts: [Int]

    /// Detects a slowdown across all hosts, or else on one that has a quarter of the recent runs.
    init?(_ hosts: [ArraySlice<CountedRun>], now: Timestamp) {
        let split: Timestamp = now.daysBefore(Self.recentDays)
        let samples: [Sample] = hosts.map {
            Sample(
                earlier: Self.durations(
                    $0.started(from: split.daysBefore(Self.earlierDays), before: split)),
                recent: Self.durations($0.started(from: split)))
        }
        let all: Sample =
            samples.count == 1
            ? samples[0]
            : Sample(earlier: samples.flatMap(\.earlier), recent: samples.flatMap(\.recent))
        if let medians = Self.doubledMedians(all), Self.holdsOnTheSameHosts(samples) {
            (usual, recent, self.hosts) = (medians.usual, medians.recent, Array(hosts.indices))
            return
        }
        for (index, sample) in samples.enumerated()
        where samples.count > 1 && sample.recent.count * 4 >= all.recent.count {
            guard let medians = Self.doubledMedians(sample), Self.isBeyondChance(sample) else {
                continue
            }
            (usual, recent, self.hosts) = (medians.usual, medians.recent, [index])
            return
        }
        return nil
    }

    /// Whether a run is nearer to the recent median than to the usual one, as a ratio.
    func isSlow(_ run: CountedRun) -> Bool {
        run.isTimedSuccess
            && Double(run.duration) / Double(max(usual, 1)) >= Double(recent)
                / Double(max(run.duration, 1))
    }

    /// The run from which slow runs outnumber the others by most. `runs` are in ascending order of starts.
    func firstRun(among runs: [CountedRun]) -> CountedRun? {
        var (lead, best): (Int, Int) = (0, .min)
        var first: CountedRun?
        for run in runs.reversed() where run.isTimedSuccess {
            lead += isSlow(run) ? 1 : -1
            if lead > best, isSlow(run) { (best, first) = (lead, run) }
        }
        return first
    }

    private static func durations(_ runs: ArraySlice<CountedRun>) -> [UInt64] {
        var durations: [UInt64] = []
        durations.reserveCapacity(runs.count)
        for run in runs where run.isTimedSuccess { durations.append(run.duration) }
        return durations
    }

    private static func doubledMedians(_ sample: Sample) -> (usual: UInt64, recent: UInt64)? {
        var sample: Sample = sample
        guard min(sample.earlier.count, sample.recent.count) >= leastRuns,
            let recent = sample.recent.percentile(50), recent >= marginMicroseconds,
            let usual = sample.earlier.percentile(50), recent / 2 >= usual,
            recent - usual >= marginMicroseconds
        else { return nil }
        return (usual, recent)
    }

    /// Measures each run against its own host's median, so that more runs on a slow host change nothing.
    private static func holdsOnTheSameHosts(_ samples: [Sample]) -> Bool {
        guard samples.count > 1 else { return isBeyondChance(samples[0]) }
        let unit: UInt64 = 1 << 20
        var relative = Sample()
        for var sample in samples where !sample.recent.isEmpty {
            guard let median = sample.earlier.percentile(50) else { continue }
            func scaled(_ duration: UInt64) -> UInt64 {
                UInt64(min(Double(duration) / Double(max(median, 1_000)) * Double(unit), 1e18))
            }
            // A host's only run equals its median, which would understate how much runs vary.
            if sample.earlier.count > 1 { relative.earlier += sample.earlier.map(scaled) }
            relative.recent += sample.recent.map(scaled)
        }
        return min(relative.earlier.count, relative.recent.count) >= leastRuns
            && relative.recent.percentile(50) ?? 0 >= unit * 7 / 4 && isBeyondChance(relative)
    }

    /// A few runs of a script whose durations vary widely can double the median by chance. One of two
    /// tests must rule that out: Student's t on logarithms, or Mann and Whitney's U.
    private static func isBeyondChance(_ sample: Sample) -> Bool {
        guard !mayBeAnotherMix(sample) else { return false }
        let (earlier, recent): ([Double], [Double]) = (
            sample.earlier.map(logarithm).sorted(), sample.recent.map(logarithm)
        )
        let (m, n): (Double, Double) = (Double(earlier.count), Double(recent.count))
        let mean: Double = earlier.reduce(0, +) / m
        let variance: Double = earlier.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / (m - 1)
        let rise: Double = recent.reduce(0, +) / n - mean
        if exceeds(rise, deviations: 2.8 + 8 / m, variance: variance * (1 / m + 1 / n)) {
            return true
        }
        let wins: Int = recent.reduce(0) { (sum: Int, value: Double) -> Int in
            sum + earlier.firstIndex(whereRising: { $0 >= value })
                + earlier.firstIndex(whereRising: { $0 > value })
        }
        return exceeds(
            (Double(wins) - m * n) / 2, deviations: 2.8, variance: m * n * (m + n + 1) / 12)
    }

    /// Whether runs of the recent length were common before, and are not far more common now. The median
    /// of a script with short and long runs jumps from one kind to the other when their shares shift a little.
    private static func mayBeAnotherMix(_ sample: Sample) -> Bool {
        var recent: [UInt64] = sample.recent
        let long: UInt64 = (recent.percentile(50) ?? 0) / 3 * 2
        let (m, n): (Double, Double) = (Double(sample.earlier.count), Double(recent.count))
        let share: Double = Double(sample.earlier.count { $0 >= long }) / m
        let rise: Double = Double(recent.count { $0 >= long }) / n - share
        guard share >= 0.15 else { return false }
        return rise < 0.35
            || !exceeds(rise, deviations: 3.5, variance: share * (1 - share) * (1 / m + 1 / n))
    }

    /// Compares squares, because a root would need the C library's libm.
    private static func exceeds(_ value: Double, deviations: Double, variance: Double) -> Bool {
        value > 0 && value * value >= deviations * deviations * variance
    }

    /// To the base 2, within 0.01.
    private static func logarithm(_ microseconds: UInt64) -> Double {
        let value = Double(max(microseconds, 1_000))
        let fraction: Double = value.significand - 1
        return Double(value.exponent) + fraction + 0.346 * fraction * (1 - fraction)
    }
}
