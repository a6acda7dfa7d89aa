import PeerWire
import Records
import Times

extension JobSchedule {
    /// Learns a schedule from runs in ascending order: the schedule that they keep, one that they
    /// once kept, or a guess. It depends on the runs and the zone only, not on the present time.
    init?(learnedFrom runs: ArraySlice<CountedRun>, zone: ZoneRules) {
        if let schedule = ObservedSchedule(runs, zone: zone) {
            self.init(.observed(schedule))
        } else if runs.count >= 3, let times = RunTimes(runs),
            let found = FormerSchedule(times, zone: zone)?.dueTimes
                ?? (LooseSchedule(rhythmOf: times) ?? LooseSchedule(guessFrom: times, zone: zone)
                ?? LooseSchedule(missedGuessIn: times, zone: zone)).map(DueTimes.loose)
        {
            self.init(found)
        } else {
            return nil
        }
        if expectation == .observed { learnedGrace = UsualDelay.grace(for: runs, under: self) }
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
    var dueTimes: JobSchedule.DueTimes {
        let later: Range<Int> = end + 1..<times.count
        let outage: Int? = times.endOfOutage
        var gaps: [Int] = later.filter { $0 != outage }.map(times.gap).sorted()
        if later.count(where: isLate) <= 1, gaps.last ?? 0 <= LooseSchedule.longestOutage, !hasMoved
        {
            return .observed(schedule)
        }
        if let rhythm = LooseSchedule(rhythmOf: times) { return .loose(rhythm) }
        if let longest = gaps.last, longest <= LooseSchedule.longestOutage,
            outage.map(later.contains) != true
        {
            gaps.removeLast()
        }
        gaps += (1...end).filter { !isLate($0) }.map(times.gap)
        return .loose(LooseSchedule(gapSeconds: gaps.max() ?? times.gap(before: end)))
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
