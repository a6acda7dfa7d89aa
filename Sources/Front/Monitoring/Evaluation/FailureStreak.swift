import Ledger
import PeerWire
import Records

/// Failed runs that no success has followed, and what they mean for one incident.
struct FailureStreak {
    let runs: [TrackedRun]
    /// Failures in a row, with those of other hosts that share the incident.
    let count: Int

    /// Opens the incident if there are enough.
    func report(
        _ key: IncidentKey, usual: JobRuns, _ moment: JobMoment, _ journal: inout IncidentJournal
    ) {
        guard count >= Int(moment.plan.rule.failures),
            runs.contains(where: { moment.isNews(failure: $0) })
        else { return }
        var cause = IncidentCause(run: runs.first?.sequence)
        cause.count = UInt32(clamping: count)
        cause.usualMicroseconds = usual.usualMicroseconds()
        journal.open(key, cause, moment.time)
    }

    /// Closes the incident if it is over. `isSettled`: this gateway has judged it before.
    func review(
        _ key: IncidentKey, after run: TrackedRun?, isSettled: Bool, _ moment: JobMoment,
        _ journal: inout IncidentJournal
    ) {
        guard let incident = journal[key] else { return }
        let isOfOldRule: Bool = !isSettled && incident.isOlder(than: moment.changedAt)
        if runs.isEmpty, let run, !run.counted.isFailed {
            journal.close(key, .recovered, run: run.sequence, moment.time)
        } else if runs.isEmpty || isOfOldRule && count < Int(moment.plan.rule.failures) {
            journal.close(key, isOfOldRule ? .monitorChanged : .withdrawn, moment.time)
        } else if runs.allSatisfy({ moment.isDismissed(.failing, $0) }) {
            journal.close(key, .dismissed, moment.time)
        }
    }
}
