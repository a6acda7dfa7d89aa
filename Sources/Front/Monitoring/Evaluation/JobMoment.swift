import Ledger
import PeerWire
import Records

/// How far the evaluation has come.
struct EvaluationTime: Sendable {
    /// Every event that was recorded before it has been applied.
    var now: Timestamp
    /// Later than `now` while old events are read.
    var wall: Timestamp
    /// The log's time of the newest event that has been applied, or is being applied.
    var logged: Timestamp
    /// When Daybook's own last outage ended.
    var resumedAt: Timestamp = .absent

    /// Whether missed and hung runs of that time are still worth an incident.
    var isRecent: Bool { wall <= now.advanced(byMicroseconds: MonitorPeriod.recent) }
}

/// The circumstances in which a monitor judges a job.
struct JobMoment {
    /// Longer than the 10 minutes between two flushes of a spool that the guide to jobs sets up.
    private static let outageWait: Int = 15 * 60 * MonitorPeriod.second

    let monitor: UInt64
    let criteria: JobCriteria
    /// Whether the rule has never opened or closed an incident.
    let isNew: Bool
    let time: EvaluationTime

    var now: Timestamp { time.now }
    var plan: MonitorPlan { criteria.plan }

    /// Until then clients may post what they could not during the last outage.
    var endOfOutage: Timestamp {
        time.resumedAt.advanced(byMicroseconds: plan.graceMicroseconds ?? Self.outageWait)
    }

    /// Whether its result is worth an incident: it is recent, and was not posted without alerts.
    func isReportable(_ run: TrackedRun) -> Bool {
        let known: Timestamp = max(run.end, run.reportedAt ?? .absent)
        return run.suppressedAt == nil
            && now <= known.advanced(byMicroseconds: MonitorPeriod.recent)
    }

    func key(_ problem: ScriptProblem, _ subject: UInt64) -> IncidentKey {
        IncidentKey(monitor: monitor, problem: problem, subject: subject)
    }
}
