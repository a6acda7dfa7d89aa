import JSON
import Ledger
import PeerWire
import Records

extension ReplicatedLog {
    /// Proposes the administrative event that says how a run ended, and returns its entry.
    mutating func recordEnd(of result: RunResult, _ turn: inout Turn) -> LogIndex {
        var details: [UInt8] = []
        var object = JSONObjectWriter(to: &details)
        object.member("run", result.run.value, to: &details)
        object.member("started_at", RFC3339.text(result.startedAt), to: &details)
        object.member("result", CompactionStatus.Run.Outcome(result.outcome).slug, to: &details)
        if let removed = ledger.retention.account?.removed {
            object.member("revisions_removed", removed.revisions, to: &details)
            object.member("bytes_freed", removed.freedBytes, to: &details)
        }
        object.close(to: &details)
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: CompactionOrder.endAction, subject: "", details: details, application: "",
            writtenBy: "compaction", to: &record)
        let command = DirectoryCommand(
            request: Identifier(high: RunAccount.endRequest, low: result.run.value),
            author: TokenID(0), change: .look(at: []))
        RecordEncoder.decide(revision: Revision(1), salts: salts, at: 0, in: &record)
        command.append(to: &record)
        return propose(.directory, records: 1, body: record, &turn)
    }
}

extension CompactionStatus.Run.Outcome {
    init(_ outcome: RunResult.Outcome) {
        self =
            switch outcome {
            case .completed: .completed
            case .noMajority: .noMajority
            case .stopped: .stopped
            case .cancelled: .cancelled
            }
    }
}
