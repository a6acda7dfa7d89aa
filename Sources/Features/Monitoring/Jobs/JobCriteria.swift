package import Ledger
import PeerWire
package import Records

/// The kind of dismissal that hides a problem.
package enum DismissalScope: String, CaseIterable, Sendable {
    /// A dismissal that names no host.
    case script
    case host
    case retirement
}

/// The times that limit a monitor's view of the past. The Scripts page has none.
struct WatchTimes: Sendable {
    var monitor: UInt64 = 0
    var createdAt: Timestamp = .absent
    /// When the rule last changed, and when its schedule did.
    var changedAt: Timestamp = .absent
    var scheduledAt: Timestamp = .absent

    /// Takes the times of a stored monitor, apart from `changedAt`.
    mutating func follow(_ row: MonitorRow, _ book: MonitorBook) {
        createdAt = min(row.createdAt, row.changedAt)
        scheduledAt = book.unjudged.scheduledAt(of: row)
    }

    /// Whether a problem of this run belongs to the history that the monitor found, and never watched.
    func isHistory(_ run: TrackedRun, brokenAt time: Timestamp) -> Bool {
        (run.recordedAt < createdAt || run.suppressedAt != nil)
            && time.microseconds(until: createdAt) > MonitorPeriod.lookBack
    }
}

/// The inputs for evaluating jobs: a rule, the time, and users' dismissals.
struct JobCriteria {
    typealias Cover = (scope: DismissalScope, dismissal: Dismissal)

    let plan: MonitorPlan
    let watch: WatchTimes
    let now: Timestamp
    let book: MonitorBook

    /// The dismissal that covers this run's problem: the host's retirement, or else the newest one.
    func dismissal(
        _ problem: ScriptProblem, script: UInt64, host: UInt64, run: Sequence
    ) -> Cover? {
        guard !book.dismissals.isEmpty else { return nil }
        func find(_ mark: UInt64, _ problem: ScriptProblem) -> Dismissal? {
            book.dismissal(of: mark, problem).flatMap { $0.covers(run: run, now: now) ? $0 : nil }
        }
        if let retired = find(Dismissal.retirementMark(of: host), .overdue) {
            return (.retirement, retired)
        }
        let wide = find(script, problem)
        if let own = find(host, problem), own.dismissedAt >= wide?.dismissedAt ?? .absent {
            return (.host, own)
        }
        return wide.map { (.script, $0) }
    }

    func dismissal(
        _ problem: ScriptProblem, _ run: TrackedRun
    ) -> Cover? {
        dismissal(problem, script: run.script, host: run.host, run: run.sequence)
    }

    /// The run from which a job's due times count. A retired host does not end the watch of the others
    /// in its job.
    func newestRun(of runs: JobRuns) -> TrackedRun? {
        func isRetired(_ run: TrackedRun) -> Bool { dismissal(.overdue, run)?.scope == .retirement }
        guard let newest = runs.newest, isRetired(newest) else { return runs.newest }
        return runs.results.suffix(8).last { $0.host != newest.host && !isRetired($0) } ?? newest
    }

    func isDismissed(_ problem: ScriptProblem, _ run: TrackedRun) -> Bool {
        dismissal(problem, run) != nil
    }
}

extension MonitorBook {
    /// Whether the dismissal that closed an incident about `run` has ended the watch of its job.
    package func hasEndedWatch(_ incident: Incident, of run: RunRecord) -> Bool {
        guard let closure = incident.closure, closure.ending == .dismissed else { return false }
        let criteria = JobCriteria(
            plan: .allScripts, watch: WatchTimes(), now: closure.time, book: self)
        let cover = criteria.dismissal(
            .overdue, script: run.key.mark(), host: run.key.mark(host: run.hostName),
            run: run.run.sequence)
        let isLearnedMiss =
            incident.key.problem == .overdue && run.nextDue == nil
            && monitor(incident.key.monitor)?.definition.rule.schedule == .observed
        return cover?.scope == .retirement || isLearnedMiss && cover?.dismissal.isPastOnly == false
    }
}
