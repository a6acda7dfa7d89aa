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
    static let outageWait: Int = 15 * 60 * MonitorPeriod.second

    let monitor: UInt64
    let criteria: JobCriteria
    /// The rule may not have judged the durations of runs that were known until then.
    let firstLookThrough: Timestamp
    let time: EvaluationTime
    /// When the monitor last got a backdated run.
    let backdatedAt: Timestamp

    var now: Timestamp { time.now }
    var plan: MonitorPlan { criteria.plan }

    /// Until then clients may post what they could not during the last outage.
    var endOfOutage: Timestamp {
        time.resumedAt.advanced(
            byMicroseconds: min(plan.graceMicroseconds ?? .max, Self.outageWait))
    }

    /// The same for every monitor, so that they share one message.
    var latestEndOfOutage: Timestamp { time.resumedAt.advanced(byMicroseconds: Self.outageWait) }

    /// Whether a job became overdue while this monitor was watching, over a day before Daybook last
    /// resumed. An older release may have left such a job without an incident.
    func isOldSilence(after run: TrackedRun?, since start: Timestamp) -> Bool {
        max(start, run?.recordedAt ?? .never).microseconds(until: time.resumedAt)
            > MonitorPeriod.day && criteria.watch.changedAt < time.resumedAt
            && criteria.book.unjudged.outage(from: start, through: start) == nil
    }

    var pages: Bool {
        let targets = criteria.book.monitor(monitor)?.definition.delivery.targets ?? []
        return targets.contains { ChatTarget($0)?.kind == .pagerduty }
    }

    /// False for a run that was posted without alerts, and for history.
    func isReportable(_ run: TrackedRun, brokenAt time: Timestamp) -> Bool {
        run.suppressedAt == nil && !criteria.watch.isHistory(run, brokenAt: time)
    }

    /// Whether its duration is still news.
    func isRecent(_ run: TrackedRun) -> Bool {
        run.suppressedAt == nil && run.knownAt.microseconds(until: now) <= MonitorPeriod.recent
    }

    /// The problem of a backdated run waits until such runs stop coming, or for an hour. So an import gives
    /// one message, about the jobs that are broken at its end.
    func endOfImport(_ run: TrackedRun?) -> Timestamp {
        guard let run, run.isBackdated, backdatedAt != .absent else { return .absent }
        return min(
            backdatedAt.advanced(byMicroseconds: IncidentRules.followUp),
            run.recordedAt.advanced(byMicroseconds: MonitorPeriod.hour))
    }

    func key(_ problem: ScriptProblem, _ subject: UInt64) -> IncidentKey {
        IncidentKey(monitor: monitor, problem: problem, subject: subject)
    }
}
