import Records

/// The date and time of a 126 line, in each order of day, month and year that makes a date.
///
/// A reading is the time at which a clock on UTC would show it.
struct WrittenDue: Equatable {
    private static let mornings: [[UInt8]] = words("AM", "am", "a.m", "a. m", "vorm", "午前")
    private static let afternoons: [[UInt8]] = words("PM", "pm", "p.m", "p. m", "nachm", "午後")
    private static let spaces: [[UInt8]] = words(" ", "\u{A0}", "\u{202F}")
    /// The separators allowed after the year, the month or the day.
    private static let separators: [[UInt8]] = words("/", "-", ". ", ".", "年", "月")

    private var monthFirst: Int?
    private var dayFirst: Int?
    private var yearFirst: Int?

    private init() {}

    /// Reads the first date in `text`, and the time of day after it. Words may stand around them.
    init?(_ message: TextScanner) {
        var text: TextScanner = message
        while !text.isEmpty, !text.startsWithDigit { text.start += 1 }
        let dateStart: Int = text.start
        guard let first = text.number(digits: 1...4) else { return nil }
        let (isYearFirst, hasDots): (Bool, Bool) = (text.start - dateStart == 4, text.first == 0x2E)
        guard Self.separators.contains(where: { text.take(prefix: $0) }),
            let second = text.number(digits: 1...2),
            Self.separators.contains(where: { text.take(prefix: $0) }),
            let third = text.number(digits: 1...4), let clock = Self.timeOfDay(text)
        else { return nil }
        func reading(_ year: Int, _ month: Int, _ day: Int) -> Int? {
            LineTime.midnight(year: year < 100 ? year + 2_000 : year, month: month, day: day)
                .map { $0 + clock }
        }
        if isYearFirst {
            yearFirst = reading(first, second, third)
        } else {
            monthFirst = hasDots ? nil : reading(third, first, second)
            dayFirst = reading(third, second, first)
            yearFirst = hasDots ? nil : reading(first, second, third)
        }
        guard (monthFirst ?? dayFirst ?? yearFirst) != nil else { return nil }
    }

    subscript(order: TimeConventions.DateOrder) -> Int? {
        switch order {
        case .monthFirst: monthFirst
        case .dayFirst: dayFirst
        case .yearFirst: yearFirst
        }
    }

    /// Milliseconds since midnight.
    private static func timeOfDay(_ rest: TextScanner) -> Int? {
        var text: TextScanner = rest
        while !text.isEmpty, !text.startsWithDigit { text.start += 1 }
        let before: TextScanner = rest.part(rest.start..<text.start)
        guard !before.isEmpty, var hour = text.number(digits: 1...2),
            text.take(":") || text.take(".") || text.take("h"),
            let minute = text.number(digits: 2...2), minute < 60, hour < 24
        else { return nil }
        guard let second = text.take(":") ? text.number(digits: 2...2) : 0, second < 60,
            !text.startsWithDigit
        else { return nil }
        // Spaces of any kind may come before the marker. Only Japanese has it before the time.
        _ = spaces.contains { text.take(prefix: $0) }
        func isMarked(by markers: [[UInt8]]) -> Bool {
            markers.contains {
                text.has($0, at: text.start) || $0[0] >= 0x80 && before.firstIndex(of: $0) != nil
            }
        }
        if isMarked(by: afternoons) {
            if hour < 12 { hour += 12 }
        } else if hour == 12, isMarked(by: mornings) {
            hour = 0
        }
        return (hour * 3_600 + minute * 60 + second) * 1_000
    }

    private static func words(_ words: String...) -> [[UInt8]] { words.map { Array($0.utf8) } }
}

extension WrittenDue: StateValue {
    static var blank: WrittenDue { WrittenDue() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&monthFirst)
        coder.code(&dayFirst)
        coder.code(&yearFirst)
    }
}
