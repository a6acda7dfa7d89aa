/// The quarters of an hour of the week in which a script that repeats at an interval does not run.
struct QuietHours: Equatable, Sendable {
    static let quarter: Int = 900
    private static let perDay: Int = 96
    private static let perWeek: Int = 672

    private let clock: WallClock
    /// From Sunday at midnight. Not all are quiet.
    private let isQuiet: [Bool]
    /// Whether runs have paused in them. Otherwise the history does not reach a weekend yet.
    let wereObserved: Bool

    /// nil if there are none. `pauses` are the times, within `history`, in which runs were lacking.
    init?(history: Range<Int>, pauses: [Range<Int>], clock: WallClock) {
        let seen: [Int] = Self.counts([history], clock)
        let paused: [Int] = Self.counts(pauses, clock)
        func onWorkdays(_ counts: [Int], _ index: Int) -> Int {
            (1...5).reduce(0) { $0 + counts[$1 * Self.perDay + index % Self.perDay] }
        }
        let isQuiet: [Bool] = seen.indices.map { (index: Int) -> Bool in
            let isUsual: Bool = 2 * paused[index] >= seen[index]
            guard Weekdays.workdays.contains(index / Self.perDay) else { return isUsual }
            let total: Int = onWorkdays(paused, index)
            return isUsual && paused[index] >= 2
                || total >= 3 && 2 * total >= onWorkdays(seen, index)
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
        var active: Int = 0
        for number in start..<start + 2 * Self.perWeek {
            active = isQuiet[Self.index(number)] ? 0 : active + 1
            if active >= needed, number - active < start { return due }
            if active >= 2 * needed {
                return max(
                    due, clock.moment(showing: (number + 1 - active) * Self.quarter) + period)
            }
        }
        return nil
    }

    /// Whether a reading of the clock is at least a quarter of an hour inside a quiet time.
    func surround(reading: Int) -> Bool {
        (-1...1).allSatisfy { isQuiet[Self.index(Self.number(reading) + $0)] }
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
        var counts: [Int] = [Int](repeating: 0, count: perWeek)
        for range in ranges {
            let first: Int = number(clock.reading(at: range.lowerBound))
            let last: Int = number(clock.reading(at: range.upperBound))
            for number in stride(from: first, through: min(last, first + 20 * perWeek), by: 1) {
                counts[index(number)] += 1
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
