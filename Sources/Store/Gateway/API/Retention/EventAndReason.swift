import JSON
import Records

/// The parameters of an erasure or a legal hold.
struct EventAndReason {
    /// Bytes of the reason for a hold or an erasure. More is `too long`.
    static let reasonBytes: Int = 1_000
    static let parameters: [RouteParameter] = [
        .required(.uniqueID, .text(Limits.shortStringBytes)),
        .required(.reason, .text(reasonBytes)),
    ]

    let uniqueID: [UInt8]
    let reason: String

    init(_ parameters: inout ParameterReader) throws(Refusal) {
        uniqueID = Self.required(.uniqueID, limit: Limits.shortStringBytes, &parameters)
        let text: [UInt8] = Self.required(.reason, limit: Self.reasonBytes, &parameters)
        reason = String(decoding: text, as: UTF8.self)
        try parameters.validate()
    }

    /// The details of the administrative event. Its subject stays empty: the leader writes the mark
    /// of the unique_id there.
    var details: JSONObject { ["reason": reason] }

    /// The bytes of a text, unchanged; empty after an error.
    private static func required(
        _ name: ParameterName, limit: Int, _ parameters: inout ParameterReader
    ) -> [UInt8] {
        switch parameters.set[name] {
        case .absent: parameters.fault(name, .missing, "it is required")
        case .value: parameters.fault(name, .wrongType, "a string")
        case .text(let range) where range.isEmpty:
            parameters.fault(name, .empty, "at least one character")
        case .text(let range) where range.count > limit:
            parameters.fault(name, .tooLong, "\(limit) bytes at most")
        case .text(let range): return Array(parameters.set.text[range])
        }
        return []
    }
}
