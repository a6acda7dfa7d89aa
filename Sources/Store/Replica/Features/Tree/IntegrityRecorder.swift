import Ledger
import Maintenance
import PeerWire
import Records
import TreeFiles

// Invariants:
// - a repair stays in the node's file until that node has applied its record
// - a report's id is the request id of its command, so a leader records it once

/// Brings what nodes found in their files into the log, as an event and a notification.
struct IntegrityRecorder {
    /// This node's repairs that are not in the log yet.
    private(set) var repairs: [IntegrityReport]
    /// Reports for a leader to propose: at most one of each node.
    private var received: [IntegrityReport] = []

    init(repairs: [IntegrityReport]) { self.repairs = repairs }

    mutating func add(repair: IntegrityReport, _ turn: inout Turn) {
        guard repairs.count < UnrecordedRepairs.limit else { return }
        repairs.append(repair)
        turn.maintenance.append(.storeRepairs(repairs))
    }

    /// The next report of this node for the leader.
    mutating func next(
        alarm: IntegrityReport?, _ log: ReplicatedLog, _ turn: inout Turn
    ) -> IntegrityReport? {
        if repairs.contains(where: log.hasRecorded) {
            repairs.removeAll(where: log.hasRecorded)
            turn.maintenance.append(.storeRepairs(repairs))
        }
        return repairs.first ?? alarm
    }

    mutating func note(_ report: IntegrityReport?, of node: NodeID) {
        guard let report, report.node == node else { return }
        received.removeAll { $0.node == node }
        received.append(report)
    }

    /// Nodes repeat their reports, so one that cannot be proposed is dropped.
    mutating func propose(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard !received.isEmpty else { return }
        guard log.serves else { return received.removeAll() }
        guard log.openCommand == nil, case let report = received.removeFirst(),
            !log.hasRecorded(report)
        else { return }
        let command = DirectoryCommand(
            request: report.id, author: TokenID(0), change: .directory(.mail(report.notification)))
        _ = log.propose(CommandRequest(id: 0, record: report.record, command: command), &turn)
    }
}

extension ReplicatedLog {
    func hasRecorded(_ report: IntegrityReport) -> Bool {
        ledger.answers.answer(to: report.id) != nil
    }
}
