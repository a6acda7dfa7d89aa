import Bytes
import ExportFormat
import Queries
import Records
import Times

// The parameters `q` and `query_time`.

extension RequestedQuery {
    /// Has `time`. Older gateways ignore `q` and `outcome`, so it also confirms that they apply.
    private static let timeHeader: StaticString = "Daybook-Query-Time"

    private static let remarkBytes: Int = 600

    /// The years 1970 to 9999, in microseconds.
    private static let validMicroseconds: Range<Int64> = 0..<253_402_300_800_000_000

    /// The headers of a response to a query. A remark is cut, because proxies limit the size of headers.
    static func headers(time: Timestamp, remark: String?) -> [(StaticString, String)] {
        guard var remark else { return [(timeHeader, RFC3339.text(time))] }
        if remark.utf8.count > remarkBytes {
            remark = String(decoding: remark.utf8.prefix(remarkBytes), as: UTF8.self) + " …"
        }
        return [
            (timeHeader, RFC3339.text(time)),
            ("Daybook-Query-Hint", PercentEncoding.encode(sentence: remark)),
        ]
    }

    /// Adds the conditions of `text` to `filter`. nil if it is empty, or after an error: then the filter
    /// matches nothing.
    static func require(
        _ text: String, now: Timestamp?, _ times: TimeReading, in filter: inout EventFilter,
        _ faults: inout [ParameterFault], isErasure: Bool = false
    ) -> TypedQuery? {
        guard !text.isEmpty else { return nil }
        do throws(QueryError) {
            let typed = try TypedQuery(text, now: now, times: times, isErasure: isErasure)
            filter.require(typed.query.expression)
            return typed
        } catch {
            faults.append(ParameterFault(.query, error))
            filter.state = .neither
            return nil
        }
    }

    /// The text to store for a query that somebody typed; empty if it is blank. The text
    /// that is `stored` already keeps its meaning. A doubtful one is refused, because nobody
    /// would see what it fails to match.
    static func storable(
        _ text: String, as name: ParameterName, stored: String?,
        _ times: TimeReading,
        _ faults: inout [ParameterFault]
    ) -> String {
        do throws(QueryError) {
            if let stored, EventQuery.portable(text).hasSameBytes(as: stored) {
                _ = try EventQuery(parsing: stored, now: nil, times: times)
                return stored
            }
            let typed = try TypedQuery(text, now: nil, times: times)
            if let hint = typed.hint { faults.append(ParameterFault(name, hint)) }
            return typed.query.isBlank ? "" : EventQuery.portable(typed.text)
        } catch {
            faults.append(ParameterFault(name, error))
            return text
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

    /// The time suffix that follows a search's checksum in its cursor, and a sequence in the id of
    /// a Server-Sent Event.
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

extension ParameterFault {
    init(_ name: ParameterName, _ error: QueryError) {
        self.init(name.text, .unrecognized, error.description)
        (position, suggestion) = (error.position, error.suggestion)
    }

    init(_ name: ParameterName, _ hint: TypedQuery.Hint) {
        self.init(name.text, .unrecognized, hint.description)
        suggestion = hint.query
    }
}
