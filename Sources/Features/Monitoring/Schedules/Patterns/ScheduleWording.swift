import Times

/// A pattern in words, and as a monitor's schedule where one can express it.
struct ScheduleWording: Equatable, Sendable {
    /// Times of day, or groups of weekdays, that a summary lists.
    private static let listLimit: Int = 4

    let summary: String
    /// At most one of these two is set.
    var cron: String?
    var intervalSeconds: Int?

    init(summary: String, cron: String?) {
        (self.summary, self.cron) = (summary, cron)
    }

    init(_ pattern: WeeklyPattern) {
        let groups: [(days: Weekdays, times: [Int])] = Self.groups(pattern.slots)
        let zone: String = pattern.followsUTC ? " UTC" : ""
        guard groups.count <= Self.listLimit else {
            summary =
                "\(groups.reduce(0) { $0 + $1.times.count * $1.days.members.count }) times a week"
            return
        }
        summary = groups.map { Self.words($0.times, on: $0.days, zone: zone) }.joined(
            separator: "; ")
        guard groups.count == 1 else { return }
        let (days, times): (Weekdays, [Int]) = groups[0]
        cron = Self.cron(times, on: days)
        if cron == nil, days == .all, let step = Self.step(times), step * times.count == Seconds.day
        {
            intervalSeconds = step
        }
    }

    init(_ pattern: IntervalPattern) {
        let length: String = Self.length(pattern.seconds)
        let pauses: Bool = pattern.quiet?.wereObserved == true
        summary =
            (pattern.durations == nil
                ? Self.every(pattern.seconds) : "\(length) after the previous run ends")
            + (pauses ? ", with regular pauses" : "")
        guard !pauses else { return }
        // Days on the clock are an hour longer when summer time ends.
        let mayStretch: Bool =
            pattern.seconds % Seconds.day == 0
            && pattern.clock.changes(withinAYearOf: pattern.anchor)
        intervalSeconds =
            pattern.seconds + (pattern.durations?.longest ?? 0) + (mayStretch ? Seconds.hour : 0)
    }

    static func clockTime(_ seconds: Int) -> String {
        [seconds / 3_600, seconds / 60 % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(
            separator: ":")
    }

    /// "a, b and c"
    static func list(_ items: [String]) -> String {
        guard let last = items.last, items.count > 1 else { return items.joined() }
        return items.dropLast().joined(separator: ", ") + " and " + last
    }

    /// The weekdays that have the same times.
    private static func groups(_ slots: [WeeklyPattern.Slot]) -> [(days: Weekdays, times: [Int])] {
        if slots.allSatisfy({ $0.days == slots[0].days }) {
            return [(slots[0].days, slots.map(\.time))]
        }
        var groups: [(days: Weekdays, times: [Int])] = []
        for weekday in Weekdays.all.members {
            let times: [Int] = slots.filter { $0.days.contains(weekday) }.map(\.time)
            guard !times.isEmpty else { continue }
            let index: Int = groups.firstIndex { $0.times == times } ?? groups.count
            if index == groups.count { groups.append((Weekdays(), times)) }
            groups[index].days.insert(weekday)
        }
        return groups
    }

    private static func words(_ times: [Int], on days: Weekdays, zone: String) -> String {
        guard times.count > listLimit || times.count == listLimit && step(times) != nil else {
            let name: String = days == .all ? "daily" : days == .workdays ? "weekdays" : names(days)
            return "\(name) at \(list(times.map(clockTime)))\(zone)"
        }
        let range: String =
            ", \(clockTime(times[0])) to \(clockTime(times[times.count - 1]))\(zone)"
        let suffix: String = days == .all ? "" : ", \(names(days))"
        guard let step = step(times) else { return "\(times.count) times a day" + range + suffix }
        guard step * times.count == Seconds.day else { return every(step) + range + suffix }
        let isPlain: Bool = step < Seconds.hour || times[0] == 0 && zone.isEmpty
        return every(step) + (isPlain ? "" : " from \(clockTime(times[0]))\(zone)") + suffix
    }

    private static func names(_ days: Weekdays) -> String {
        let members: [Int] = days.members
        let (first, last): (Int, Int) = (members[0], members[members.count - 1])
        guard members.count >= 3, (last + 7 - first) % 7 == members.count - 1 else {
            return list(members.map { Weekdays.names[$0] + "s" })
        }
        return "\(Weekdays.names[first]) to \(Weekdays.names[last])"
    }

    /// The distance between values that are evenly spaced.
    private static func step(_ values: [Int]) -> Int? {
        guard values.count >= 2 else { return nil }
        let step: Int = values[1] - values[0]
        return zip(values, values.dropFirst()).allSatisfy { $1 - $0 == step } ? step : nil
    }

    static func every(roughly seconds: Int) -> String {
        let unit: Int =
            [Seconds.day, Seconds.hour, Seconds.minute].first { seconds * 8 >= $0 * 7 } ?? 1
        return every((seconds + unit / 2) / unit * unit)
    }

    private static func every(_ seconds: Int) -> String {
        let isOne: Bool = [Seconds.minute, Seconds.hour, Seconds.day, Seconds.week].contains(
            seconds)
        return "every " + length(seconds).dropFirst(isOne ? 2 : 0)
    }

    private static func length(_ seconds: Int) -> String {
        let units: [(seconds: Int, name: String, limit: Int)] = [
            (Seconds.week, "week", .max), (Seconds.day, "day", .max), (Seconds.hour, "hour", 72),
            (Seconds.minute, "minute", 180), (1, "second", 120),
        ]
        guard let unit = units.first(where: { seconds >= $0.seconds && seconds % $0.seconds == 0 }),
            seconds / unit.seconds <= unit.limit
        else { return DurationText.text(microseconds: UInt64(seconds) * 1_000_000) }
        let count: Int = seconds / unit.seconds
        return "\(count) \(unit.name)\(count == 1 ? "" : "s")"
    }

    /// nil unless every hour has the same minutes.
    private static func cron(_ times: [Int], on days: Weekdays) -> String? {
        let (minuteBits, hourBits): (UInt64, UInt64) = times.reduce((0, 0)) {
            ($0.0 | 1 << ($1 / 60 % 60), $0.1 | 1 << ($1 / 3_600))
        }
        guard minuteBits.nonzeroBitCount * hourBits.nonzeroBitCount == times.count else {
            return nil
        }
        let fields: [String] = [
            field(minuteBits, size: 60), field(hourBits, size: 24), "*", "*",
            field(UInt64(days.bits), size: 7),
        ]
        return fields.joined(separator: " ")
    }

    private static func field(_ bits: UInt64, size: Int) -> String {
        let values: [Int] = (0..<size).filter { bits >> $0 & 1 == 1 }
        let list: String = values.map(String.init).joined(separator: ",")
        guard let step = step(values), values.count > 2 || step * 2 == size else { return list }
        let last: Int = values[values.count - 1]
        let isWhole: Bool = values[0] == 0 && last + step >= size
        guard isWhole || step == 1 || values.count > 4 else { return list }
        return (isWhole ? "*" : "\(values[0])-\(last)") + (step == 1 ? "" : "/\(step)")
    }
}
