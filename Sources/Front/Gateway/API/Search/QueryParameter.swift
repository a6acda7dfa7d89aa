import ExportFormat
import Queries
import Records
import Times

// The parameters `q` and `query_time`.

extension RequestedQuery {
    /// Has `time`. Older gateways ignore `q` and `outcome`, so it also confirms that they apply.
    static let timeHeader: StaticString = "Daybook-Query-Time"

    /// The years 1970 to 9999, in microseconds.
    private static let validMicroseconds: Range<Int64> = 0..<253_402_300_800_000_000

    /// Adds the conditions of `text` to `filter`, and returns whether it has a relative time. Without
    /// `now` that is an error. After an error the filter matches nothing.
    @discardableResult
    static func require(
        _ text: String, now: Timestamp?, _ times: TimeReading, in filter: inout EventFilter,
        _ faults: inout [ParameterFault]
    ) -> Bool {
        guard !text.isEmpty else { return false }
        do throws(QueryError) {
            let query = try EventQuery(parsing: text, now: now, times: times)
            filter.require(query.expression)
            return query.hasRelativeTime
        } catch {
            var fault = ParameterFault(
                ParameterName.query.text, .unrecognized, error.description)
            (fault.position, fault.suggestion) = (error.position, error.suggestion)
            faults.append(fault)
            filter.state = .neither
            return false
        }
    }

    /// The value of `query_time`; nil if it is missing or invalid.
    static func time(_ text: String?, _ faults: inout [ParameterFault]) -> Timestamp? {
        guard let text else { return nil }
        if let time = parse(text) { return time }
        let detail: String = "a time since 1970 with an offset, such as 2026-11-24T10:00:00Z"
        faults.append(ParameterFault(ParameterName.queryTime.text, .notATime, detail))
        return nil
    }

    static func parse(_ text: String) -> Timestamp? {
        let time: Timestamp? = ExactTime.timestamp(Array(text.utf8))
        return time.flatMap { validMicroseconds.contains($0.microseconds) ? $0 : nil }
    }

    // MARK: In positions

    /// What follows a search's checksum in its cursor, and a sequence in the id of a Server-Sent Event.
    static func suffix(for time: Timestamp?) -> String {
        time.map { "@\(RFC3339.text($0))" } ?? ""
    }

    /// Splits off such a suffix. A text without a valid one is returned whole.
    static func splitSuffix(_ text: String) -> (rest: String, time: Timestamp?) {
        guard let mark = text.firstIndex(of: "@"),
            let time = parse(String(text[text.index(after: mark)...]))
        else { return (text, nil) }
        return (String(text[..<mark]), time)
    }
}
