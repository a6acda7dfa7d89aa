import Bytes
import Records
import Times

/// Seeded random values for generated histories.
struct HistoryDice {
    var source: RandomSource

    mutating func number(_ range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(source.next() % UInt64(range.count))
    }

    mutating func chance(_ percent: Int) -> Bool { number(0...99) < percent }

    mutating func pick<Value>(_ values: [Value]) -> Value { values[number(0...values.count - 1)] }

    /// Close to a normal distribution with the standard deviation 1.
    mutating func normal() -> Double {
        Double(number(-1_000...1_000) + number(-1_000...1_000) + number(-1_000...1_000)) / 1_000
    }

    /// Close to a log-normal distribution with the median 1.
    mutating func factor(sigma: Double) -> Double {
        var value: Double = 1 + sigma * normal() / 64
        for _ in 0..<6 { value *= value }
        return value
    }
}

/// The pattern in which a generated script starts.
enum Trigger: CaseIterable {
    case daily, weekdays, chosenDays, weekly, severalTimes, shortSaturday, aligned, officeHours
    case oddInterval, drifting, afterEnd, driftingOfficeHours, everyFewDays, monthly, randomDelay
    case busyPeople, rarePeople, habit, bursts, openWindow, whenThereIsWork, monthEnd

    var isScheduled: Bool {
        ![.busyPeople, .rarePeople, .habit, .bursts, .openWindow, .whenThereIsWork, .monthEnd]
            .contains(self)
    }

    /// Days of history that show the pattern.
    var days: Int {
        switch self {
        case .monthly: 420
        case .everyFewDays: 200
        case .weekly, .monthEnd: 90
        case .randomDelay: 60
        default: 45
        }
    }
}

/// The times at which a trigger fires, before any jitter. Seconds since 1970.
struct GeneratedStarts {
    static let day: Int = 86_400

    let zone: ZoneRules
    let range: Range<Int>
    var dice: HistoryDice

    mutating func starts(of trigger: Trigger) -> [Int] {
        let time: Int = dice.number(0...95) * 900 + (dice.chance(20) ? dice.number(0...14) * 60 : 0)
        let (opening, closing): (Int, Int) = (
            dice.number(6...9) * 3_600, dice.number(16...20) * 3_600
        )
        let step: Int = dice.pick([10, 15, 20, 30, 60, 60, 120]) * 60
        switch trigger {
        case .daily: return onClock { _ in [time] }
        case .randomDelay:
            let (longest, isDaily): (Int, Bool) = (
                dice.pick([1_800, 1_800, 3_600]), dice.chance(60)
            )
            return onClock { isDaily || Self.isWorkday($0) ? [time] : [] }
                .map { $0 + dice.number(0...longest) }.filter(range.contains)
        case .weekdays: return onClock { Self.isWorkday($0) ? [time] : [] }
        case .chosenDays:
            let days: [Int] = dice.pick([
                [1, 3, 5], [2, 4], [0, 6], [1, 2, 3, 4], [1, 2, 3, 4, 5, 6],
            ])
            return onClock { days.contains(Self.weekday($0)) ? [time] : [] }
        case .weekly: return onClock { Self.weekday($0) == time / 60 % 7 ? [time] : [] }
        case .severalTimes: return onClock { _ in [opening, 45_000, closing + 900] }
        case .shortSaturday:
            return onClock {
                Self.weekday($0) == 0
                    ? []
                    : Array(
                        stride(from: opening, to: Self.isWorkday($0) ? closing : 43_200, by: step))
            }
        case .aligned:
            let step: Int = dice.pick([10, 15, 30, 60, 90, 120, 240, 360, 720]) * 60
            return onClock { _ in Array(stride(from: time % step, to: Self.day, by: step)) }
        case .officeHours:
            return onClock {
                Self.isWorkday($0) ? Array(stride(from: opening, to: closing, by: step)) : []
            }
        case .oddInterval:
            return spaced(dice.pick([25, 35, 50, 100, 300, 420, 2_160]) * 60, drift: 0)
        case .drifting, .afterEnd: return spaced(step, drift: dice.pick([2, 10, 40]))
        case .driftingOfficeHours:
            return spaced(min(step, 1_800), drift: 20).filter {
                let shown: Int = $0 + zone.period(at: $0).offset
                return Self.isWorkday(shown / Self.day)
                    && (opening..<closing).contains(shown % Self.day)
            }
        case .everyFewDays:
            let days: Int = dice.pick([2, 3, 4, 10, 14])
            return onClock { $0 % days == 0 ? [time] : [] }
        case .monthly: return monthly(at: time)
        default: return startedByPeople(trigger, office: opening..<closing)
        }
    }

    private mutating func monthly(at time: Int) -> [Int] {
        let rule: Int = dice.number(0...3)
        return onClock {
            let (date, weekday): (Int, Int) = (Self.date($0), Self.weekday($0))
            let matches: [Bool] = [
                date == 1, date == 1 || date == 15, Self.date($0 + 1) == 1,
                date <= 7 && weekday == 1,
            ]
            return matches[rule] ? [time] : []
        }
    }

    private mutating func startedByPeople(_ trigger: Trigger, office: Range<Int>) -> [Int] {
        var dice = HistoryDice(source: RandomSource(seed: self.dice.source.next()))
        let (perDay, spread): (Int, Double) = (
            dice.pick([3, 10, 30, 80]), dice.pick([900, 1_200, 1_800, 3_600])
        )
        let (attendance, usual): (Int, Int) = (
            dice.pick([70, 85, 95, 100]), office.lowerBound + 3_600
        )
        func anyTime() -> Int { dice.number(office.lowerBound...office.upperBound) }
        return onClock { (day: Int) -> [Int] in
            if trigger == .whenThereIsWork { return dice.chance(55) ? [usual] : [] }
            if trigger == .monthEnd {
                return Self.date(day) >= 27 ? Array(stride(from: 0, to: Self.day, by: 7_200)) : []
            }
            guard Self.isWorkday(day) else { return [] }
            switch trigger {
            case .busyPeople: return (0..<dice.number(perDay / 2...perDay)).map { _ in anyTime() }
            case .rarePeople: return dice.chance(40) ? [anyTime()] : []
            case .habit: return dice.chance(attendance) ? [usual + Int(dice.normal() * spread)] : []
            case .bursts:
                let start: Int = anyTime()
                return dice.chance(30) ? (0..<dice.number(5...40)).map { start + $0 * 20 } : []
            default:
                let start: Int = usual + Int(dice.normal() * spread)
                return Array(
                    stride(from: start, to: start + dice.number(4 * 3_600...9 * 3_600), by: 600))
            }
        }
    }

    /// Schedulers differ in what they do with a skipped or a repeated time.
    private mutating func onClock(_ times: (Int) -> [Int]) -> [Int] {
        let (takesFirst, takesLast): (Bool, Bool) = dice.pick([
            (true, false), (false, true), (true, true),
        ])
        let afterGap: Int? = dice.pick([nil, 0, 1_800])
        var starts: Set<Int> = []
        for day in range.lowerBound / Self.day - 1...range.upperBound / Self.day + 1 {
            let before: Int = zone.period(at: (day - 1) * Self.day).offset
            let after: Int = zone.period(at: (day + 2) * Self.day).offset
            for time in times(day) {
                let shown: Int = day * Self.day + time
                guard before != after else {
                    starts.insert(shown - before)
                    continue
                }
                let valid: [Int] = [before, after].filter {
                    zone.period(at: shown - $0).offset == $0
                }
                if takesFirst, let offset = valid.first { starts.insert(shown - offset) }
                if takesLast, let offset = valid.last { starts.insert(shown - offset) }
                if valid.isEmpty, let afterGap {
                    starts.insert(zone.period(at: shown - after).end + afterGap)
                }
            }
        }
        return starts.filter(range.contains).sorted()
    }

    private mutating func spaced(_ step: Int, drift: Int) -> [Int] {
        var starts: [Int] = []
        var time: Int = range.lowerBound + dice.number(0...step)
        while time < range.upperBound {
            starts.append(time)
            time += step + dice.number(0...drift)
        }
        return starts
    }

    private static func weekday(_ day: Int) -> Int { (day + 4) % 7 }

    private static func isWorkday(_ day: Int) -> Bool { (1...5).contains(weekday(day)) }

    private static func date(_ day: Int) -> Int {
        CivilTime(Timestamp(microseconds: Int64(day * Self.day) * 1_000_000)).day
    }
}
