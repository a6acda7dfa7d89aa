import PeerWire
import Records
import Times

extension JobSchedule {
    /// Long enough for a reboot, and no multiple of five minutes, so that it does not end at a due time.
    private static let leastLearnedGrace: Int = 16 * Seconds.minute * MonitorPeriod.second

    /// Learns a schedule from runs in ascending order: the one that they keep or once kept, their
    /// rhythm, or the last resort. It depends on the runs and the zone only, not on the present time.
    init?(
        learnedFrom runs: ArraySlice<CountedRun>, zone: ZoneRules,
        patternless: PatternlessRuns? = nil
    ) {
        guard let times = RunTimes(runs) else { return nil }
        func search() -> ObservedSchedule? {
            ObservedSchedule(runs, zone: zone) ?? FormerSchedule(times, zone: zone)?.ifStillKept
        }
        if let schedule = patternless.map({
            $0.schedule(of: times.runs, zone: zone, search: search)
        }) ?? search() {
            self.init(.observed(schedule))
            learnedGrace = max(UsualDelay.grace(for: runs, under: self), Self.leastLearnedGrace)
        } else if let loose = LooseSchedule(rhythmOf: times)
            ?? LooseSchedule(lastResortFor: runs, zone: zone)
        {
            self.init(.loose(loose))
        } else {
            return nil
        }
    }
}

/// The schedule that a job had before its latest runs, which no longer show one.
private struct FormerSchedule {
    private let times: RunTimes
    private let schedule: ObservedSchedule
    /// The last run that it rests on.
    private let end: Int

    /// Tries the latest four runs that end a regular stretch, then ever fewer of the earlier ones.
    init?(_ times: RunTimes, zone: ZoneRules) {
        guard times.count > Attendance.leastHits else { return nil }
        let ends: [Int] = Self.endsOfRegularStretches(times)
        var back: Int = 0
        while back < ends.count {
            let end: Int = ends[ends.count - 1 - back]
            if let schedule = ObservedSchedule(times.runs.prefix(end + 1), zone: zone) {
                (self.times, self.schedule, self.end) = (times, schedule, end)
                return
            }
            back = back < 3 ? back + 1 : max(min(2 * back, ends.count - 1), back + 1)
        }
        return nil
    }

    /// The schedule itself while the later runs still fit it, as runs by hand do.
    var ifStillKept: ObservedSchedule? {
        let later: Range<Int> = end + 1..<times.count
        let outage: Int? = times.endOfOutage
        let hasPaused = later.contains {
            $0 != outage && times.gap(before: $0) > LooseSchedule.longestOutage
        }
        return later.count(where: isLate) <= 1 && !hasPaused && !hasMoved ? schedule : nil
    }

    /// Whether the last two runs came on different days at the same time, at which none is due.
    private var hasMoved: Bool {
        let (gap, grace): (Int, Int) = (times.gap(before: times.count - 1), schedule.graceSeconds)
        guard gap > Seconds.day / 2, Seconds.distanceOnClock(gap, 0) <= 30 * Seconds.minute,
            let due = schedule.firstDue(after: Timestamp(seconds: times.last - grace))
        else { return false }
        return due.seconds > times.last + grace
    }

    /// Whether a due time and its grace passed between this run and the one before.
    private func isLate(_ index: Int) -> Bool {
        let due = schedule.nextDue(afterRunAt: times.run(index - 1).startedAt)
        return due.map { times.starts[index] > $0.seconds + schedule.graceSeconds } ?? false
    }

    /// The runs, apart from the last, that end seven gaps of which five look scheduled. This spares the
    /// scripts that people start the search for a pattern.
    private static func endsOfRegularStretches(_ times: RunTimes) -> [Int] {
        func isRegular(_ index: Int) -> Bool {
            let gap: Int = times.gap(before: index)
            if gap > 20 * Seconds.hour, Seconds.distanceOnClock(gap, 0) <= Seconds.hour {
                return true
            }
            guard index >= 2 else { return false }
            if abs(gap - times.gap(before: index - 1)) * 8 <= gap { return true }
            if let (first, second) = times.end(index - 2).flatMap({ first in
                times.end(index - 1).map { (first, $0) }
            }), abs(times.starts[index] - second - times.starts[index - 1] + first) <= 2 {
                return true
            }
            return gap > Seconds.hour
                && (max(index - 6, 0)..<index).contains {
                    Seconds.distanceOnClock(times.starts[$0], times.starts[index]) <= 300
                }
        }
        var pattern: UInt8 = 0
        return (1..<times.count - 1).filter { (index: Int) -> Bool in
            pattern = (pattern << 1 | (isRegular(index) ? 1 : 0)) & 0x7F
            return index + 1 >= Attendance.leastHits && pattern.nonzeroBitCount >= 5
        }
    }
}
