import Records
import Times

/// Turns the values of `duration`, `started` and `recorded` into ranges of microseconds.
struct RangeParser {
    private let now: Timestamp?
    private let times: TimeReading
    private(set) var hasRelativeTime: Bool = false
    private(set) var ambiguity: String?
    private(set) var localTimes: [LocalTime] = []
    /// The values that release 0.3.0 does not read, each with a spelling that it does.
    private(set) var respellings: [(value: QueryScanner.Value, text: String)] = []

    init(now: Timestamp?, times: TimeReading) {
        self.now = now
        self.times = times
    }

    /// nil for an empty range.
    mutating func durations(
        _ comparison: QueryComparison?, _ value: QueryScanner.Value
    ) throws(QueryError) -> ClosedRange<UInt64>? {
        let length = UInt64(try microseconds(value))
        guard let comparison else { throw Self.missingComparison(value) }
        return comparison.range(length...length)
    }

    /// nil for an empty range. A date stands for all of its day.
    mutating func instants(
        _ comparison: QueryComparison?, _ value: QueryScanner.Value
    ) throws(QueryError) -> ClosedRange<Int64>? {
        let text = Array(try date(of: value).utf8)
        ambiguity = ambiguity ?? EventQuery.ambiguity(ofTime: value.text)
        let first: Int64
        var isLocal = false

        if text.first == UInt8(ascii: "-") {
            let length = try microseconds(value, sign: "-")
            first = try relativeBase(value).advanced(byMicroseconds: -Int(length)).microseconds
        } else {
            do throws(TimeDefect) {
                let written = try WrittenTime(text.span, 0..<text.count)
                (first, isLocal) = (try times.moment(written).microseconds, !written.namesZone)
            } catch {
                let isLength: Bool = (try? DurationText.parse(value.text)) != nil
                throw QueryError(
                    at: value.start, error.detail(of: text),
                    suggestion: isLength ? "-\(value.text)" : nil)
            }
        }
        let last = endOfDay(text)
        let period = first...max(first, last ?? first)
        if isLocal {
            localTimes.append(LocalTime(value, comparison, period))
            times.onLocalTime?(Timestamp(microseconds: first))
        }
        if comparison == nil, last != nil { return period }
        guard let comparison else { throw Self.missingComparison(value) }
        return comparison.range(period)
    }

    /// The value's text, or the date or time that a word such as `today` stands for.
    private mutating func date(of value: QueryScanner.Value) throws(QueryError) -> String {
        guard value.text.first?.isLetter == true, let time = RelativeTime(value.text) else {
            return value.text
        }
        let now = try relativeBase(value)
        guard let offset = times.secondsAhead(at: now) else {
            throw QueryError(
                at: value.start, TimeDefect.unknownZone.detail(of: Array(value.text.utf8)))
        }
        return time.text(now: now, secondsAhead: offset) ?? value.text
    }

    private mutating func relativeBase(_ value: QueryScanner.Value) throws(QueryError) -> Timestamp
    {
        guard let now else {
            throw QueryError(
                at: value.start, "a relative time is not allowed here; write a date or a time")
        }
        hasRelativeTime = true
        return now
    }

    /// nil unless the text is a date alone. If the clocks go back at midnight, the later end counts.
    private func endOfDay(_ date: [UInt8]) -> Int64? {
        let text: [UInt8] = date + Array(" 23:59:59.999999".utf8)
        guard let time = try? WrittenTime(text.span, 0..<text.count) else { return nil }
        let latest = Timestamp(microseconds: .max)
        // The last day that can be written may end after the last time that can.
        return ((try? times.moment(time, notBefore: latest)) ?? latest).microseconds
    }

    private static func missingComparison(_ value: QueryScanner.Value) -> QueryError {
        let hasSpace: Bool = value.text.utf8.contains(UInt8(ascii: " "))
        return QueryError(
            at: value.start, "one of >, >=, < and <= is missing",
            suggestion: ">=" + (hasSpace ? EventQuery.quote(value.text) : value.text))
    }

    /// Reads the duration behind `sign`.
    private mutating func microseconds(
        _ value: QueryScanner.Value, sign: String = ""
    ) throws(QueryError) -> Int64 {
        let text = String(value.text.dropFirst(sign.count))
        let length: UInt64
        do throws(DurationText.Defect) { length = try DurationText.parse(text) } catch {
            if error == .tooLarge {
                throw QueryError(at: value.start, "this length of time is too large")
            }
            let isNumber =
                (try? DurationText.parse(text + "s")) != nil && text.last?.isNumber == true
            throw QueryError(
                at: value.start, "a length of time is such as 250ms, 90s, 10min, 1h30m or 7d",
                suggestion: isNumber && sign.isEmpty ? value.text + "s" : nil)
        }
        if !["ms", "s", "m", "h", "d"].contains(text.drop { $0.isNumber || $0 == "." }) {
            let (size, name) =
                [(60_000_000, "m"), (1_000_000, "s")].first { length.isMultiple(of: UInt64($0.0)) }
                ?? (1_000, "ms")
            respellings.append((value, "\(sign)\(length / UInt64(size))\(name)"))
        }
        return Int64(length)
    }
}
