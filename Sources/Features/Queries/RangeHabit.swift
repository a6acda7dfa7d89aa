import Records
import Times

/// Translates comparisons and ranges of numbers, durations and times.
struct RangeHabit {
    private static let longUnits: [(days: Double, names: [String])] = [
        (7, ["w", "week", "weeks"]), (30, ["M", "mo", "mon", "month", "months"]),
        (365, ["y", "year", "years"]),
    ]
    private static let origins: [String] = [
        "now()", "now", "@today", "today", "current_date", "current_timestamp",
    ]
    private static let names: [String: String] = [
        "now()": "now", "current_timestamp": "now", "current_date": "today", "now/d": "today",
        "@d": "today", "@today": "today", "now-1d/d": "yesterday", "-1d@d": "yesterday",
    ]

    /// After the value.
    private(set) var scanner: QueryScanner
    private(set) var doubt: String?
    private let field: QueryField
    /// Whether a month or a year stands for all its days.
    var readsPeriods: Bool = false

    init(_ scanner: QueryScanner, _ field: QueryField) {
        (self.scanner, self.field) = (scanner, field)
    }

    private var isTime: Bool { field == .started || field == .recorded }
    private var isMember: Bool { !isTime && field != .duration }

    /// nil if none is next. A member's value without a comparison is a pattern.
    mutating func read(_ kind: Relation.Kind) -> String? {
        switch kind {
        case .between:
            guard let first = operand() else { return nil }
            scanner.skipSpace()
            guard scanner.take(anyCase: "and") else { return nil }
            scanner.skipSpace()
            return operand().flatMap { range(">=", first, "<=", $0) }
        case .compares(let comparison): return operand().flatMap { bound(comparison.symbol, $0) }
        case .bound(let comparison):
            guard var text = operand() else { return nil }
            if isTime, length(text) != nil { text = "-" + text }
            return bound(comparison.symbol, !isTime && Double(text) != nil ? text + "s" : text)
        case .colon, .equal:
            return scanner.peek() == "[" || scanner.peek() == "{" ? brackets() : single()
        default: return nil
        }
    }

    private mutating func single() -> String? {
        let start = scanner.offset
        let symbol = scanner.comparison()?.symbol ?? ""
        if !symbol.isEmpty { scanner.skipSpace() }
        let (valueStart, isQuoted) = (scanner.offset, scanner.peek() == "\"")
        guard let first = operand() else { return nil }
        if symbol.isEmpty, scanner.take(sign: "..") {
            return isQuoted && isMember ? nil : operand().flatMap { range(">=", first, "<=", $0) }
        }
        guard !isMember || !symbol.isEmpty, let text = bound(symbol, first) else { return nil }
        // A value that needs no translation keeps its spelling.
        var literal = scanner
        literal.offset = valueStart
        let isSame =
            valueStart == start + symbol.count && text == symbol + Self.spell(first)
            && (try? literal.timeValue())?.text == first && literal.offset == scanner.offset
        return isSame ? scanner.text(from: start) : text
    }

    /// Lucene's `[1 TO 5]`, in which a brace excludes its end.
    private mutating func brackets() -> String? {
        let lower = scanner.take("[") ? ">=" : scanner.take("{") ? ">" : ""
        scanner.skipSpace()
        guard let first = operand() else { return nil }
        scanner.skipSpace()
        guard scanner.take(anyCase: "to") || !isMember && scanner.take(",") else { return nil }
        scanner.skipSpace()
        guard let last = operand() else { return nil }
        scanner.skipSpace()
        if scanner.take("]") { return range(lower, first, "<=", last) }
        return scanner.take("}") ? range(lower, first, "<", last) : nil
    }

    private mutating func range(_ lower: String, _ first: String, _ upper: String, _ last: String)
        -> String?
    {
        if first == "*" { return last == "*" ? ValueHabit.presence(of: field) : bound(upper, last) }
        guard let from = bound(lower, first) else { return nil }
        return last == "*" ? from : bound(upper, last).map { "(\(from) \($0))" }
    }

    /// nil if a member is compared with something other than a number.
    private mutating func bound(_ symbol: String, _ text: String) -> String? {
        guard !isMember else { return Double(text)?.isFinite == true ? symbol + text : nil }
        if isTime, readsPeriods, let period = CalendarPeriod(text) {
            guard !symbol.isEmpty else { return "(>=\(period.firstDay) <=\(period.lastDay))" }
            return symbol + ([">=", "<"].contains(symbol) ? period.firstDay : period.lastDay)
        }
        return symbol + Self.spell(isTime ? time(text) : length(text) ?? text)
    }

    private static func spell(_ text: String) -> String {
        text.contains { " ,()\"".contains($0) } ? EventQuery.quote(text) : text
    }

    // MARK: Operands

    private mutating func operand() -> String? {
        if let quoted = scanner.otherQuoted() { return quoted }
        let stops = ["..", "]", "}", "|", "&&", ";"] + (isMember ? [] : [", "])
        guard var text = (try? scanner.value(before: stops))?.text else { return nil }
        guard !isMember else { return text }
        // A date with its time of day, or a number with its unit, can have spaces.
        var (ahead, longer) = (scanner, text)
        let canGrow =
            Double(text) != nil || Self.origins.contains(text.lowercased())
            || Self.isWrittenTime(text)
            || isTime && length(String(text.trimmingPrefix("-"))) != nil
        for _ in 0..<10 where canGrow {
            ahead.skipSpace()
            let word = ahead.otherQuoted() ?? ahead.word(before: stops)
            guard !word.isEmpty else { break }
            // `3pm`
            let hour = word.prefix(while: \.isNumber)
            let isHour =
                !hour.isEmpty && ["am", "pm"].contains(word.dropFirst(hour.count).lowercased())
            longer += " " + (isHour ? hour + ":00" + word.dropFirst(hour.count) : word)

            var trial = self
            let isValid =
                Self.isWrittenTime(longer)
                || trial.length(String(trial.relative(longer).trimmingPrefix("-"))) != nil
            // The word after `1h` is a condition of its own.
            let mayEnd =
                Double(text) != nil || longer.hasSuffix(" ago")
                || (try? DurationText.parse(String(text.trimmingPrefix("-")))) == nil
                || text.contains(" ")
            if isValid, mayEnd { (scanner, text) = (ahead, longer) }
        }
        return text
    }

    private static func isWrittenTime(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        return (try? WrittenTime(bytes.span, 0..<bytes.count)) != nil
    }

    /// `now-1h`, `1h ago` and `now() - interval '1 hour'` as `-1h`. Other texts are unchanged.
    private func relative(_ text: String) -> String {
        if text.hasSuffix(" ago") {
            return "-" + text.dropLast(4).trimmingPrefix("-").filter { $0 != " " }
        }
        guard let origin = Self.origins.first(where: text.lowercased().hasPrefix) else {
            return text
        }
        let rest = text.dropFirst(origin.count).drop { $0 == " " }
        guard rest.first == "-" else { return text }
        let words = rest.dropFirst().split(separator: " ").filter { $0.lowercased() != "interval" }
        let length = words.count > 1 ? words.joined().lowercased() : words.joined()
        return "-" + length + (origin == "current_date" && Int(length) != nil ? "d" : "")
    }

    private mutating func time(_ text: String) -> String {
        if let name = Self.names[text.lowercased()] { return name }
        var rest = relative(text)[...]
        guard rest.popFirst() == "-" else { return text }
        let unrounded = String(rest.prefix { $0 != "/" && $0 != "@" })
        guard let length = length(unrounded) else { return text }
        if unrounded != rest || text.lowercased().contains("today")
            || text.lowercased().contains("date")
        {
            doubt = "a relative time counts from now, and is not rounded to a day"
        }
        return "-" + length
    }

    /// The duration with units that queries have; nil if it is none.
    private mutating func length(_ text: String) -> String? {
        if (try? DurationText.parse(text)) != nil { return text }
        let number = text.prefix { $0.isNumber || $0 == "." }
        let name = String(text.dropFirst(number.count).drop { $0 == " " })
        guard isTime, let unit = Self.longUnits.first(where: { $0.names.contains(name) }),
            let days = Double(number).flatMap({ Int(exactly: ($0 * unit.days).rounded()) })
        else { return nil }
        if unit.days > 7 {
            doubt = "months and years differ in length: count days, or write a date"
        }
        return "\(days)d"
    }
}
