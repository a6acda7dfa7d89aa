/// A row for each time of day at which runs cluster: the days that had a run, and the weekdays on
/// which one is due.
struct SlotTable {
    /// Bit `n` stands for the day `n` after `firstDay`.
    typealias Days = UInt128

    struct Row {
        let cluster: TimeClusters.Cluster
        /// Seconds since midnight, in whole minutes.
        let time: Int
        /// How long after `time` runs usually start.
        let delay: Int
        let hits: Days
        /// The days on which `time` lay between the first and the last run.
        let observed: Days
        /// Weekdays on which a run is expected.
        var due: Weekdays = .init()
        /// Those and the ones with too many runs for chance. Their misses count against the pattern.
        var judged: Weekdays = .init()
        /// Whether it had no run when it was last due.
        var wasMissed: Bool = false
    }

    /// The days that the runs may span.
    static let dayLimit: Int = 118

    let firstDay: Int
    /// In ascending order of times. Each is judged on some weekday.
    private(set) var rows: [Row] = []
    /// Whether some time of day had no run on its last two days, while others had.
    private(set) var hasEndedRows: Bool = false
    /// The set of days that fall on each weekday.
    private let daysOfWeekday: [Days]

    init(_ clusters: TimeClusters, readings: [Int]) {
        firstDay = clusters.firstDay
        let everyWeek: Days = (0..<18).reduce(0) { $0 | 1 << (7 * $1) }
        daysOfWeekday = (0..<7).map {
            everyWeek << Weekdays.weekday(ofDay: $0 - clusters.firstDay - 8)
        }
        let times: [Int] = Self.scheduledTimes(clusters)
        rows = zip(clusters.clusters, times).map { row($0, at: $1, clusters, readings) }
        rows.sort { $0.time < $1.time }
        let outage: Days = longestPause(readings)
        let active: Days = rows.reduce(0) { $0 | $1.hits }
        for (index, early) in earlyDays(readings).enumerated() {
            chooseWeekdays(index, early: early, outage: outage, active: active)
        }
        rows.removeAll { $0.judged.isEmpty }
        fillHoles()
    }

    func days(of weekdays: Weekdays) -> Days {
        (0..<7).reduce(0) { weekdays.contains($1) ? $0 | daysOfWeekday[$1] : $0 }
    }

    /// Evenly spaced clusters are rounded together, so that they stay evenly spaced.
    private static func scheduledTimes(_ clusters: TimeClusters) -> [Int] {
        let all: [TimeClusters.Cluster] = clusters.clusters
        let separate: [Int] = all.map { clusters.scheduledTime(of: $0) }
        guard all.count >= 3 else { return separate }
        let measured: Int = (all[all.count - 1].center - all[0].center) / (all.count - 1)
        // Clusters around the whole clock divide the day, although delays make 3 hours measure as 179 minutes.
        let fillsDay: Bool =
            Seconds.day % (all.count * 5 * Seconds.minute) == 0
            && abs(measured * all.count - Seconds.day) < min(measured / 4, 30 * Seconds.minute)
        let step: Int = ((fillsDay ? Seconds.day / all.count : measured) + 30) / 60 * 60
        var firsts: [Int] = separate.enumerated().map { $1 - $0 * step }
        let first: Int = firsts.select(rank: all.count / 2)
        let even: [Int] = all.indices.map { first + $0 * step }
        let limit: Int = min(clusters.radius + 50, step)
        // A time must not move so far behind its usual runs that they no longer satisfy it.
        let lead = min(limit, PatternFit.grace(period: step))
        let fits = zip(all, even).allSatisfy { $0.center - $1 < limit && $1 - $0.center < lead }
        return fits ? even : separate
    }

    private func row(
        _ cluster: TimeClusters.Cluster, at time: Int, _ clusters: TimeClusters, _ readings: [Int]
    ) -> Row {
        let carry: Int = Seconds.dayNumber(time)
        var hits: Days = 0
        for member in cluster.members { hits |= 1 &<< Days(clusters.day(member) + carry) }
        let center: Int = cluster.center - carry * Seconds.day
        let first: Int = Seconds.dayNumber(readings[0] - center) + 1
        let last: Int = Seconds.dayNumber(readings[readings.count - 1] - center - clusters.radius)
        return Row(
            cluster: cluster, time: Seconds.ofDay(time), delay: cluster.center - time, hits: hits,
            observed: hits | days(from: first, through: last))
    }

    private func days(from first: Int, through last: Int) -> Days {
        Days.max << max(first - firstDay, 0) & ~(Days.max << max(last + 1 - firstDay, 0))
    }

    /// The whole days of the longest time without runs. They say nothing about weekdays.
    private func longestPause(_ readings: [Int]) -> Days {
        var (start, length): (Int, Int) = (0, 0)
        for (earlier, later) in zip(readings, readings.dropFirst()) where later - earlier > length {
            (start, length) = (earlier, later - earlier)
        }
        guard length > 4 * Seconds.day + Seconds.hour else { return 0 }
        return days(
            from: Seconds.dayNumber(start) + 1, through: Seconds.dayNumber(start + length) - 1)
    }

    /// Returns, for each row, the days with a run so shortly before its time that it would have
    /// satisfied it.
    private func earlyDays(_ readings: [Int]) -> [Days] {
        var early: [Days] = rows.map { _ in 0 }
        guard !rows.isEmpty, let gap = WeeklySearch.closestGap(rows.map(\.time)) else {
            return early
        }
        let limit: Int = min(PatternFit.grace(period: gap), gap / 3)
        for reading in readings {
            let time: Int = Seconds.ofDay(reading)
            let next: Int = rows.firstIndex(whereRising: { $0.time > time }) % rows.count
            let ahead: Int = Seconds.ofDay(rows[next].time - time)
            if ahead <= limit {
                early[next] |= 1 << (Seconds.dayNumber(reading + ahead) - firstDay)
            }
        }
        return early
    }

    /// A weekday is due if most of its days had a run, on time or in `early`. One run is enough for a time that keeps all of
    /// Monday to Friday, and none for such a weekday that the history does not reach yet.
    private mutating func chooseWeekdays(_ index: Int, early: Days, outage: Days, active: Days) {
        var row: Row = rows[index]
        guard row.hits.nonzeroBitCount >= 3 else { return }
        let chances: Days = row.observed & ~outage | row.hits
        let workdays: Days = days(of: .workdays)
        let kept: Int = (row.hits & workdays).nonzeroBitCount
        let keepsWorkdays: Bool =
            kept >= 2 && 6 * (chances & workdays & ~row.hits).nonzeroBitCount <= kept
        for (weekday, days) in daysOfWeekday.enumerated() {
            let hits: Int = (row.hits & days).nonzeroBitCount
            let total: Int = (chances & days).nonzeroBitCount
            let met: Days = row.hits | early & chances
            var isDue: Bool = hits >= 2 && 2 * (met & days).nonzeroBitCount > total
            if keepsWorkdays, Weekdays.workdays.contains(weekday) {
                isDue = hits > 0 || row.observed & days == 0
            } else if keepsWorkdays, hits == 1, total == 1 {
                isDue = true
            }
            let recentMisses: Int = Self.missesInARow(met, among: chances & days)
            if isDue && recentMisses < 2 { row.due.insert(weekday) }
            if (isDue || hits >= 2 && 4 * hits > total) && recentMisses < 3 {
                row.judged.insert(weekday)
            }
        }
        let expected: Days =
            daysOfWeekday.reduce(0) { row.hits & $1 == 0 ? $0 : $0 | $1 } & row.observed
        let missed: Int = Self.missesInARow(row.hits, among: expected)
        row.wasMissed = Self.missesInARow(row.hits, among: expected & days(of: row.due)) > 0
        if missed >= 2, Self.missesInARow(~active, among: expected) >= 2 {
            row.due = Weekdays()
            hasEndedRows = true
        }
        rows[index] = row
    }

    /// How many of the latest of these days have no hit.
    private static func missesInARow(_ hits: Days, among days: Days) -> Int {
        (days >> (Days.bitWidth - (hits & days).leadingZeroBitCount)).nonzeroBitCount
    }

    /// Among many times of day, some miss a weekday twice by chance. They follow their neighbours.
    private mutating func fillHoles() {
        guard rows.count >= 12 else { return }
        for index in rows.indices {
            let due: Weekdays = rows[(index + 1) % rows.count].due
            guard rows[index].due != due, rows[(index + rows.count - 1) % rows.count].due == due
            else { continue }
            let expected: Days = rows[index].observed & days(of: due)
            let lacking: Days = expected & ~days(of: rows[index].due)
            guard 3 * (rows[index].hits & lacking).nonzeroBitCount > lacking.nonzeroBitCount
            else { continue }
            rows[index].due.bits |= due.bits
            rows[index].judged.bits |= due.bits
        }
    }
}
