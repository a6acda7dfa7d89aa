package import Delivery
import Ledger
package import Records

/// A gateway's sink and heartbeat counters, for `GET /metrics`.
package struct SinkMetrics: Sendable {
    private var requests: [String: [String: UInt64]] = [:]
    private var deliveredHeartbeats: UInt64 = 0
    private var failedHeartbeats: UInt64 = 0

    package init() {}

    package mutating func count(_ outcome: SinkOutcome, of sink: String) {
        let name =
            switch outcome {
            case .taken: "taken"
            case .takenInPart: "taken-in-part"
            case .later: "later"
            case .refused: "refused"
            case .paused: "paused"
            }
        requests[sink, default: [:]][name, default: 0] += 1
    }

    package mutating func countHeartbeat(isDelivered: Bool) {
        if isDelivered { deliveredHeartbeats += 1 } else { failedHeartbeats += 1 }
    }

    mutating func add(_ other: Self) {
        deliveredHeartbeats += other.deliveredHeartbeats
        failedHeartbeats += other.failedHeartbeats
        for (sink, outcomes) in other.requests {
            requests[sink, default: [:]].merge(outcomes, uniquingKeysWith: +)
        }
    }

    /// `logEnd` is nil while no leader confirms it.
    package func append(_ sinks: [SubscriptionRow], logEnd: Sequence?, to output: inout [UInt8]) {
        var text = Exposition()
        text.metric(
            "daybook_sink_position", "gauge", "The first sequence that a sink has not accepted.")
        for row in sinks { text.sample("{sink=\"\(row.name)\"}", row.position.value) }
        text.metric(
            "daybook_sink_behind_entries", "gauge", "Sequences between that and the log's end.")
        if let logEnd {
            for row in sinks { text.sample("{sink=\"\(row.name)\"}", row.behind(logEnd)) }
        }
        text.metric(
            "daybook_sink_troubled", "gauge",
            "1 for a sink that is paused, or has accepted nothing for 10 minutes.")
        for row in sinks {
            let isTroubled = row.sink?.pause != nil || row.sink?.trouble != nil
            text.sample("{sink=\"\(row.name)\"}", isTroubled ? 1 : 0)
        }
        text.metric(
            "daybook_sink_skipped_events", "gauge",
            "Events that a sink has skipped, until they are resent or dismissed.")
        for row in sinks {
            text.sample("{sink=\"\(row.name)\"}", row.sink?.history.skippedCount ?? 0)
        }
        text.metric(
            "daybook_sink_last_success_timestamp_seconds", "gauge",
            "When a sink's receiver last accepted events. Missing until it has.")
        for row in sinks {
            guard let time = row.sink?.history.health.lastSuccessAt, time != .absent else {
                continue
            }
            text.sample("{sink=\"\(row.name)\"}", UInt64(clamping: time.microseconds / 1_000_000))
        }
        text.metric(
            "daybook_sink_requests_total", "counter",
            "Requests of this gateway, by outcome: taken, taken-in-part, later, refused or paused.")
        for (sink, outcomes) in requests.sorted(by: { $0.key < $1.key }) {
            for (outcome, count) in outcomes.sorted(by: { $0.key < $1.key }) {
                text.sample("{sink=\"\(sink)\",outcome=\"\(outcome)\"}", count)
            }
        }
        text.metric("daybook_heartbeats_total", "counter", "Requests to --heartbeat, by outcome.")
        text.sample("{outcome=\"delivered\"}", deliveredHeartbeats)
        text.sample("{outcome=\"failed\"}", failedHeartbeats)
        output.append(contentsOf: text.text.utf8)
    }
}
