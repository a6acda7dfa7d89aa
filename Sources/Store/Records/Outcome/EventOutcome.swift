/// How a run ended, by one revision of its event (docs/reference/outcome.md). The number is the wire's.
package enum EventOutcome: UInt8, CaseIterable, Sendable {
    case ok = 0
    case failed = 1
    case running = 2

    /// Raised whenever any record gets another outcome, so that whatever stores outcomes is rebuilt.
    package static let rulesVersion: UInt32 = 2

    /// The outcome of an audit event. Administrative records have none.
    package init(of record: RecordView, in bytes: Span<UInt8>) {
        self = OutcomeDecision(of: record, in: bytes).outcome
    }

    package init?(name: String) {
        guard let outcome = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = outcome
    }

    package var name: String {
        switch self {
        case .ok: "ok"
        case .failed: "failed"
        case .running: "running"
        }
    }
}
