import PeerWire
import Records

/// How long runs take, and after how long an open one hangs.
///
/// The limit is 3 times the p95 duration of 35 days, at least 10 minutes more than it, and at least
/// 1.25 times the third-longest run (the 99.5th percentile from 800 runs on).
struct UsualDurations {
    /// Finished runs below which no limit is learned.
    static let leastRuns: Int = 5
    private static let hungFactor: UInt64 = 3
    private static let hungMarginMicroseconds: UInt64 = 600_000_000

    /// The median duration of the finished runs.
    let median: UInt64?
    let p95: UInt64?
    let hungAfter: UInt64?
    /// The number of recent runs, finished or not.
    let count: Int

    /// Learns from the runs of the last 35 days, or the last 40 if those are fewer. `hosts` have no
    /// future runs.
    init(_ hosts: [ArraySlice<CountedRun>], now: Timestamp) {
        let since: Timestamp = Self.since(hosts, now: now)
        var finished: [UInt64] = []
        var succeeded: [UInt64] = []
        let recent: [ArraySlice<CountedRun>] = hosts.map { $0.started(from: since) }
        finished.reserveCapacity(recent.reduce(0) { $0 + $1.count })
        for runs in recent {
            for run in runs where run.hasStopped { finished.append(run.duration) }
        }
        median = finished.percentile(50)
        p95 = finished.percentile(95)
        // Quick failures must not make the usual runs look long.
        if recent.reduce(0, { $0 + $1.count(where: \.isFailed) }) * 10 > finished.count {
            succeeded = recent.flatMap { $0.lazy.filter(\.isTimedSuccess).map(\.duration) }
        }
        count = recent.reduce(0) { $0 + $1.count }
        guard let p95, finished.count >= Self.leastRuns else {
            hungAfter = nil
            return
        }
        // A length that several runs have reached is not unusual, even if it is rare.
        let rare: UInt64 = finished.select(rank: finished.count - max(3, finished.count / 200))
        hungAfter = Self.limit(p95: max(p95, succeeded.percentile(95) ?? 0), rare: rare)
    }

    private static func limit(p95: UInt64, rare: UInt64) -> UInt64 {
        // Beyond all real durations, and far from overflow.
        let (p95, rare): (UInt64, UInt64) = (min(p95, 1 << 60), min(rare, 1 << 60))
        return max(hungFactor * p95, p95 + hungMarginMicroseconds, rare + rare / 4)
    }

    private static func since(_ hosts: [ArraySlice<CountedRun>], now: Timestamp) -> Timestamp {
        let start: Timestamp = now.daysBefore(RunTimes.days)
        guard hosts.reduce(0, { $0 + $1.started(from: start).count }) < RunTimes.leastRuns else {
            return start
        }
        var starts: [Int64] = hosts.flatMap { $0.suffix(RunTimes.leastRuns).map(\.start) }
        guard !starts.isEmpty else { return start }
        return Timestamp(
            microseconds: starts.select(rank: max(starts.count - RunTimes.leastRuns, 0)))
    }
}

extension Timestamp {
    func daysBefore(_ days: Int) -> Timestamp {
        advanced(byMicroseconds: -days * Seconds.day * 1_000_000)
    }
}
