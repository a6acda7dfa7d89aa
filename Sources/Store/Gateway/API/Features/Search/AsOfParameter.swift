import JSON
import Queries
import Records
import Times

/// Reads the parameter `as_of`, and confirms it in responses.
enum AsOfParameter {
    static let compatible: RouteParameter = .optional(.asOf, .moment)
    static let native: NativeParameter = .query(
        "as_of", .text, "only what was recorded through this time or sequence")
    static let member: Schema.Member = .optional("as_of", .nullable(.integer()))

    /// The parameter's text, or the digits of a JSON number; nil if it is absent or invalid.
    static func text(_ parameters: inout ParameterReader, _ bytes: Span<UInt8>) -> String? {
        guard case .text(let range) = parameters.set[.asOf] else {
            return parameters.number(.asOf, in: 0...Int64.max, bytes).map { String($0) }
        }
        return range.isEmpty ? nil : String(decoding: parameters.set.text[range], as: UTF8.self)
    }

    static func moment(
        _ text: String?, now: Timestamp, _ times: TimeReading, _ faults: inout [ParameterFault]
    ) -> PastMoment? {
        guard let text else { return nil }
        guard text.utf8.count <= Limits.timeBytes else {
            let detail = "\(Limits.timeBytes) bytes of UTF-8 at most"
            faults.append(ParameterFault("as_of", .tooLong, detail))
            return nil
        }
        do throws(QueryError) { return try PastMoment(text, now: now, times: times) } catch {
            faults.append(ParameterFault("as_of", .notATime, error.message))
            return nil
        }
    }

    /// Refuses a time in the future. A client's clock may be a minute ahead.
    static func refuseFuture(_ time: Timestamp, in parameter: String, now: Timestamp)
        throws(Refusal)
    {
        guard time > now.advanced(byMicroseconds: 60_000_000) else { return }
        let detail =
            "this time is in the future. It was read as \(RFC3339.text(time)), and it is now "
            + RFC3339.text(now)
        throw Refusal.judging([ParameterFault(parameter, .notAllowed, detail)])
    }

    /// Older gateways ignore the parameter, so clients look for this header. `end` is the first
    /// sequence that the read does not see, or nil without the parameter.
    static func headers(end: Sequence?) -> [(StaticString, String)] {
        end.map { [("Daybook-As-Of", $0 == .zero ? "none" : "\($0.value - 1)")] } ?? []
    }

    /// The last sequence that the read sees: null if it sees none, and nil without the parameter.
    static func json(end: Sequence?) -> (any JSONValue)? {
        guard let end else { return nil }
        return end == .zero ? RawJSON.null : end.value - 1
    }
}
