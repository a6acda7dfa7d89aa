import Ledger
import PeerWire
import Records

// Invariants:
// - an incident has the mark of the host on which its run failed, so it outlasts a change of that host's schedule
// - another host's success ends an incident only when it arrives, never when a history is loaded

/// The failures of a script whose monitor has a schedule. A host with a schedule is judged on its own.
/// The others share one incident, which a success on any host ends.
struct HostFailures: Sendable {
    /// The offset of the script's job among the monitor's.
    private let script: Int
    /// The same for the hosts that had failures or an incident when it was last judged, or runs since.
    private var hosts: [Int] = []
    /// False until it is first judged.
    private(set) var isSettled: Bool = false

    init(script: Int) { self.script = script }

    /// The host's runs have changed.
    mutating func add(host: Int) {
        let index = hosts.firstIndex(whereRising: { $0 >= host })
        if index == hosts.count || hosts[index] != host { hosts.insert(host, at: index) }
    }

    func wakeAt(among jobs: [MonitoredJob]) -> Timestamp {
        hosts.reduce(Timestamp(microseconds: .max)) { min($0, jobs[$1].wakeAt) }
    }

    /// `run`: the revision that the jobs have just had. Returns its work.
    mutating func judge(
        _ jobs: inout [MonitoredJob], _ moment: JobMoment, after run: TrackedRun?,
        _ journal: inout IncidentJournal
    ) -> Int {
        var work: Int = 8 * hosts.count
        let failing: [Int] = hosts.filter {
            !jobs[$0].runs.failures.isEmpty || journal[jobs[$0].key(.failing, moment)] != nil
        }
        hosts = failing
        for host in failing { work += jobs[host].refreshBaseline(moment, journal) }
        let pooled: Set<UInt64> = Set(
            failing.filter { !jobs[$0].hasSchedule(moment.plan) }.map { jobs[$0].subject })
        let pool: [TrackedRun] = jobs[script].runs.failures.filter { pooled.contains($0.host) }
        var isPoolReported: Bool = false
        for host in failing {
            let isPooled: Bool = pooled.contains(jobs[host].subject)
            let key: IncidentKey = jobs[host].key(.failing, moment)
            var own: [TrackedRun] = jobs[host].runs.failures
            if isPooled, pool.isEmpty, run?.counted.hasSucceeded == true { own = [] }
            let streak = FailureStreak(
                runs: own, count: max(own.count, isPooled ? pool.count : 0))
            if journal[key] != nil {
                streak.review(key, after: run, isSettled: isSettled, moment, &journal)
                if isPooled, journal[key] != nil { isPoolReported = true }
            } else if !isPooled {
                streak.report(key, usual: jobs[script].runs, moment, &journal)
            }
        }
        if !isPoolReported, let host = pool.first(where: { moment.isNews(failure: $0) })?.host {
            FailureStreak(runs: pool.filter { $0.host == host }, count: pool.count).report(
                IncidentKey(monitor: moment.monitor, problem: .failing, subject: host),
                usual: jobs[script].runs, moment, &journal)
        }
        isSettled = true
        return work
    }
}
