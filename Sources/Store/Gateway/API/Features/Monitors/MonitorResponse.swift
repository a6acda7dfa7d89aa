import JSON
import Ledger
import PeerWire
import Records

/// Responses to requests about one monitor.
enum MonitorResponse {

    static func current(
        _ row: MonitorRow, at time: Timestamp, warning: String? = nil, _ state: GatewayState
    ) -> Response {
        .json(MonitorJSON(at: time, state).json(row, warning: warning))
    }

    static func notFound(_ requestID: String) -> Response {
        .problem(404, "no-such-monitor", "No monitor has this name.", requestID)
    }

    static func queued(_ targets: [String]) -> Response { .json(["queued": targets]) }

    /// The response to the leader's reply; nil for other commands, and for outcomes that all share.
    static func response(
        _ outcome: CommandReply.Outcome, to command: CommandPlan, requestID: String,
        _ state: GatewayState
    ) -> Response? {
        guard case .directory(.monitor(let change)) = command.command.change else { return nil }
        switch outcome {
        case .done:
            guard case .monitor(let name, let time, let warning) = command.reveal else {
                return nil
            }
            guard let row = state.directory?.monitors.monitor(named: name) else {
                return .problem(404, "no-such-monitor", "It was deleted meanwhile.", requestID)
            }
            return current(row, at: time, warning: warning, state)
        case .objected(.unknownMonitor): return notFound(requestID)
        case .objected(.exists):
            let detail: String = "A monitor has this name already. Update it, or choose another."
            return .problem(409, "monitor-exists", detail, requestID)
        case .objected(.unknownQuietTime):
            let detail = "The monitor has no maintenance window with this id."
            return .problem(404, "no-such-quiet-time", detail, requestID)
        case .objected(.full) where change.definition == nil:
            let detail =
                "There are as many as there may be: \(CountedLimit.quietTimes.explanation)."
            return .problem(409, "too-many-quiet-times", detail, requestID)
        case .objected(.full):
            let detail: String =
                "There are as many as there may be: \(CountedLimit.monitors.explanation)."
            return .problem(409, "too-many-monitors", detail, requestID)
        default: return nil
        }
    }
}
