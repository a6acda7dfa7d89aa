import Bytes

/// A time as its text says it, before an application's conventions decide what the text leaves
/// open.
package struct WrittenTime: Sendable {
    /// Three numbers, whose order the separator, the digits and the conventions tell.
    package struct Date {
        package var first = 0
        package var second = 0
        var third = 0
        var firstDigits = 0
        var thirdDigits = 0
        package var separator = UInt8(ascii: "-")

        package var isYearFirst: Bool { firstDigits == 4 }
        /// The year has two digits.
        package var isShort: Bool { firstDigits <= 2 && thirdDigits <= 2 }

        /// Whether another order of day, month and year makes it another date.
        package var isAmbiguous: Bool {
            guard !isYearFirst else { return false }
            return isShort
                || separator != UInt8(ascii: ".") && first != second && max(first, second) <= 12
        }
    }

    package let date: Date
    /// Its day is not set.
    private(set) var clock = CivilTime(year: 1, month: 1, day: 1)
    /// nil for the time of a clock on the wall.
    package private(set) var secondsAheadOfUTC: Int?
    package var namesZone: Bool { secondsAheadOfUTC != nil }
    /// Whether another application may read another moment in it.
    package var dependsOnConventions: Bool { !namesZone || !date.isYearFirst }

    /// Reads the text in `range`: a date, and a time of day behind it, with or without AM or PM and
    /// an offset from UTC.
    package init(_ bytes: Span<UInt8>, _ range: Range<Int>) throws(TimeDefect) {
        guard range.count <= Limits.timeBytes else { throw .tooLong }
        var scanner = TimeScanner(range)
        scanner.skipSpace(bytes)
        date = try scanner.date(bytes)
        guard try scanner.beginsTimeOfDay(bytes) else { return }
        try scanner.timeOfDay(bytes, into: &clock)
        scanner.skipSpace(bytes)
        try scanner.halfOfDay(bytes, into: &clock)
        scanner.skipSpace(bytes)
        secondsAheadOfUTC = try scanner.offset(bytes)
        scanner.skipSpace(bytes)
        guard scanner.isAtEnd else { throw .rest }
    }
}

/// Reads the parts of a time from left to right.
private struct TimeScanner {
    private var offset: Int
    private let end: Int

    init(_ range: Range<Int>) {
        offset = range.lowerBound
        end = range.upperBound
    }

    var isAtEnd: Bool { offset == end }

    /// The next byte; 0, which stands in no time, at the end.
    private func next(_ bytes: Span<UInt8>) -> UInt8 { offset < end ? bytes[offset] : 0 }

    private mutating func take(_ character: Unicode.Scalar, _ bytes: Span<UInt8>) -> Bool {
        guard next(bytes) == UInt8(ascii: character) else { return false }
        offset += 1
        return true
    }

    /// Takes a letter, given in lower case, in either case.
    private mutating func take(letter: Unicode.Scalar, _ bytes: Span<UInt8>) -> Bool {
        guard next(bytes) | 0x20 == UInt8(ascii: letter) else { return false }
        offset += 1
        return true
    }

    /// Takes a word of three letters, given in lower case.
    private mutating func take(
        _ first: Unicode.Scalar, _ second: Unicode.Scalar, _ third: Unicode.Scalar,
        _ bytes: Span<UInt8>
    ) -> Bool {
        let start = offset
        if take(letter: first, bytes), take(letter: second, bytes), take(letter: third, bytes) {
            return true
        }
        offset = start
        return false
    }

    /// Takes white space, with the spaces that systems put before AM and PM: U+00A0, U+2009,
    /// U+202F.
    mutating func skipSpace(_ bytes: Span<UInt8>) {
        while offset < end {
            switch bytes[offset] {
            case 0x20, 0x09...0x0D: offset += 1
            case 0xC2 where offset + 1 < end && bytes[offset + 1] == 0xA0: offset += 2
            case 0xE2
            where offset + 2 < end && bytes[offset + 1] == 0x80
                && (bytes[offset + 2] == 0xAF || bytes[offset + 2] == 0x89):
                offset += 3
            default: return
            }
        }
    }

    /// Takes as many digits as there are, up to `most`.
    private mutating func number(
        _ bytes: Span<UInt8>, _ most: Int
    ) -> (value: Int, digits: Int) {
        var value = 0
        var digits = 0
        while digits < most {
            let digit = next(bytes) &- UInt8(ascii: "0")
            guard digit <= 9 else { break }
            value = value * 10 + Int(digit)
            digits += 1
            offset += 1
        }
        return (value, digits)
    }

    mutating func date(_ bytes: Span<UInt8>) throws(TimeDefect) -> WrittenTime.Date {
        let start = offset
        var date = WrittenTime.Date()
        (date.first, date.firstDigits) = number(bytes, 4)
        date.separator = next(bytes)
        switch date.separator {
        case UInt8(ascii: "/"), UInt8(ascii: "-"), UInt8(ascii: "."): offset += 1
        default: throw isNumber(bytes, from: start) ? .number : .noDate
        }
        let second = number(bytes, 2)
        guard next(bytes) == date.separator else {
            throw isNumber(bytes, from: start) ? .number : .noDate
        }
        offset += 1
        date.second = second.value
        (date.third, date.thirdDigits) = number(bytes, date.isYearFirst ? 2 : 4)
        let hasYear = date.isYearFirst || date.thirdDigits == 4 || date.isShort
        guard date.firstDigits != 0, date.firstDigits != 3, second.digits != 0,
            date.thirdDigits != 0, hasYear
        else { throw .noDate }
        return date
    }

    /// Whether nothing but a number stands there, as of seconds since 1970.
    private func isNumber(_ bytes: Span<UInt8>, from start: Int) -> Bool {
        var rest = TimeScanner(start..<end)
        while rest.number(bytes, 9).digits > 0 || rest.take(".", bytes) {}
        rest.skipSpace(bytes)
        return rest.isAtEnd && rest.offset > start
    }

    /// Takes what stands between date and time of day. False at the end: the date is alone.
    mutating func beginsTimeOfDay(_ bytes: Span<UInt8>) throws(TimeDefect) -> Bool {
        if take(letter: "t", bytes) { return true }
        let hasComma = take(",", bytes)
        let start = offset
        skipSpace(bytes)
        if isAtEnd, !hasComma { return false }
        guard offset > start, !isAtEnd else { throw .rest }
        return true
    }

    /// `H:MM[:SS[.f]]`, or `H.MM.SS`, as some languages write it.
    mutating func timeOfDay(
        _ bytes: Span<UInt8>, into time: inout CivilTime
    ) throws(TimeDefect) {
        let hour = number(bytes, 2)
        let isDotted = take(".", bytes)
        guard hour.digits > 0, isDotted || take(":", bytes) else { throw .noTimeOfDay }
        let minute = number(bytes, 2)
        guard minute.digits == 2 else { throw .noTimeOfDay }
        (time.hour, time.minute) = (hour.value, minute.value)
        if take(isDotted ? "." : ":", bytes) {
            let second = number(bytes, 2)
            guard second.digits == 2 else { throw .noTimeOfDay }
            time.second = second.value
            try fraction(bytes, into: &time)
        } else if isDotted || next(bytes) == UInt8(ascii: ".") || next(bytes) == UInt8(ascii: ",") {
            throw .noColon
        }
        guard time.hour < 24 else { throw .hour(time.hour) }
        guard time.minute < 60 else { throw .minute(time.minute) }
        guard time.second < 60 else { throw .second(time.second) }
    }

    /// A fraction of a second, if one follows: 1 to 9 digits, cut to microseconds.
    private mutating func fraction(
        _ bytes: Span<UInt8>, into time: inout CivilTime
    ) throws(TimeDefect) {
        guard take(".", bytes) || take(",", bytes) else { return }
        var (value, digits) = number(bytes, 9)
        guard digits > 0 else { throw .fraction }
        guard next(bytes) &- UInt8(ascii: "0") > 9 else { throw .fraction }
        while digits < 6 { (value, digits) = (value * 10, digits + 1) }
        while digits > 6 { (value, digits) = (value / 10, digits - 1) }
        time.microsecond = value
    }

    /// `AM`, `a.m.` or `p. m.`, if it follows.
    mutating func halfOfDay(
        _ bytes: Span<UInt8>, into time: inout CivilTime
    ) throws(TimeDefect) {
        let isAfternoon = take(letter: "p", bytes)
        guard isAfternoon || take(letter: "a", bytes) else { return }
        if take(".", bytes) { skipSpace(bytes) }
        guard take(letter: "m", bytes) else { throw .rest }
        _ = take(".", bytes)
        guard (1...12).contains(time.hour) else { throw .hourOfHalf(time.hour) }
        time.hour = time.hour % 12 + (isAfternoon ? 12 : 0)
    }

    /// `Z`, `UTC`, `GMT`, `±HH:MM`, `±HHMM` or `±H`, if it follows, in seconds ahead of UTC.
    mutating func offset(_ bytes: Span<UInt8>) throws(TimeDefect) -> Int? {
        if take(letter: "z", bytes) { return 0 }
        let isNamed = take("u", "t", "c", bytes) || take("g", "m", "t", bytes)
        let isAhead = take("+", bytes)
        guard isAhead || take("-", bytes) else { return isNamed ? 0 : nil }
        var (hours, digits) = number(bytes, 4)
        var minutes = 0
        if digits == 4 {
            (hours, minutes) = (hours / 100, hours % 100)
        } else if digits <= 2, take(":", bytes) {
            let rest = number(bytes, 2)
            minutes = rest.value
            if rest.digits != 2 { digits = 0 }
        }
        guard digits != 0, digits != 3, hours < 24, minutes < 60 else { throw .offset }
        return (hours * 60 + minutes) * (isAhead ? 60 : -60)
    }
}

extension WrittenTime {
    /// The wall-clock time, with the date read in this order.
    package func civil(_ order: TimeConventions.DateOrder) throws(TimeDefect) -> CivilTime {
        var time = clock
        var yearDigits = date.thirdDigits
        switch order {
        case .monthFirst: (time.month, time.day, time.year) = (date.first, date.second, date.third)
        case .dayFirst: (time.day, time.month, time.year) = (date.first, date.second, date.third)
        case .yearFirst:
            (time.year, time.month, time.day) = (date.first, date.second, date.third)
            yearDigits = date.firstDigits
        }
        guard yearDigits != 1 else { throw .year(time.year) }
        // Two-digit years follow the rule of POSIX strptime.
        if yearDigits == 2 { time.year += time.year < 69 ? 2_000 : 1_900 }
        guard time.year > 0 else { throw .year(0) }
        guard (1...12).contains(time.month) else { throw .month(time.month) }
        guard (1...CivilTime.days(in: time.month, of: time.year)).contains(time.day) else {
            throw .day(time.day, month: time.month, year: time.year)
        }
        return time
    }
}
