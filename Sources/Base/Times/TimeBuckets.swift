package import Bytes
package import Records

// Invariants:
// - every instant has exactly one key, and keys rise in the order in which their buckets begin
// - a minute or an hour has one offset from UTC; a day, week or month has the instants whose local date is in it
// - instants outside the years 1 to 9999 count as the nearest one inside, and where the zone's clocks
//   would show another year, they count in UTC

/// Divides time into the minutes, hours, days, weeks or months of a time zone.
package struct TimeBuckets: Equatable, Sendable {
    /// The number is the wire's.
    package enum Unit: UInt8, CaseIterable, Sendable {
        case minute = 1
        case hour = 2
        case day = 3
        /// From Monday.
        case week = 4
        case month = 5

        /// Its length without clock changes; for a month the longest.
        package var seconds: Int {
            switch self {
            case .minute: 60
            case .hour: 3_600
            case .day: CivilTime.secondsPerDay
            case .week: 7 * CivilTime.secondsPerDay
            case .month: 31 * CivilTime.secondsPerDay
            }
        }

        fileprivate var isCalendar: Bool { rawValue >= Self.day.rawValue }
    }

    /// Names a bucket, in seconds since 1970: the start of a minute or an hour in UTC, and the start
    /// of the other units by the zone's clocks.
    package typealias Key = Int

    /// The years 1 to 9999.
    package static let keys: Range<Key> = Timestamp.calendarSeconds

    package let unit: Unit
    private let zone: ZoneRules

    package init(_ unit: Unit, in zone: ZoneRules) {
        self.unit = unit
        self.zone = zone
    }

    /// The key for `time`, and a range of microseconds in which it is the same.
    package func bucket(at time: Timestamp) -> (key: Key, microseconds: Range<Int64>) {
        let second: Int = min(
            max(
                Self.floor(Int(time.microseconds), to: 1_000_000) / 1_000_000, Self.keys.lowerBound),
            Self.keys.upperBound - 1)
        let period: ZoneRules.Period = period(at: second)
        let local: Range<Int> = localRange(around: second + period.offset)
        let whole: Range<Int> =
            (local.lowerBound - period.offset)..<(local.upperBound - period.offset)
        let part: Range<Int> =
            unit.isCalendar
            ? whole.clamped(to: period.start..<period.end) : extend(period, within: whole)
        return (
            unit.isCalendar ? local.lowerBound : part.lowerBound,
            Int64(part.lowerBound) * 1_000_000..<Int64(part.upperBound) * 1_000_000
        )
    }

    /// From the bucket's first instant to after its last; nil for a date that the zone skipped. Where
    /// clocks were set back across midnight, two days overlap.
    package func range(of key: Key) -> Range<Timestamp>? {
        guard unit.isCalendar else {
            let range: Range<Int64> = bucket(at: Self.timestamp(key)).microseconds
            return Timestamp(
                microseconds: range.lowerBound)..<Timestamp(microseconds: range.upperBound)
        }
        let local: Range<Int> = localRange(around: key)
        let limit: Int = min(local.upperBound + ZoneRules.greatestOffset, Self.keys.upperBound)
        var second: Int = max(local.lowerBound - ZoneRules.greatestOffset, Self.keys.lowerBound)
        var (first, last): (Int, Int) = (.max, .min)
        while second < limit {
            let period: ZoneRules.Period = period(at: second)
            let start: Int = max(local.lowerBound - period.offset, second)
            let end: Int = min(local.upperBound - period.offset, period.end)
            if start < end { (first, last) = (min(first, start), end) }
            second = period.end
        }
        return first < last ? Self.timestamp(first)..<Self.timestamp(last) : nil
    }

    /// The next key. It may name a skipped date, or lie beyond `keys`.
    package func key(after key: Key) -> Key {
        guard !unit.isCalendar else { return localRange(around: key).upperBound }
        return Int(bucket(at: Self.timestamp(key)).microseconds.upperBound / 1_000_000)
    }

    /// The bucket's first date, or for minutes and hours `YYYY-MM-DDTHH:MM:00+HH:MM`. RFC 3339 has
    /// no seconds in an offset, so those are cut off.
    package func label(of key: Key) -> String {
        var text: [UInt8] = []
        guard !unit.isCalendar else {
            RFC3339.append(Self.timestamp(key), to: &text)
            return String(decoding: text.prefix(10), as: UTF8.self)
        }
        let offset: Int = period(at: key).offset
        RFC3339.append(Self.timestamp(localRange(around: key + offset).lowerBound), to: &text)
        text.removeLast(".000000Z".utf8.count)
        for (sign, number) in [
            (offset < 0 ? "-" : "+", abs(offset) / 3_600), (":", abs(offset) / 60 % 60),
        ] as [(Unicode.Scalar, Int)] {
            text += [UInt8(ascii: sign), 0x30 + UInt8(number / 10), 0x30 + UInt8(number % 10)]
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// The zone's period, cut to `keys`. Its offset is 0 where the local time would leave them.
    private func period(at second: Int) -> ZoneRules.Period {
        let period: ZoneRules.Period = zone.period(at: second)
        let start: Int = max(period.start, Self.keys.lowerBound)
        let end: Int = min(period.end, Self.keys.upperBound)
        let low: Int = Self.keys.lowerBound - period.offset
        let high: Int = Self.keys.upperBound - period.offset
        if second < low { return ZoneRules.Period(start: start, end: min(end, low), offset: 0) }
        if second >= high { return ZoneRules.Period(start: max(start, high), end: end, offset: 0) }
        return ZoneRules.Period(start: max(start, low), end: min(end, high), offset: period.offset)
    }

    /// The part of `range` around `period` with its offset. Zones also list changes that keep the
    /// offset, such as a new abbreviation.
    private func extend(_ period: ZoneRules.Period, within range: Range<Int>) -> Range<Int> {
        let bounds: Range<Int> = range.clamped(to: Self.keys)
        var (start, end): (Int, Int) = (period.start, period.end)
        while start > bounds.lowerBound {
            let previous: ZoneRules.Period = self.period(at: start - 1)
            guard previous.offset == period.offset else { break }
            start = previous.start
        }
        while end < bounds.upperBound {
            let next: ZoneRules.Period = self.period(at: end)
            guard next.offset == period.offset else { break }
            end = next.end
        }
        return bounds.clamped(to: start..<end)
    }

    /// The unit around a reading of the zone's clocks, in seconds since 1970.
    private func localRange(around second: Int) -> Range<Int> {
        let day: Int = CivilTime.secondsPerDay
        switch unit {
        case .minute, .hour, .day:
            let start: Int = Self.floor(second, to: unit.seconds)
            return start..<start + unit.seconds
        case .week:
            // 1970 began on a Thursday.
            let start: Int = Self.floor(second + 3 * day, to: unit.seconds) - 3 * day
            return start..<start + unit.seconds
        case .month:
            let time = CivilTime(Self.timestamp(second))
            let start: Int = CivilTime.day(time.year, time.month, 1) * day
            return start..<start + CivilTime.days(in: time.month, of: time.year) * day
        }
    }

    /// The multiple of `step` at or below `value`, or the lowest one there is.
    private static func floor(_ value: Int, to step: Int) -> Int {
        let truncated: Int = value / step * step
        return truncated > value && truncated >= .min + step ? truncated - step : truncated
    }

    private static func timestamp(_ second: Int) -> Timestamp {
        Timestamp(microseconds: Int64(second) * 1_000_000)
    }

    // MARK: On the wire

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard let unit = Unit(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.unit = unit
        zone = try ZoneRules(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(unit.rawValue)
        zone.append(to: &bytes)
    }
}
