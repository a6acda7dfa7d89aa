import JSON
import Records

/// The validated parameters of `POST /v1/compactions`.
struct CompactionRequest {
    static let upgradeAdvice: String =
        "latest runs only after `daybook upgrade finish` if it has a period, or if there are sinks "
        + "or subscriptions: until then it cannot spare revisions"

    /// The policy as the client wrote it, for the administrative event.
    let policy: String
    let order: CompactionOrder
    let isDryRun: Bool
    /// The pagination cursor for a dry run's estimate; 0 for the first page.
    let from: UInt64

    init(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) {
        policy = Self.policy(&parameters)
        let order = CompactionOrder(byHand: policy) ?? Self.order(policy, &parameters)
        isDryRun = parameters.flag(.dryRun) ?? false
        if let order { Self.requireRules(for: order, isPreview: isDryRun, &parameters, state) }
        from = Self.from(&parameters, bytes)
        guard let order, parameters.faults.isEmpty else { throw Refusal.judging(parameters.faults) }
        self.order = order
    }

    /// Records a parameter error if `order` has to wait for the upgrade. Plain `latest` still has a preview.
    static func requireRules(
        for order: CompactionOrder, isPreview: Bool, _ parameters: inout ParameterReader,
        _ state: GatewayState
    ) {
        guard state.needsUpgrade(for: order), order.hasPeriod || !isPreview else { return }
        parameters.fault(.policy, .notAllowed, upgradeAdvice)
    }

    /// Parses a policy. If it is invalid, records a parameter error and returns nil.
    static func order(_ policy: String, _ parameters: inout ParameterReader) -> CompactionOrder? {
        if let order = CompactionOrder(policy, sealsFirst: true) { return order }
        parameters.fault(
            .policy, .unrecognized, "\(CompactionOrder.policySyntax) with 1 to 36500 days")
        return nil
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

    /// Reads the parameter `from`. Unlike `ParameterReader.number`, it refuses digits in a string.
    static func from(_ parameters: inout ParameterReader, _ bytes: Span<UInt8>) -> UInt64 {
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
