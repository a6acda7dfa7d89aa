package import Records
package import Times

/// A query in the language of docs/reference/query-language.md.
package struct EventQuery: Equatable, Sendable {
    /// Its times are absolute.
    package let expression: QueryExpression
    /// Whether the expression depends on `now`.
    package let hasRelativeTime: Bool
    /// Why one of its times may be another than was meant.
    package let ambiguity: String?
    /// The times that depend on the zone, in the order of the text.
    package let localTimes: [LocalTime]

    /// Without `now`, a relative time is an error. The texts of an erasure match whole words.
    package init(
        parsing text: String, now: Timestamp?, times: TimeReading, isErasure: Bool = false
    ) throws(QueryError) {
        var scanner = try QueryScanner(text)
        scanner.skipSpace()
        var parser = QueryParser(
            scanner, ranges: RangeParser(now: now, times: times), isErasure: isErasure)
        expression = scanner.isAtEnd ? .all([]) : try parser.query()
        hasRelativeTime = parser.ranges.hasRelativeTime
        (ambiguity, localTimes) = (parser.ranges.ambiguity, parser.ranges.localTimes)
    }

    /// The same query with its durations as release 0.3.0 spells them. An invalid one is unchanged.
    package static func portable(_ text: String) -> String {
        guard let scanner = try? QueryScanner(text) else { return text }
        var parser = QueryParser(
            scanner, ranges: RangeParser(now: Timestamp(microseconds: 0), times: TimeReading()))
        guard (try? parser.query()) != nil else { return text }
        return scanner.replacing(
            parser.ranges.respellings.map { ($0.value.start..<$0.value.end, $0.text) })
    }

    /// nil unless people mean different moments by the text.
    package static func ambiguity(ofTime text: String) -> String? {
        if text.last == "m", let count = UInt8(text.dropLast().trimmingPrefix("-")), count <= 60 {
            return "\(text) can mean minutes or months: write \(text)in, or count days"
        }
        let bytes = Array(text.utf8)
        guard (try? WrittenTime(bytes.span, 0..<bytes.count))?.date.isAmbiguous == true else {
            return nil
        }
        return "\(text) can be read as more than one date: write it as YYYY-MM-DD"
    }

    /// Whether the text had no condition.
    package var isBlank: Bool { expression == .all([]) }

    /// The phrase or value that stands for exactly this text.
    package static func quote(_ text: String) -> String {
        var quoted: String = "\""
        for scalar in text.unicodeScalars {
            quoted.unicodeScalars.append(scalar)
            if scalar == "\"" { quoted.unicodeScalars.append(scalar) }
        }
        return quoted + "\""
    }
}

/// Why a text is not a query.
package struct QueryError: Error, Equatable, Sendable, CustomStringConvertible {
    /// In Unicode scalars, from 1.
    package let position: Int
    package let message: String
    /// A replacement for the term, or for a whole query in another tool's syntax.
    package let suggestion: String?

    /// `offset` counts from 0.
    package init(at offset: Int, _ message: String, suggestion: String? = nil) {
        position = offset + 1
        self.message = message
        self.suggestion = suggestion
    }

    package var description: String {
        "at character \(position): \(message)" + (suggestion.map { "; try \($0)" } ?? "")
    }
}
