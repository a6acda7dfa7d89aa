/// Why a schedule is refused.
package struct ScheduleError: Error, Equatable, Sendable {
    /// Names the field and the cause. It quotes only printable ASCII, and little of it.
    package let message: String
}

/// The values that one field of a cron expression selects. Bit `n` stands for the value `n`.
struct CronField: Equatable, Sendable {
    enum Kind: Sendable {
        case minute, hour, day, month, weekday

        var name: String {
            switch self {
            case .minute: "minute"
            case .hour: "hour"
            case .day: "day of the month"
            case .month: "month"
            case .weekday: "day of the week"
            }
        }

        var range: ClosedRange<Int> {
            switch self {
            case .minute: 0...59
            case .hour: 0...23
            case .day: 1...31
            case .month: 1...12
            case .weekday: 0...7
            }
        }

        /// The names of the values, from the lowest.
        var names: [Substring] {
            switch self {
            case .month: "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC".split(separator: " ")
            case .weekday: "SUN MON TUE WED THU FRI SAT".split(separator: " ")
            case .minute, .hour, .day: []
            }
        }
    }

    /// Characters of a term that a message repeats.
    private static let quoteLimit: Int = 24

    private let kind: Kind
    /// Whether the text begins with `*`. Cron's rules for days and for clock changes depend on it.
    let isWildcard: Bool
    /// Sunday is 0.
    private(set) var values: UInt64 = 0
    /// `L`
    private(set) var hasLastDay: Bool = false
    /// `LW`
    private(set) var hasLastWorkday: Bool = false
    /// `5L`: the last such weekday of a month.
    private(set) var lastWeekdays: UInt64 = 0
    /// `5#2`: bit 7 × (number − 1) + weekday.
    private(set) var numberedWeekdays: UInt64 = 0

    /// `text` is printable ASCII in upper case.
    init(_ text: Substring, _ kind: Kind) throws(ScheduleError) {
        self.kind = kind
        isWildcard = text.first == "*"
        for term in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard !term.isEmpty else { throw error("the list has an empty item") }
            if kind == .weekday, term.last == "L" || term.contains("#") {
                try addWeekdayOfMonth(term)
            } else {
                try add(term)
            }
        }
        if kind == .weekday { values = (values | values >> 7) & 0x7F }
    }

    /// The lowest value from `value` on.
    func first(from value: Int) -> Int? {
        let rest: UInt64 = values >> value
        return rest == 0 ? nil : value + rest.trailingZeroBitCount
    }

    private mutating func addWeekdayOfMonth(_ term: Substring) throws(ScheduleError) {
        guard let (weekday, count) = Self.halves(of: term, at: "#") else {
            guard Self.number(term.dropLast()) != nil else {
                throw error("L needs the number of a day before it, as in 5L for the last Friday")
            }
            lastWeekdays |= 1 << (try value(term.dropLast()) % 7)
            return
        }
        guard let number = Self.number(count), (1...5).contains(number) else {
            throw error("# must be followed by 1 to 5, not \(Self.quoted(count))")
        }
        numberedWeekdays |= 1 << (7 * (number - 1) + (try value(weekday)) % 7)
    }

    private mutating func add(_ term: Substring) throws(ScheduleError) {
        let stepped: (Substring, Substring)? = Self.halves(of: term, at: "/")
        let base: Substring = stepped?.0 ?? term
        guard let step = Self.number(stepped?.1 ?? "1"), step > 0 else {
            throw error("the step in \(Self.quoted(term)) must be a number from 1")
        }
        var range: ClosedRange<Int> = kind.range
        if kind == .day, base == "L" || base == "LW" {
            if base == "L" { hasLastDay = true } else { hasLastWorkday = true }
            return
        } else if let (from, to) = Self.halves(of: base, at: "-") {
            let (low, high): (Int, Int) = (try value(from), try value(to))
            guard low <= high else {
                throw error("the range \(Self.quoted(base)) runs backwards; write it as two ranges")
            }
            range = low...high
        } else if base != "*" {
            let low: Int = try value(base)
            range = low...(stepped == nil ? low : range.upperBound)
        }
        for value in stride(from: range.lowerBound, through: range.upperBound, by: step) {
            values |= 1 << value
        }
    }

    private func value(_ text: Substring) throws(ScheduleError) -> Int {
        if let number = Self.number(text), kind.range.contains(number) { return number }
        let names: [Substring] = kind.names
        if let index = names.firstIndex(of: text) { return kind.range.lowerBound + index }
        throw error(
            "\(Self.quoted(text)) is not a number from \(kind.range.lowerBound) to \(kind.range.upperBound)"
                + (names.isEmpty ? "" : " or a name such as \(names[1])"))
    }

    private func error(_ cause: String) -> ScheduleError {
        ScheduleError(message: "\(kind.name): \(cause)")
    }

    private static func halves(
        of text: Substring, at separator: Character
    ) -> (Substring, Substring)? {
        text.firstIndex(of: separator).map { (text[..<$0], text[$0...].dropFirst()) }
    }

    /// Digits only. Numbers above 1,000 count as 1,000, which is beyond every field.
    private static func number(_ text: Substring) -> Int? {
        guard !text.isEmpty, text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) else {
            return nil
        }
        return text.utf8.reduce(0) { min($0 * 10 + Int($1) - 0x30, 1_000) }
    }

    static func quoted(_ text: Substring) -> String {
        "\"\(text.prefix(quoteLimit))\(text.count > quoteLimit ? "..." : "")\""
    }
}
