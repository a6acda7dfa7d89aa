import JSON
import Records

/// The validated parameters of `POST /v1/compactions`.
struct CompactionRequest {
    /// As the client wrote it, for the administrative event.
    let policy: String
    let order: CompactionOrder
    let isDryRun: Bool
    /// Where the page of a dry run begins.
    let from: UInt64

    init(_ parameters: inout ParameterReader, _ bytes: Span<UInt8>) throws(Refusal) {
        policy = Self.policy(&parameters)
        let order: CompactionOrder? = CompactionOrder(policy, sealsFirst: true)
        if order == nil {
            parameters.fault(
                .policy, .unrecognized, "latest, or newer-than:DAYS with 1 to 36500 days")
        }
        isDryRun = parameters.flag(.dryRun) ?? false
        from = Self.from(&parameters, bytes)
        guard let order, parameters.faults.isEmpty else { throw Refusal.judging(parameters.faults) }
        self.order = order
    }

    private static func policy(_ parameters: inout ParameterReader) -> String {
        switch parameters.set[.policy] {
        case .text(let range) where !range.isEmpty:
            return String(decoding: parameters.set.text[range], as: UTF8.self)
        case .value: parameters.fault(.policy, .wrongType, "a string")
        case .absent, .text: break
        }
        return "latest"
    }

    /// Only a JSON number: unlike `ParameterReader.number`, no digits in a string.
    private static func from(_ parameters: inout ParameterReader, _ bytes: Span<UInt8>) -> UInt64 {
        switch parameters.set[.from] {
        case .absent: return 0
        case .value(let node):
            if let number = parameters.set.document.integer(node, from: bytes), number >= 0 {
                return UInt64(number)
            }
        case .text: break
        }
        parameters.fault(.from, .wrongType, "a whole number from 0")
        return 0
    }
}
