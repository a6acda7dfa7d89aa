import Records
import Times

/// Looks for a `WeeklyPattern` in the runs from one on, by one clock.
struct WeeklySearch {
    /// The share of the runs that a pattern has to explain, unless they span weeks.
    private static let usualPercent: Int = 60

    private let times: RunTimes
    private let first: Int
    private let clock: WallClock
    private let readings: [Int]
    private let clusters: TimeClusters
    private let table: SlotTable

    /// Fits a weekly pattern by the zone's clocks, or by UTC if that explains more runs around a
    /// clock change.
    static func fit(
        _ times: RunTimes, from first: Int, isShortened: Bool, zone: ZoneRules
    ) -> PatternFit? {
        let first: Int = max(
            first, times.index(from: times.last - SlotTable.dayLimit * Seconds.day))
        guard times.count - first >= Attendance.leastHits else { return nil }
        // One day or two runs after a clock change do not show which clock the scheduler follows.
        let settled: Int = min(times.last - 26 * Seconds.hour, times.starts[times.count - 3])
        let offset: Int = zone.period(at: settled).offset
        let local: PatternFit? = WeeklySearch(times, from: first, on: WallClock(zone: zone))?
            .fit(rival: WallClock(zone: .utc, shift: offset), followsUTC: false, isShortened)
        guard zone.period(at: times.starts[first]).end <= times.last,
            local?.explained != times.count - first,
            let universal = WeeklySearch(times, from: first, on: .utc)?
                .fit(rival: WallClock(zone: zone, shift: -offset), followsUTC: true, isShortened)
        else { return local }
        guard let local else { return universal }
        return universal.explained > local.explained + local.explained / 50 ? universal : local
    }

    private init?(_ times: RunTimes, from first: Int, on clock: WallClock) {
        (self.times, self.first, self.clock) = (times, first, clock)
        readings = clock.readings(at: times.starts[first...])
        clusters = TimeClusters(readings)
        // A pattern explains no runs outside the clusters, so most searches end before the table.
        let percent: Int = Self.isLong(times, from: first) ? 10 : Self.usualPercent
        guard clusters.memberCount >= Attendance.leastHits,
            clusters.memberCount * 100 >= readings.count * percent
        else { return nil }
        table = SlotTable(clusters, readings: readings)
    }

    private func fit(rival: WallClock, followsUTC: Bool, _ isShortened: Bool) -> PatternFit? {
        var rows: [SlotTable.Row] = table.rows.filter { !$0.due.isEmpty }
        guard !rows.isEmpty else { return nil }
        let explained: Int = explainedRuns(rows)
        let isChanging: Bool = isChanging(rows, explained: explained)
        if isChanging { rows.removeAll(where: \.wasMissed) }
        let jitter: Int = clusters.jitter(of: rows.map(\.cluster))
        let (attendance, lastMissed): (Attendance, Int) = attendance()
        let couldBeHabit: Bool =
            rows.count < 4
            && rows.allSatisfy {
                followsUTC || (5 * Seconds.hour..<22 * Seconds.hour).contains($0.time)
            }
        let isPunctual: Bool = attendance.isConvincing(
            jitter: jitter, isShortened: isShortened, couldBeHabit: couldBeHabit)
        guard
            isPunctual
                || !isShortened && hasRandomDelay(rows, attendance, jitter: jitter, couldBeHabit),
            explainsEnough(explained, rows: rows.count, jitter: jitter, hits: attendance.hits),
            !(isShortened && attendance.hits < 30 && earlierRunsKeepTheTimes(rows)),
            let closest = Self.closestGap(rows.map(\.time)),
            !isShortened || jitter <= max(45, closest / 10)
        else { return nil }
        let lead = rows.reduce(0) { max($0, -$1.delay) }
        let earliness: Int = max(
            PatternFit.grace(jitter: jitter, delay: lead), PatternFit.grace(period: closest))
        let pattern = WeeklyPattern(
            slots: rows.map { WeeklyPattern.Slot(time: $0.time, days: $0.due) }, clock: clock,
            rival: rival, earliness: min(earliness, closest / 3),
            followsUTC: followsUTC)
        let delay: Int = rows.reduce(0) { max($0, $1.delay) }
        // It may be a reliable person after all, who takes a day off. Hardly anybody works seven days a week.
        let hasFreeDays: Bool = rows.contains { $0.due != .all }
        let dayOff: Int = couldBeHabit && !isPunctual && hasFreeDays ? Seconds.day : 0
        var fit = PatternFit(
            pattern: .weekly(pattern),
            graceSeconds: PatternFit.grace(jitter: jitter, delay: delay) + dayOff,
            explained: explained)
        fit.isOutdated =
            isChanging || table.hasEndedRows || explained * 100 < clusters.memberCount * 85
        let missed: (count: Int, last: Int) = (attendance.trailingMisses, lastMissed)
        return weighLastRuns(of: &fit, pattern, missed: missed) ? fit : nil
    }

    /// Whether runs that start anywhere within an hour are too reliable for a person. At the times and
    /// on the days when people work, that takes more evidence.
    private func hasRandomDelay(
        _ rows: [SlotTable.Row], _ attendance: Attendance, jitter: Int, _ couldBeHabit: Bool
    ) -> Bool {
        guard jitter <= 35 * Seconds.minute, attendance.hits >= 20,
            attendance.lapses <= 1 + attendance.hits / 30
        else { return false }
        guard couldBeHabit, rows.contains(where: { $0.due != .all }) else { return true }
        guard attendance.hits >= 25, attendance.lapses <= 1 else { return false }
        return jitter <= 17 * Seconds.minute
            || attendance.lapses == 0 && rows.allSatisfy { clusters.isFlat($0.cluster) }
    }

    /// Whether some times were missed lately, while more runs than usual came at other times.
    private func isChanging(_ rows: [SlotTable.Row], explained: Int) -> Bool {
        guard rows.contains(where: \.wasMissed), !rows.allSatisfy(\.wasMissed) else { return false }
        let latest: ArraySlice<Int> = readings.suffix(rows.count + 1)
        let odd: Int = latest.count { !keepsItsTime($0) }
        return odd * readings.count > 2 * (readings.count - explained) * latest.count
    }

    /// Also returns the reading of the last due time that was missed.
    private func attendance() -> (Attendance, lastMissed: Int) {
        var attendance = Attendance()
        var lastMissed: Int = 0
        let judged: [SlotTable.Days] = table.rows.map { $0.observed & table.days(of: $0.judged) }
        var remaining: SlotTable.Days = judged.reduce(0, |)
        while remaining != 0 {
            let day: Int = remaining.trailingZeroBitCount
            let bit: SlotTable.Days = 1 << day
            remaining &= ~bit
            for index in judged.indices where judged[index] & bit != 0 {
                if table.rows[index].hits & bit != 0 {
                    attendance.hit()
                } else {
                    attendance.miss()
                    lastMissed = (table.firstDay + day) * Seconds.day + table.rows[index].time
                }
            }
        }
        return (attendance, lastMissed)
    }

    private func explainedRuns(_ rows: [SlotTable.Row]) -> Int {
        rows.reduce(0) { (count: Int, row: SlotTable.Row) -> Int in
            guard row.hits & ~table.days(of: row.due) != 0 else {
                return count + row.cluster.members.count
            }
            return count + (row.hits & table.days(of: row.due)).nonzeroBitCount
        }
    }

    /// Among many other runs, only weeks of punctual ones are no coincidence.
    private func explainsEnough(_ explained: Int, rows: Int, jitter: Int, hits: Int) -> Bool {
        let isLong: Bool = Self.isLong(times, from: first)
        let percent: Int =
            !isLong || rows > 12 ? Self.usualPercent : jitter > 120 ? 50 : hits >= 15 ? 10 : 20
        return explained * 100 >= readings.count * percent
    }

    private static func isLong(_ times: RunTimes, from first: Int) -> Bool {
        times.last - times.starts[first] >= 20 * Seconds.day
    }

    /// Then nothing has changed: a script that often skips its time has merely had a good stretch.
    private func earlierRunsKeepTheTimes(_ rows: [SlotTable.Row]) -> Bool {
        let earlier: [Int] = clock.readings(at: times.starts[..<first].suffix(20))
        let keeping: Int = earlier.count { (reading: Int) -> Bool in
            rows.contains {
                Seconds.distanceOnClock(reading, $0.time + $0.delay) <= 2 * clusters.radius
            }
        }
        return keeping * 10 >= earlier.count * 7
    }

    /// The shortest time between two times of day; nil if two were rounded to the same minute.
    static func closestGap(_ times: [Int]) -> Int? {
        let overnight: Int = times[0] + Seconds.day - times[times.count - 1]
        let closest: Int = zip(times, times.dropFirst()).reduce(overnight) { min($0, $1.1 - $1.0) }
        return closest > 0 ? closest : nil
    }

    /// Decides what runs after the last scheduled one mean. False if they follow a new schedule.
    private func weighLastRuns(
        of fit: inout PatternFit, _ pattern: WeeklyPattern, missed: (count: Int, last: Int)
    ) -> Bool {
        guard let lastKept = readings.lastIndex(where: keepsItsTime) else { return false }
        let odd: ArraySlice<Int> = readings[(lastKept + 1)...]
        guard let last = odd.last else { return true }
        let earlierExtras: Int = readings.count - odd.count - fit.explained
        let hasExtras: Bool = earlierExtras >= 2
        let due: Int = pattern.nextDue(afterRunAt: times.last)
        guard missed.count > 0 else {
            // The first odd run ever, shortly before a due time: the schedule may have been moved.
            let ahead: Int = due - times.last
            if !hasExtras, ahead * 3 < last - readings[lastKept] {
                fit.dueAfterLastRun = pattern.nextDue(afterRunAt: due)
            }
            return true
        }
        let usual: Int =
            earlierExtras * (last - readings[lastKept]) / max(readings[lastKept] - readings[0], 1)
        let repeats: Bool = odd.dropLast().contains {
            last - $0 > 12 * Seconds.hour
                && Seconds.distanceOnClock($0, last) <= max(clusters.radius, 120)
        }
        guard !repeats, odd.count < 3 + 3 * max(usual, 0) else { return false }
        if !hasExtras {
            fit.dueAfterLastRun = due + max(last - missed.last, 0)
        } else if !fit.isOutdated {
            // A run within the grace is not missing, even if it is less punctual than usual.
            let grace: Int = max(fit.graceSeconds, PatternFit.grace(period: fit.pattern.period))
            let kept: Int =
                first + max(lastKept, readings.lastIndex { keepsItsTime($0, within: grace) } ?? 0)
            let second: Int = pattern.nextDue(
                afterRunAt: pattern.nextDue(afterRunAt: times.starts[kept]))
            if second < times.last - fit.graceSeconds { fit.abandonedAfter = kept }
        }
        return true
    }

    private func keepsItsTime(_ reading: Int) -> Bool {
        keepsItsTime(reading, within: 2 * clusters.radius)
    }

    private func keepsItsTime(_ reading: Int, within seconds: Int) -> Bool {
        let rows: [SlotTable.Row] = table.rows
        let time: Int = Seconds.ofDay(reading)
        let next: Int = rows.firstIndex(whereRising: { $0.time > time })
        return (next - 1...next).contains { (index: Int) -> Bool in
            let row: SlotTable.Row = rows[(index + rows.count) % rows.count]
            return Seconds.distanceOnClock(reading, row.time + row.delay) <= seconds
                && row.judged.contains(day: Seconds.dayNumber(reading - row.time + Seconds.day / 2))
        }
    }
}
