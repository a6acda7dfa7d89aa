import Bytes

/// A date and time of day in the proleptic Gregorian calendar.
package struct CivilTime: Equatable, Sendable {
    package var year: Int
    package var month: Int
    package var day: Int
    package var hour = 0
    package var minute = 0
    package var second = 0
    package var microsecond = 0

    package static let secondsPerDay = 86_400
    package static let microsecondsPerDay: Int64 = 86_400_000_000
    /// The moments of the years 1 to 9999 in UTC.
    package static let writable =
        CivilTime(year: 1, month: 1, day: 1)
        .timestamp()..<CivilTime(
            year: 10_000, month: 1, day: 1
        ).timestamp()

    /// The time in UTC that `timestamp` names.
    package init(_ timestamp: Timestamp) {
        let days = timestamp.microseconds.flooringDivision(by: Self.microsecondsPerDay)
        let rest = UInt64(timestamp.microseconds - days * Self.microsecondsPerDay)
        // Days to civil: H. Hinnant, "chrono-Compatible Low-Level Date Algorithms" (2014): years
        // begin in March, so that the leap day is the last one.
        let shifted = Int(days) + 719_468
        let era = (shifted >= 0 ? shifted : shifted - 146_096) / 146_097
        // Unsigned from here on, which makes each division one multiplication.
        let dayOfEra = UInt32(shifted - era * 146_097)
        let yearOfEra: UInt32 =
            (dayOfEra &- dayOfEra / 1_460 &+ dayOfEra / 36_524 &- dayOfEra / 146_096) / 365
        let dayOfYear: UInt32 = dayOfEra &- (365 &* yearOfEra &+ yearOfEra / 4 &- yearOfEra / 100)
        let shiftedMonth: UInt32 = (5 &* dayOfYear &+ 2) / 153
        day = Int(dayOfYear &- (153 &* shiftedMonth &+ 2) / 5) + 1
        month = Int(shiftedMonth) + (shiftedMonth < 10 ? 3 : -9)
        year = Int(yearOfEra) + era * 400 + (month <= 2 ? 1 : 0)
        let seconds = UInt32(rest / 1_000_000)
        hour = Int(seconds / 3_600)
        minute = Int(seconds / 60 % 60)
        second = Int(seconds % 60)
        microsecond = Int(rest % 1_000_000)
    }

    package init(year: Int, month: Int, day: Int) {
        (self.year, self.month, self.day) = (year, month, day)
    }

    /// Seconds since 1970 of a clock on UTC that shows this, the fraction aside.
    package var seconds: Int {
        Self.day(year, month, day) * Self.secondsPerDay + hour * 3_600 + minute * 60 + second
    }

    /// The moment, when the clock shows this `secondsAhead` of UTC.
    package func timestamp(secondsAhead: Int = 0) -> Timestamp {
        Timestamp(
            microseconds: Int64(seconds - secondsAhead) * 1_000_000 + Int64(microsecond))
    }

    /// Days from 1970 to this one.
    package static func day(_ year: Int, _ month: Int, _ day: Int) -> Int {
        let shiftedYear = month <= 2 ? year - 1 : year
        let era = (shiftedYear >= 0 ? shiftedYear : shiftedYear - 399) / 400
        let yearOfEra = shiftedYear - era * 400
        let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
        let dayOfEra = yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
        return era * 146_097 + dayOfEra - 719_468
    }

    package static func isLeap(_ year: Int) -> Bool {
        year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
    }

    package static func days(in month: Int, of year: Int) -> Int {
        switch month {
        case 2: isLeap(year) ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }
}

extension Timestamp {
    /// The years 1 to 9999, in seconds since 1970.
    package static let calendarSeconds: Range<Int> = -62_135_596_800..<253_402_300_800

    /// Midnight in UTC. Times before 1970 count as its first day.
    package var startOfDay: Timestamp {
        let day = max(microseconds, 0) / CivilTime.microsecondsPerDay
        return Timestamp(microseconds: day * CivilTime.microsecondsPerDay)
    }
}

extension Int64 {
    fileprivate func flooringDivision(by divisor: Int64) -> Int64 {
        let quotient = self / divisor
        return self % divisor < 0 ? quotient - 1 : quotient
    }
}

/// Times as this program writes them (RFC 3339): UTC, six digits of a second.
package enum RFC3339 {
    /// Appends 27 characters: `YYYY-MM-DDTHH:MM:SS.ffffffZ`. A time outside the years 0 to 9999,
    /// which only a damaged file holds, becomes the nearest one within them.
    package static func append(_ timestamp: Timestamp, to output: inout [UInt8]) {
        let text: InlineArray<27, UInt8> = characters(of: timestamp)
        output.append(text.span)
    }

    static func characters(of timestamp: Timestamp) -> InlineArray<27, UInt8> {
        let (earliest, latest): (Int64, Int64) = (-62_167_219_200_000_000, 253_402_300_799_999_999)
        let time = CivilTime(
            Timestamp(microseconds: min(max(timestamp.microseconds, earliest), latest)))
        var text: InlineArray<27, UInt8> = .init(repeating: UInt8(ascii: "-"))
        put(time.year / 100, at: 0, in: &text)
        put(time.year % 100, at: 2, in: &text)
        put(time.month, at: 5, in: &text)
        put(time.day, at: 8, in: &text)
        text[10] = UInt8(ascii: "T")
        put(time.hour, at: 11, in: &text)
        text[13] = UInt8(ascii: ":")
        put(time.minute, at: 14, in: &text)
        text[16] = UInt8(ascii: ":")
        put(time.second, at: 17, in: &text)
        text[19] = UInt8(ascii: ".")
        put(time.microsecond / 10_000, at: 20, in: &text)
        put(time.microsecond / 100 % 100, at: 22, in: &text)
        put(time.microsecond % 100, at: 24, in: &text)
        text[26] = UInt8(ascii: "Z")
        return text
    }

    /// `YYYY-MM-DD`.
    package static func date(_ timestamp: Timestamp) -> String {
        String(text(timestamp).prefix(10))
    }

    package static func text(_ timestamp: Timestamp) -> String {
        var output: [UInt8] = []
        append(timestamp, to: &output)
        return String(decoding: output, as: UTF8.self)
    }

    /// Reads what `text` wrote; nil for everything else.
    package static func timestamp(_ written: String) -> Timestamp? {
        let digits = written.utf8.filter { (0x30...0x39).contains($0) }.map { Int($0) - 0x30 }
        guard digits.count == 20 else { return nil }
        let number = { (range: Range<Int>) in digits[range].reduce(0) { $0 * 10 + $1 } }
        guard (1...12).contains(number(4..<6)), (1...31).contains(number(6..<8)) else { return nil }
        var time = CivilTime(year: number(0..<4), month: number(4..<6), day: number(6..<8))
        (time.hour, time.minute, time.second) = (number(8..<10), number(10..<12), number(12..<14))
        time.microsecond = number(14..<20)
        let found = time.timestamp()
        return text(found) == written ? found : nil
    }

    /// Formats local time at this UTC offset, to the second: `YYYY-MM-DD HH:MM:SS+HH:MM`. In UTC
    /// where that clock would leave the years 1 to 9999.
    package static func text(_ timestamp: Timestamp, secondsAhead offset: Int) -> String {
        let fits = CivilTime.writable.contains(
            timestamp.advanced(byMicroseconds: offset * 1_000_000))
        let secondsAhead = fits ? offset : 0
        let local = text(timestamp.advanced(byMicroseconds: secondsAhead * 1_000_000))
        let minutes = secondsAhead.magnitude / 60
        let parts = [minutes / 60, minutes % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }
        return "\(local.prefix(10)) \(local.dropFirst(11).prefix(8))"
            + "\(secondsAhead < 0 ? "-" : "+")\(parts[0]):\(parts[1])"
    }

    /// Formats local time in RFC 3339 without losing anything: with a fraction if it has one, and in UTC
    /// if the offset has seconds, as some had before 1972.
    package static func exactText(_ timestamp: Timestamp, secondsAhead offset: Int) -> String {
        let local = text(timestamp, secondsAhead: offset.isMultiple(of: 60) ? offset : 0)
        let hasFraction = !timestamp.microseconds.isMultiple(of: 1_000_000)
        let fraction = hasFraction ? text(timestamp).dropLast().suffix(7) : ""
        return "\(local.prefix(10))T\(local.dropFirst(11).prefix(8))\(fraction)\(local.suffix(6))"
    }

    /// Writes two digits.
    private static func put(_ value: Int, at place: Int, in text: inout InlineArray<27, UInt8>) {
        let number = UInt8(truncatingIfNeeded: value)
        text[place] = UInt8(ascii: "0") &+ number / 10
        text[place + 1] = UInt8(ascii: "0") &+ number % 10
    }
}
