import Bytes

/// The seeded runs of a job that a scheduler starts, though they may fit no pattern. Times are seconds.
struct SteadyJob {
    enum Kind: CaseIterable { case randomDelay, varyingLength, monthly, punctual, firstDays }

    private static let day = 86_400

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
            let delay = dice.pick([period / 4, period / 2, period])
            return (0..<400).map { time + $0 * period + dice.number(0...delay - 1) }
        case .varyingLength:
            let weekdays = dice.pick([[0, 1, 2, 3, 4], [0, 2, 4], [1, 3], Array(0..<7)])
            return (0..<700).filter { weekdays.contains($0 % 7) }.map {
                time + $0 * day + dice.number(600...7_200)
            }
        case .monthly:
            // Day 4 is 1 January 2027.
            var date = 4
            let delay = dice.pick([0, 1_800, 6 * 3_600])
            return (0..<130).map { month in
                defer {
                    date +=
                        [
                            31, month / 12 % 4 == 1 ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30,
                            31,
                        ][month % 12]
                }
                return time + date * day + dice.number(0...delay)
            }
        case .firstDays:
            return (0..<700).filter { $0 % 30 < 3 }.flatMap {
                [$0 * day + 28_800, $0 * day + 61_200]
            }
        case .punctual: return (0..<400).map { time + $0 * day }
        }
    }
}
