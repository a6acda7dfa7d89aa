import Ledger
import PeerWire
import Records

/// What hides a problem.
package enum DismissalScope: String, CaseIterable, Sendable {
    /// A dismissal that names no host.
    case script
    case host
    case retirement
}

/// What jobs are judged by: a rule, the time, and what people have dismissed.
struct JobCriteria {
    let plan: MonitorPlan
    /// No run of a monitor's schedule is expected before it.
    let since: Timestamp
    let now: Timestamp
    let book: MonitorBook

    /// What covers the problem that rests on this run. The newest dismissal counts.
    func dismissal(
        _ problem: ScriptProblem, script: UInt64, host: UInt64, run: Sequence
    ) -> (scope: DismissalScope, time: Timestamp)? {
        guard !book.dismissals.isEmpty else { return nil }
        func time(_ mark: UInt64, _ problem: ScriptProblem) -> Timestamp? {
            book.dismissal(of: mark, problem).flatMap {
                $0.covers(run: run, now: now) ? $0.dismissedAt : nil
            }
        }
        if let retired = time(Dismissal.retirementMark(of: host), .overdue) {
            return (.retirement, retired)
        }
        let wide: Timestamp? = time(script, problem)
        if let own = time(host, problem), own >= wide ?? .absent { return (.host, own) }
        return wide.map { (.script, $0) }
    }

    func dismissal(
        _ problem: ScriptProblem, _ run: TrackedRun
    ) -> (scope: DismissalScope, time: Timestamp)? {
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
