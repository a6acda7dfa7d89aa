import Bytes
import Records

/// The rule by which a zone changes its clocks every year, as the TZ strings of POSIX have it.
struct YearlyChanges: Equatable, Sendable {
    /// A day of each year, and a time of it in seconds, which may be of another day.
    struct Time: Equatable {
        enum Day: Equatable {
            /// From 1; February 29 is not counted.
            case ofCommonYear(Int)
            /// From 0.
            case ofYear(Int)
            /// The weekday (Sunday is 0) of that number in the month; 5 is the last one.
            case weekday(Int, number: Int, month: Int)
        }

        var day: Day
        var second: Int
    }

    /// In seconds ahead of UTC.
    let offset: Int
    /// Daylight saving time with its offset, if there is any.
    let summer: (offset: Int, start: Time, end: Time)?

    init(offset: Int, summer: (offset: Int, start: Time, end: Time)? = nil) {
        self.offset = offset
        self.summer = summer
    }

    var hasSummer: Bool { summer != nil }

    static func == (left: YearlyChanges, right: YearlyChanges) -> Bool {
        left.offset == right.offset && left.summer?.offset == right.summer?.offset
            && left.summer?.start == right.summer?.start && left.summer?.end == right.summer?.end
    }

    /// The period that `moment` is in; seconds since 1970.
    func period(at moment: Int) -> ZoneRules.Period {
        var period = ZoneRules.Period(offset: offset)
        guard let summer else { return period }
        let year = CivilTime(Timestamp(microseconds: Int64(moment) * 1_000_000)).year
        func pass(_ change: Int, _ offset: Int) {
            if change <= moment {
                (period.start, period.offset) = (change, offset)
            } else {
                period.end = min(period.end, change)
            }
        }
        for year in (year - 1)...(year + 1) {
            let start = summer.start.second(in: year) - offset
            let end = summer.end.second(in: year) - summer.offset
            if start <= end { pass(start, summer.offset) }
            pass(end, offset)
            if start > end { pass(start, summer.offset) }
        }
        return period
    }
}

extension YearlyChanges.Time {
    /// Seconds since 1970 of a clock that shows this time in `year`.
    func second(in year: Int) -> Int {
        let day: Int
        switch self.day {
        case .ofCommonYear(let number):
            let isBehindLeapDay = number >= 60 && CivilTime.isLeap(year)
            day = CivilTime.day(year, 1, 1) + number - (isBehindLeapDay ? 0 : 1)
        case .ofYear(let number): day = CivilTime.day(year, 1, 1) + number
        case .weekday(let weekday, let number, let month):
            let first = CivilTime.day(year, month, 1)
            // 1970 began on a Thursday.
            let weekdayOfFirst = ((first + 4) % 7 + 7) % 7
            var place = (weekday - weekdayOfFirst + 7) % 7 + (number - 1) * 7
            if place >= CivilTime.days(in: month, of: year) { place -= 7 }
            day = first + place
        }
        return day * CivilTime.secondsPerDay + second
    }
}

extension YearlyChanges {
    /// Reads a TZ string such as `CET-1CEST,M3.5.0,M10.5.0/3` (POSIX, Base Definitions, 8.3, with
    /// the hours of RFC 9636, section 3.3.2).
    init(_ bytes: Span<UInt8>, _ range: Range<Int>) throws(ByteDefect) {
        var scanner = RuleScanner(range)
        try scanner.name(bytes)
        offset = -(try scanner.time(bytes, hours: 24))
        if scanner.isAtEnd {
            summer = nil
            return
        }
        try scanner.name(bytes)
        let isStandard = scanner.next(bytes) == UInt8(ascii: ",")
        let summerOffset = isStandard ? offset + 3_600 : -(try scanner.time(bytes, hours: 24))
        let start = try scanner.change(bytes)
        let end = try scanner.change(bytes)
        guard scanner.isAtEnd else { throw scanner.defect }
        summer = (summerOffset, start, end)
    }
}

/// Reads the parts of a TZ string from left to right.
private struct RuleScanner {
    private var offset: Int
    private let end: Int

    init(_ range: Range<Int>) {
        offset = range.lowerBound
        end = range.upperBound
    }

    var isAtEnd: Bool { offset == end }
    var defect: ByteDefect { ByteDefect(offset: offset) }

    func next(_ bytes: Span<UInt8>) -> UInt8 { offset < end ? bytes[offset] : 0 }

    mutating func take(_ character: Unicode.Scalar, _ bytes: Span<UInt8>) -> Bool {
        guard next(bytes) == UInt8(ascii: character) else { return false }
        offset += 1
        return true
    }

    /// Passes over the name of an offset: letters, or anything between angle brackets.
    mutating func name(_ bytes: Span<UInt8>) throws(ByteDefect) {
        let start = offset
        if take("<", bytes) {
            while !take(">", bytes) {
                guard !isAtEnd else { throw defect }
                offset += 1
            }
        } else {
            while (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(next(bytes) | 0x20) {
                offset += 1
            }
        }
        guard offset >= start + 3 else { throw defect }
    }

    mutating func number(
        _ bytes: Span<UInt8>, _ range: ClosedRange<Int>
    ) throws(ByteDefect) -> Int {
        let start = offset
        var value = 0
        while offset < start + 3, next(bytes) &- UInt8(ascii: "0") <= 9 {
            value = value * 10 + Int(next(bytes) - UInt8(ascii: "0"))
            offset += 1
        }
        guard offset > start, range.contains(value) else { throw ByteDefect(offset: start) }
        return value
    }

    /// `[±]H[:MM[:SS]]` in seconds.
    mutating func time(_ bytes: Span<UInt8>, hours: Int) throws(ByteDefect) -> Int {
        let isNegative = take("-", bytes)
        if !isNegative { _ = take("+", bytes) }
        var seconds = try number(bytes, 0...hours) * 3_600
        if take(":", bytes) { seconds += try number(bytes, 0...59) * 60 }
        if take(":", bytes) { seconds += try number(bytes, 0...59) }
        return isNegative ? -seconds : seconds
    }

    /// `,Mm.w.d`, `,Jn` or `,n`, and `/TIME` unless it is 2 o'clock.
    mutating func change(_ bytes: Span<UInt8>) throws(ByteDefect) -> YearlyChanges.Time {
        guard take(",", bytes) else { throw defect }
        let day: YearlyChanges.Time.Day
        if take("M", bytes) {
            let month = try number(bytes, 1...12)
            guard take(".", bytes) else { throw defect }
            let number = try number(bytes, 1...5)
            guard take(".", bytes) else { throw defect }
            day = .weekday(try self.number(bytes, 0...6), number: number, month: month)
        } else if take("J", bytes) {
            day = .ofCommonYear(try number(bytes, 1...365))
        } else {
            day = .ofYear(try number(bytes, 0...365))
        }
        return YearlyChanges.Time(
            day: day, second: take("/", bytes) ? try time(bytes, hours: 167) : 7_200)
    }
}
