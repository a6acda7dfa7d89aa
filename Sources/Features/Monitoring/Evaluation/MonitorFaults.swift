import Ledger
import Records

/// Something that an operator should know. It quotes no query and no event.
package struct MonitorWarning: Equatable, Sendable {
    package enum Kind: String, Sendable {
        case unevaluated = "a monitor is not evaluated"
        case incomplete = "a monitor does not know all its runs"
        case logUnreadable = "monitors cannot read new events"
        case skipped = "monitors skipped damaged events; run `daybook doctor`"
    }

    package let kind: Kind
    package let monitor: String?
    package let reason: String

    init(_ kind: Kind, monitor: String?, _ reason: String) {
        self.kind = kind
        self.monitor = monitor
        self.reason = reason
    }
}

/// The monitors whose rule or history cannot be read, and when to try them again.
struct MonitorFaults: Sendable {
    private var faults: [UInt64: (fault: MonitorFault, retryAt: Instant?)] = [:]
    private var nextRetry: Instant?

    var ids: [UInt64] { faults.keys.sorted() }

    func reason(of id: UInt64) -> String? { faults[id]?.fault.message }

    /// Warns of it unless it is known.
    mutating func note(
        _ fault: MonitorFault, of row: MonitorRow, retryAt: Instant?,
        _ warnings: inout [MonitorWarning]
    ) {
        if faults[row.id]?.fault != fault {
            warnings.append(MonitorWarning(.unevaluated, monitor: row.name, fault.message))
        }
        faults[row.id] = (fault, retryAt)
        if let retryAt { nextRetry = min(nextRetry ?? retryAt, retryAt) }
    }

    mutating func remove(_ id: UInt64) { faults[id] = nil }

    mutating func takeDue(now: Instant) -> [UInt64] {
        guard let nextRetry, nextRetry <= now else { return [] }
        let due: [UInt64] = faults.filter { $0.value.retryAt.map { $0 <= now } ?? false }.keys
            .sorted()
        for id in due { faults[id]?.retryAt = nil }
        self.nextRetry = faults.values.compactMap(\.retryAt).min()
        return due
    }
}
