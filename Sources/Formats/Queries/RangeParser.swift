import Records
import Times

/// Turns the values of `duration`, `started` and `recorded` into ranges of microseconds.
struct RangeParser {
    private static let units: [(name: String, microseconds: Int64)] = [
        ("ms", 1_000), ("s", 1_000_000), ("m", 60_000_000), ("h", 3_600_000_000),
        ("d", 86_400_000_000),
    ]

    private let now: Timestamp?
    private let times: TimeReading
    private(set) var hasRelativeTime: Bool = false

    init(now: Timestamp?, times: TimeReading) {
        self.now = now
        self.times = times
    }

    /// nil for an empty range.
    static func durations(
        _ comparison: QueryComparison?, _ value: QueryScanner.Value
    ) throws(QueryError) -> ClosedRange<UInt64>? {
        let length = UInt64(try microseconds(Array(value.text.utf8), value))
        guard let comparison else { throw missingComparison(value) }
        return comparison.range(length...length)
    }

    /// nil for an empty range. A date stands for all of its day.
    mutating func instants(
        _ comparison: QueryComparison?, _ value: QueryScanner.Value
    ) throws(QueryError) -> ClosedRange<Int64>? {
        let text: [UInt8] = Array(value.text.utf8)
        let first: Int64
        if text.first == UInt8(ascii: "-") {
            let length: Int64 = try Self.microseconds(Array(text.dropFirst()), value)
            guard let now else {
                throw QueryError(
                    at: value.start, "a relative time is not allowed here; write a date or a time")
            }
            hasRelativeTime = true
            first = now.advanced(byMicroseconds: -Int(length)).microseconds
        } else {
            do throws(TimeDefect) {
                first = try times.moment(try WrittenTime(text.span, 0..<text.count)).microseconds
            } catch {
                let isLength: Bool = (try? Self.microseconds(text, value)) != nil
                throw QueryError(
                    at: value.start, error.detail(of: text),
                    suggestion: isLength ? "-\(value.text)" : nil)
            }
            if let last = endOfDay(text) {
                let day: ClosedRange<Int64> = first...max(first, last)
                guard let comparison else { return day }
                return comparison.range(day)
            }
        }
        guard let comparison else { throw Self.missingComparison(value) }
        return comparison.range(first...first)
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

    /// Reads a length of time such as `90s` or `1.5h`, rounded down to microseconds.
    private static func microseconds(
        _ text: [UInt8], _ value: QueryScanner.Value
    ) throws(QueryError) -> Int64 {
        let number: ArraySlice<UInt8> = text.prefix { $0 &- 0x30 <= 9 || $0 == UInt8(ascii: ".") }
        let name = String(decoding: text[number.endIndex...], as: UTF8.self)
        let pieces: [ArraySlice<UInt8>] = number.split(
            separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let isNumber: Bool = pieces.count <= 2 && !pieces.contains(where: \.isEmpty)
        guard isNumber, let unit = units.first(where: { $0.name == name })?.microseconds else {
            throw QueryError(
                at: value.start, "a length of time is a number and one of ms, s, m, h and d",
                suggestion: isNumber && name.isEmpty ? value.text + "s" : nil)
        }
        var fraction: Int64 = 0
        for digit in pieces.dropFirst().joined().reversed() {
            fraction = (fraction + Int64(digit - 0x30) * unit) / 10
        }
        guard let whole = Int64(String(decoding: pieces[0], as: UTF8.self)), whole < .max / unit
        else { throw QueryError(at: value.start, "this length of time is too large") }
        return whole * unit + fraction
    }
}
