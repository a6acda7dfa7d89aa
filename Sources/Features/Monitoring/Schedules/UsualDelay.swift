import PeerWire
import Records

/// How late a job's scheduler starts it when it is busy.
///
/// It lengthens the grace from the last 512 runs, and forgets delays that their latest quarter no
/// longer shows. It moves no due time.
enum UsualDelay {
    /// The latest runs that are read: three weeks of an hourly job.
    static let runLimit: Int = 512

    /// The grace in microseconds that these runs need, which are in ascending order; 0 if they show nothing.
    ///
    /// It is at most three quarters of the period, so a skipped run is reported before the next is due.
    static func grace(for runs: ArraySlice<CountedRun>, under schedule: JobSchedule) -> Int {
        let limit = schedule.period / 4 * 3
        guard limit > schedule.grace, runs.count > Attendance.leastHits else { return 0 }
        let recent = runs.suffix(runLimit)
        var delays = zip(recent, recent.dropFirst()).map { earlier, run in
            let due = schedule.due(afterRunAt: earlier.startedAt)
            let delay = due?.microseconds(until: run.startedAt) ?? 0
            // A still later run follows a miss, and misses must not become usual.
            return (0...limit).contains(delay) ? delay : 0
        }
        // Two delays may be accidents. Delays that have ceased may be those of an earlier schedule.
        let longestLately = delays.suffix(delays.count / 4).max() ?? 0
        let usual = min(delays.select(rank: delays.count - 3), longestLately)
        let minute = Seconds.minute * MonitorPeriod.second
        return min((usual + usual / 2 + minute - 1) / minute * minute, limit)
    }
}
