import Ledger
import PeerWire
import Records

extension ReplicatedLog {
    /// Proposes the administrative event that says how a run ended, and returns its entry.
    mutating func recordEnd(of result: RunResult, _ turn: inout Turn) -> LogIndex {
        let outcome = CompactionStatus.Run.Outcome(result.outcome).slug
        let figures = ledger.retention.account?.removed.map {
            #","revisions_removed":\#($0.revisions),"bytes_freed":\#($0.freedBytes)"#
                + ($0.spared > 0 ? #","revisions_spared":\#($0.spared)"# : "")
        }
        let details =
            #"{"run":\#(result.run.value),"started_at":"\#(RFC3339.text(result.startedAt))","#
            + #""result":"\#(outcome)"\#(figures ?? "")}"#
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: CompactionOrder.endAction, subject: "", details: Array(details.utf8),
            application: "",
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
