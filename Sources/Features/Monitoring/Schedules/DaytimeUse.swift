import Records
import Times

/// The runs of a script that starts during the working day, so that people may be starting it.
struct DaytimeUse {
    private static let workingDay: Range<Int> = 7 * Seconds.hour..<20 * Seconds.hour

    /// The starts as local clocks showed them.
    private let readings: [Int]

    /// nil if over a fifth of the runs started at other times. `starts` are in ascending order.
    init?(_ starts: [Int], zone: ZoneRules) {
        readings = WallClock(zone: zone).readings(at: starts[...])
        let inside = readings.count { Self.workingDay.contains(Seconds.ofDay($0)) }
        guard 5 * inside >= 4 * starts.count else { return nil }
    }

    /// Whether the runs keep no times of day, and come on irregular days or in irregular clusters.
    /// A timer with a random delay of up to a day keeps its weekdays or its days of the month.
    var isManual: Bool {
        let times = readings.map(Seconds.ofDay).quartiles
        let slots = Set(readings.map { Seconds.ofDay($0) / (5 * Seconds.minute) })
        guard times.upper - times.lower > 2 * Seconds.hour,
            slots.count > min(readings.count / 2, 12)
        else { return false }
        let days = Dictionary(grouping: readings, by: Seconds.dayNumber)
        let dayGaps = Array(days.keys.sorted().gaps.sorted().dropLast())
        let dates = Set(readings.map { CivilTime(Timestamp(seconds: $0)).day })
        if let longest = dayGaps.last, longest > max(6, 2 * dayGaps.quartiles.lower),
            dates.count > min(2 * days.count / 3, 8)
        {
            return true
        }
        let (counts, gaps) = (days.values.map(\.count).quartiles, days.values.flatMap(\.gaps))
        return gaps.count >= 8 && counts.lower != counts.upper
            && 3 * gaps.quartiles.lower < gaps.quartiles.upper
    }
}
