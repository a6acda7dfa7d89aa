package import Delivery
package import Ledger
import Monitoring
package import Records

/// Monitors and incidents in `GET /metrics`. Scripts and hosts are never named.
package struct MonitorMetrics: Sendable {
    private var isEvaluating: Bool = false
    private var isCurrent: Bool = false
    private var lagSeconds: Int64?
    private var position: Sequence = .zero
    private var loadingCount: Int = 0
    private var faultyIDs: [UInt64] = []

    package init() {}

    package init(_ scheduler: MonitorScheduler, at moment: Moment) {
        guard scheduler.holdsLease(now: moment.now), let engine = scheduler.engine else { return }
        isEvaluating = true
        isCurrent = scheduler.isCurrent(at: moment)
        lagSeconds = engine.caughtUpAt.map {
            max(moment.wall.microseconds &- $0.microseconds, 0) / 1_000_000
        }
        (position, loadingCount, faultyIDs) = (
            engine.position, engine.loadingCount, engine.faultyIDs
        )
    }

    /// One loop of a gateway evaluates at most.
    mutating func add(_ other: Self) { if other.isEvaluating { self = other } }

    /// Without `showsNames`, the label `monitor` has a monitor's id.
    package func append(
        _ book: MonitorBook?, logEnd: Sequence, showsNames: Bool, to output: inout [UInt8]
    ) {
        guard let book else { return }
        let label: (MonitorRow) -> String = { showsNames ? $0.name : "\($0.id)" }
        var text = Exposition()
        text.one("daybook_monitors", "gauge", "Monitors of the cluster.", book.monitors.count)
        text.one(
            "daybook_incidents_total", "counter", "Incidents that were ever opened.",
            book.incidents.count)
        Self.appendIncidents(book, label, to: &text)
        text.one(
            "daybook_gateway_monitors_evaluating", "gauge",
            "Whether this gateway evaluates the monitors.",
            isEvaluating ? 1 : 0)
        text.one(
            "daybook_gateway_monitors_current", "gauge",
            "Whether it also has caught up with the log.",
            isCurrent ? 1 : 0)
        text.metric(
            "daybook_gateway_monitors_lag_seconds", "gauge",
            "Time since the evaluation last had every event. Only the evaluating gateway reports it."
        )
        if let lagSeconds { text.sample("", lagSeconds) }
        text.metric(
            "daybook_gateway_monitors_lag_events", "gauge",
            "Events that the evaluation has not read. Only the evaluating gateway reports it.")
        if isEvaluating { text.sample("", logEnd.value - min(position.value, logEnd.value)) }
        text.one(
            "daybook_gateway_monitors_loading", "gauge",
            "Monitors whose history this gateway is reading.",
            loadingCount)
        text.metric(
            "daybook_gateway_monitor_unreadable", "gauge",
            "1 for a monitor whose rule or history this gateway cannot read.")
        for case let row? in faultyIDs.map({ book.monitor($0) }) {
            text.sample("{monitor=\"\(label(row))\"}", 1)
        }
        output.append(contentsOf: text.text.utf8)
    }

    /// Names of monitors need no escapes.
    private static func appendIncidents(
        _ book: MonitorBook, _ label: (MonitorRow) -> String, to text: inout Exposition
    ) {
        var counts: [UInt64: [ScriptProblem: Int]] = [:]
        for incident in book.incidents.open {
            counts[incident.key.monitor, default: [:]][incident.key.problem, default: 0] += 1
        }
        text.metric(
            "daybook_incidents_open", "gauge", "Open incidents. A series is absent without any.")
        for row in book.monitors {
            for (problem, count) in (counts[row.id] ?? [:]).sorted(by: { $0.key < $1.key }) {
                text.sample("{monitor=\"\(label(row))\",problem=\"\(problem.slug)\"}", count)
            }
        }
    }
}
