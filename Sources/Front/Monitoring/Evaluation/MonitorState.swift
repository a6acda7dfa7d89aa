import Ledger
import PeerWire
import Records
import Times

// Invariant: an event that was recorded until `quietThrough` is stored and causes nothing, because it
// is older than the rule or its transitions have been made.

/// A revision of a run that a monitor selects.
struct SelectedRun {
    let run: TrackedRun
    let isFirstRevision: Bool
    let application: [UInt8]
}

/// The jobs of one monitor.
struct MonitorState: Sendable {
    /// Bytes of a job beside its runs.
    private static let jobBytes: Int = 640

    let id: UInt64
    let plan: MonitorPlan
    let changedAt: Timestamp
    /// The first event that it has not had.
    var next: Sequence
    var quietThrough: Timestamp = .absent
    var isNew: Bool = false
    /// Whether a revision may have given a run other names, so that its former job has it too.
    var hasRenamedRun: Bool = false
    private(set) var jobs: [MonitoredJob] = []
    private var offsets: [UInt64: Int] = [:]
    /// By the marks of scripts, if the plan `judgesHostFailures`.
    private var hostFailures: [UInt64: HostFailures] = [:]
    /// No job wakes earlier.
    private(set) var wakeAt: Timestamp = .absent

    init(id: UInt64, _ plan: MonitorPlan, changedAt: Timestamp, next: Sequence) {
        self.id = id
        self.plan = plan
        self.changedAt = changedAt
        self.next = next
        guard plan.hasExplicitSchedule else { return }
        // Runs are expected even if there never was one.
        let isWhole: Bool = plan.rule.grouping == .whole
        _ = offset(of: 0, isWhole ? [.results, .schedule] : [.schedule, .standIn]) { nil }
    }

    var heldBytes: Int { jobs.reduce(0) { $0 + Self.jobBytes + $1.runs.heldBytes } }

    /// The subject of a run's failures and durations.
    func subject(script: UInt64, host: UInt64) -> UInt64 {
        switch plan.rule.grouping {
        case .whole: 0
        case .script: script
        case .host: host
        }
    }

    /// The jobs that a run belongs to. They are made if they are new.
    private mutating func offsets(script: UInt64, host: UInt64, zone: () -> ZoneRules?) -> [Int] {
        let isSplit: Bool = plan.rule.grouping == .script
        let main: UInt64 = subject(script: script, host: host)
        var found: [Int] = [
            offset(of: main, isSplit ? .results : [.results, .schedule], zone: zone)
        ]
        if isSplit, plan.rule.schedule != .none {
            let duties: MonitoredJob.Duties =
                plan.judgesHostFailures ? [.schedule, .host] : .schedule
            found.append(offset(of: host, duties, zone: zone))
            if plan.judgesHostFailures {
                hostFailures[script, default: HostFailures(script: found[0])].add(host: found[1])
            }
        }
        if plan.rule.grouping != .whole, plan.hasExplicitSchedule { found.append(0) }
        return found
    }

    private mutating func offset(
        of subject: UInt64, _ duties: MonitoredJob.Duties, zone: () -> ZoneRules?
    ) -> Int {
        let offset: Int = offsets[subject] ?? jobs.count
        guard offset == jobs.count || jobs[offset].duties.isEmpty else { return offset }
        let job = MonitoredJob(subject: subject, duties: duties, zone: zone(), plan)
        if offset == jobs.count { jobs.append(job) } else { jobs[offset] = job }
        offsets[subject] = offset
        wakeAt = .absent
        return offset
    }

    // MARK: Loading

    /// Adds the runs of a script that its query may select. Returns its work.
    mutating func load(
        _ history: ScriptHistory, of loaded: LoadedRuns, _ environment: MonitorEnvironment
    ) -> Int {
        var work: Int = history.hosts.count
        for host in history.hosts where plan.mayAccept(history.key, host: host.hostName) {
            let runs: [CountedRun] = host.runs
            let script: UInt64 = history.key.mark()
            let mark: UInt64 = history.key.mark(host: host.hostName)
            let found: [Int] = offsets(script: script, host: mark) {
                environment.zone(ofApplication: history.key.application)
            }
            for offset in found {
                jobs[offset].runs.load(runs, host: mark) { run in
                    let open: LoadedRuns.OpenRun? = loaded.openRuns[run.sequence]
                    return TrackedRun(
                        counted: run, id: open?.id ?? 0, script: script, host: mark,
                        recordedAt: open?.recordedAt ?? run.startedAt,
                        nextDue: run == host.runs.last ? host.nextDue : nil,
                        suppressedAt: loaded.suppressed[run.sequence],
                        reportedAt: loaded.reported[run.sequence])
                }
                work +=
                    256 + (runs.count + (jobs[offset].runs.history?.hosts[0]?.count ?? 0)) / 4
            }
        }
        return work
    }

    /// Gives each open incident a job, so that those without runs are closed.
    mutating func adopt(subjects: [UInt64]) {
        for subject in subjects where offsets[subject] == nil {
            _ = offset(of: subject, []) { nil }
        }
    }

    // MARK: Following

    /// Returns its work.
    mutating func apply(
        _ selected: SelectedRun, _ time: EvaluationTime, _ environment: MonitorEnvironment,
        _ book: MonitorBook, _ journal: inout IncidentJournal
    ) -> Int {
        let run: TrackedRun = selected.run
        guard HistoryWindow(now: time.now).plausibleStarts.contains(run.start) else { return 0 }
        let found: [Int] = offsets(script: run.script, host: run.host) {
            environment.zone(ofApplication: selected.application)
        }
        let moment: JobMoment = moment(time, book)
        let isQuiet: Bool = time.logged <= quietThrough
        var work: Int = selected.isFirstRevision ? 0 : lookForFormerJob(of: run, besides: found)
        if !isQuiet, hostFailures[run.script]?.isSettled == false {
            work += judgeHosts(of: run.script, moment, after: nil, &journal)
            hostFailures[run.script]?.add(host: found[1])
        }
        for offset in found {
            if isQuiet {
                jobs[offset].store(run, isFirstRevision: selected.isFirstRevision)
                work += 16
            } else {
                work += jobs[offset].apply(
                    run, isFirstRevision: selected.isFirstRevision, moment, &journal)
                wakeAt = min(wakeAt, jobs[offset].wakeAt)
            }
        }
        return work + (isQuiet ? 0 : judgeHosts(of: run.script, moment, after: run, &journal))
    }

    /// Sets `hasRenamedRun` if the run is new to one of `own`, and another job has it. Returns its work.
    private mutating func lookForFormerJob(of run: TrackedRun, besides own: [Int]) -> Int {
        guard own.contains(where: { jobs[$0].runs.earlierRevision(of: run) == nil }) else {
            return 0
        }
        if jobs.indices.contains(where: {
            !own.contains($0) && jobs[$0].runs.mayHaveRevision(of: run)
        }) {
            hasRenamedRun = true
        }
        return jobs.count / 4
    }

    /// Returns its work.
    private mutating func judgeHosts(
        of script: UInt64, _ moment: JobMoment, after run: TrackedRun?,
        _ journal: inout IncidentJournal
    ) -> Int {
        guard var failures = hostFailures[script] else { return 0 }
        let work: Int = failures.judge(&jobs, moment, after: run, &journal)
        hostFailures[script] = failures
        wakeAt = min(wakeAt, failures.wakeAt(among: jobs))
        return work
    }

    /// A further revision has taken an open run out of the job.
    mutating func drop(
        _ run: TrackedRun, from subject: UInt64, _ time: EvaluationTime, _ book: MonitorBook,
        _ journal: inout IncidentJournal
    ) {
        guard let offset = offsets[subject] else { return }
        guard time.logged > quietThrough else { return jobs[offset].drop(id: run.id) }
        let moment: JobMoment = moment(time, book)
        _ = jobs[offset].judge(moment, &journal)
        jobs[offset].drop(id: run.id)
        _ = jobs[offset].judge(moment, after: run.isOpen ? nil : run, &journal)
        wakeAt = min(wakeAt, jobs[offset].wakeAt)
    }

    // MARK: The clock

    /// Judges the jobs from `start` on that are due, or all of them. Returns where to continue when
    /// `work` is used up, and nil at the end.
    mutating func judge(
        from start: Int, all: Bool, _ time: EvaluationTime, _ book: MonitorBook,
        _ journal: inout IncidentJournal, work: inout Int
    ) -> Int? {
        if start == 0 {
            guard all || wakeAt <= time.now else { return nil }
            wakeAt = Timestamp(microseconds: .max)
        }
        let moment: JobMoment = moment(time, book)
        for offset in start..<jobs.count {
            guard work > 0 || offset == start else { return offset }
            if all || jobs[offset].wakeAt <= time.now {
                work -= jobs[offset].judge(moment, &journal)
                work -= judgeHosts(of: jobs[offset].subject, moment, after: nil, &journal)
            }
            work -= 1
            wakeAt = min(wakeAt, jobs[offset].wakeAt)
        }
        return nil
    }

    private func moment(_ time: EvaluationTime, _ book: MonitorBook) -> JobMoment {
        JobMoment(
            monitor: id, plan: plan, changedAt: changedAt, isNew: isNew, time: time, book: book)
    }
}
