import Bytes
import Records

/// The seeded runs of a job that a scheduler starts, though they may fit no pattern. Times are seconds.
struct SteadyJob {
    enum Kind: CaseIterable {
        case randomDelay, varyingLength, monthly, punctual, firstDays
    }

    private static let day = 86_400

    /// Day 4 is 1 January 2027.
    private static let firstsOfMonths = (0..<130).map {
        CivilTime.day(2027 + $0 / 12, $0 % 12 + 1, 1) - CivilTime.day(2027, 1, 1) + 4
    }

    let kind: Kind
    private(set) var starts: [Int] = []
    /// The longest gap of its schedule.
    private(set) var longestGap = 0
    /// The first run after its pause.
    private(set) var resumedAt: Int?

    init(seed: UInt64) {
        var dice = HistoryDice(source: RandomSource(seed: seed))
        let kind = dice.pick(Kind.allCases)
        self.kind = kind
        let all = Self.schedule(kind, &dice).dropFirst(dice.number(0...6))
        longestGap = zip(all, all.dropFirst()).map { $1 - $0 }.max() ?? 0
        starts = Array(all.prefix(dice.pick([1, 2, 3, 4, 6, 9, 12, 30, 60])))
        var rest = all.dropFirst(starts.count)
        if dice.chance(60) {
            let end = starts[starts.count - 1] + longestGap + dice.pick([10, 21, 49]) * Self.day
            rest = rest.drop { $0 < end }
            resumedAt = rest.first
        }
        let least = starts.count + dice.pick([1, 2, 3, 9, 45])
        for start in rest
        where starts.count < max(least, 4) || starts[starts.count - 1] - starts[0] < 21 * Self.day {
            starts.append(start)
        }
    }

    private static func schedule(_ kind: Kind, _ dice: inout HistoryDice) -> [Int] {
        let time = dice.number(0...23) * 3_600
        switch kind {
        case .randomDelay:
            let period = dice.pick([day / 4, day / 2, day, 7 * day])
            let delay = min(dice.pick([period / 4, period / 2, period]), day)
            return (0..<400).map { time + $0 * period + dice.number(0...delay - 1) }
        case .varyingLength:
            let weekdays = dice.pick([[0, 1, 2, 3, 4], [0, 2, 4], [1, 3], [0, 1], Array(0..<7)])
            let longest = dice.pick([7_200, 6 * 3_600])
            return (0..<700).filter { weekdays.contains($0 % 7) }.map {
                time + $0 * day + dice.number(600...longest)
            }
        case .monthly:
            let delay = dice.pick([0, 1_800, 6 * 3_600])
            return firstsOfMonths.map { time + $0 * day + dice.number(0...delay) }
        case .firstDays:
            let (times, delay) = dice.pick([([28_800, 61_200], 0), ([28_800], 6 * 3_600)])
            return firstsOfMonths.flatMap { first in
                (first..<first + 3).flatMap { date in
                    times.map { date * day + $0 + dice.number(0...delay) }
                }
            }
        case .punctual: return (0..<400).map { time + $0 * day }
        }
    }
}
