import Records

/// The time at the start of a line, such as `2026-10-25 02:50:00.015 +0200`.
struct LineTime {
    /// Years that a line's time may have. Any offset then keeps the moment within four digits.
    static let years: ClosedRange<Int> = 1_970...9_998

    let time: Int
    /// Seconds ahead of UTC.
    let offset: Int

    /// Takes the time from the front of `text`. The forms of RFC 3339 are accepted too.
    init?(taking text: inout TextScanner) {
        guard let year = text.number(digits: 4...4), text.take("-"),
            let month = text.number(digits: 2...2), text.take("-"),
            let day = text.number(digits: 2...2), text.take(" ") || text.take("T"),
            let hour = text.number(digits: 2...2), text.take(":"),
            let minute = text.number(digits: 2...2), text.take(":"),
            let second = text.number(digits: 2...2), hour < 24, minute < 60, second <= 60,
            let midnight = Self.midnight(year: year, month: month, day: day)
        else { return nil }
        var milliseconds: Int = 0
        if text.take(".") || text.take(",") {
            for scale in [100, 10, 1] { milliseconds += (text.number(digits: 1...1) ?? 0) * scale }
            _ = text.number(digits: 0...6)
        }
        _ = text.take(" ")
        guard let offset = Self.offset(taking: &text) else { return nil }
        self.offset = offset
        time = midnight + (hour * 3_600 + minute * 60 + second - offset) * 1_000 + milliseconds
    }

    /// The start of a day on a clock that shows UTC; nil if there is no such day.
    static func midnight(year: Int, month: Int, day: Int) -> Int? {
        guard years.contains(year), (1...12).contains(month),
            (1...CivilTime.days(in: month, of: year)).contains(day)
        else { return nil }
        return CivilTime.day(year, month, day) * CivilTime.secondsPerDay * 1_000
    }

    private static func offset(taking text: inout TextScanner) -> Int? {
        if text.take("Z") { return 0 }
        let isBehind: Bool = text.take("-")
        guard isBehind || text.take("+"), let hours = text.number(digits: 2...2) else { return nil }
        _ = text.take(":")
        guard let minutes = text.number(digits: 2...2), hours < 24, minutes < 60 else { return nil }
        return (hours * 3_600 + minutes * 60) * (isBehind ? -1 : 1)
    }
}

extension Timestamp {
    init(milliseconds: Int) { self.init(microseconds: Int64(milliseconds) * 1_000) }

    var milliseconds: Int { Int(microseconds / 1_000) }
}
