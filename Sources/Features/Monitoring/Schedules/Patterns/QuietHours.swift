/// The quarters of an hour of the week in which a script that repeats at an interval does not run.
struct QuietHours: Equatable, Sendable {
    static let quarter: Int = 900
    private static let perDay: Int = 96
    private static let perWeek: Int = 672
    /// A script that has never paused, and has run for so many quarters of a weekend, runs all of it.
    private static let convincingWeekend: Int = 28 * 4

    private let clock: WallClock
    /// From Sunday at midnight. Not all are quiet.
    private let isQuiet: [Bool]
    /// Whether runs have paused in them. Otherwise the history does not reach a weekend yet.
    let wereObserved: Bool

    /// nil if there are none. `pauses` are the times, within `history`, in which runs were lacking.
    init?(history: Range<Int>, pauses: [Range<Int>], clock: WallClock) {
        let seen: [Int] = Self.counts([history], clock)
        let weekend: Int = seen.indices.count {
            seen[$0] > 0 && !Weekdays.workdays.contains($0 / Self.perDay)
        }
        guard !pauses.isEmpty || weekend < Self.convincingWeekend else { return nil }
        let paused: [Int] = Self.counts(pauses, clock)
        let onWorkdays: [Bool] = (0..<Self.perDay).map { (quarter: Int) -> Bool in
            let total: Int = (1...5).reduce(0) { $0 + paused[$1 * Self.perDay + quarter] }
            return total >= 3
                && 2 * total >= (1...5).reduce(0) { $0 + seen[$1 * Self.perDay + quarter] }
        }
        let isQuiet: [Bool] = seen.indices.map { (index: Int) -> Bool in
            let isUsual: Bool = 2 * paused[index] >= seen[index]
            guard Weekdays.workdays.contains(index / Self.perDay) else { return isUsual }
            return isUsual && paused[index] >= 2 || onWorkdays[index % Self.perDay]
        }
        guard isQuiet.contains(true), isQuiet.contains(false) else { return nil }
        (self.clock, self.isQuiet) = (clock, isQuiet)
        wereObserved = seen.indices.contains { isQuiet[$0] && paused[$0] > 0 }
    }

    /// `due`; or if a quiet time is near, a whole `period` after its end. nil if no active time is so long.
    func deferring(_ due: Int, period: Int) -> Int? {
        let reading: Int = clock.reading(at: due)
        let start: Int = Self.number(reading)
        let needed: Int = period / Self.quarter + 2
        var (active, index): (Int, Int) = (0, Self.index(start))
        for number in start..<start + Self.perWeek + 2 * needed {
            active = isQuiet[index] ? 0 : active + 1
            index = index == Self.perWeek - 1 ? 0 : index + 1
            if active >= needed, number - active < start { return due }
            if active >= 2 * needed {
                return max(
                    due, clock.moment(showing: (number + 1 - active) * Self.quarter) + period)
            }
        }
        return nil
    }

    /// Whether a reading of the clock is quiet, and so are those `margin` seconds before and after it.
    func contain(reading: Int, margin: Int) -> Bool {
        (-1...1).allSatisfy { isQuiet[Self.index(Self.number(reading + $0 * margin))] }
    }

    /// The seconds of `range` that are not quiet, to a quarter of an hour.
    func activeSeconds(in range: Range<Int>) -> Int {
        let start: Int = Self.number(clock.reading(at: range.lowerBound))
        let quarters: Int = range.count / Self.quarter
        var quiet: Int = (0..<quarters % Self.perWeek).count { isQuiet[Self.index(start + $0)] }
        if quarters >= Self.perWeek { quiet += quarters / Self.perWeek * isQuiet.count { $0 } }
        return range.count - quiet * Self.quarter
    }

    private static func counts(_ ranges: [Range<Int>], _ clock: WallClock) -> [Int] {
        var counts = [Int](repeating: 0, count: perWeek)
        for range in ranges {
            let first: Int = number(clock.reading(at: range.lowerBound))
            let last: Int = number(clock.reading(at: range.upperBound))
            var index: Int = index(first)
            for _ in 0..<min(max(last + 1 - first, 0), 20 * perWeek) {
                counts[index] += 1
                index = index == perWeek - 1 ? 0 : index + 1
            }
        }
        return counts
    }

    /// The quarter of an hour, from 1970.
    private static func number(_ reading: Int) -> Int {
        Seconds.dayNumber(reading) * perDay + Seconds.ofDay(reading) / quarter
    }

    private static func index(_ number: Int) -> Int {
        (number % perWeek + perWeek + Weekdays.weekday(ofDay: 0) * perDay) % perWeek
    }
}
