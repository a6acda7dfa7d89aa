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

/// The scripts of one monitor.
struct MonitorState: Sendable {
    /// Bytes of a job beside its runs.
    private static let jobBytes: Int = 1_024

    let id: UInt64
    let plan: MonitorPlan
    var watch: WatchTimes
    private var backdatedAt: Timestamp = .absent
    /// The first event that it has not had.
    var next: Sequence
    var quietThrough: Timestamp = .absent
    /// `JobMoment.firstLookThrough`.
    var firstLookThrough: Timestamp = .absent
    /// Whether a revision may have given a run other names, so that its former job has it too.
    var hasRenamedRun: Bool = false
    /// Whether a job was judged since the book last had its `coverage`.
    var hasNewCoverage: Bool = false
    /// If there is one with the mark 0, it is the first, and has all runs.
    private var scripts: [MonitoredScript] = []
    /// Indexes into `scripts`, keyed by the marks of scripts and of their hosts.
    private var offsets: [UInt64: Int] = [:]
    /// Open incidents and watches whose jobs have no runs any more.
    private var orphans: [IncidentKey] = []
    /// No job wakes earlier.
    private(set) var wakeAt: Timestamp = .absent

    init(id: UInt64, _ plan: MonitorPlan, changedAt: Timestamp, next: Sequence) {
        self.id = id
        self.plan = plan
        watch = WatchTimes(
            monitor: id, createdAt: changedAt, changedAt: changedAt, scheduledAt: changedAt)
        self.next = next
        let isWhole: Bool = plan.rule.grouping == .whole
        // Runs of a stated schedule are expected even if there never was one.
        guard isWhole || plan.statedSchedule != nil else { return }
        let runs = JobRuns(
            keepsHistory: isWhole && plan.keepsHistory, failures: Int(plan.rule.failures))
        scripts = [MonitoredScript(ScriptJobs(mark: 0, zone: nil, runs: runs, isStandIn: !isWhole))]
        offsets[0] = 0
    }

    var heldBytes: Int {
        scripts.reduce(0) { $1.script.jobs.reduce($0) { $0 + Self.jobBytes + $1.runs.heldBytes } }
    }

    /// The start of its newest run, if it states a schedule.
    var lastScheduledStart: Timestamp? {
        plan.statedSchedule == nil ? nil : scripts[0].script.jobs[0].runs.newest?.start
    }

    /// The runs without a stop, each with its `subject(of:)`.
    var openRuns: [(id: UInt64, subject: UInt64)] {
        scripts.map(\.script).filter { !$0.isStandIn }.flatMap { script in
            script.hosts.flatMap { script.jobs[$0].runs.open.map { ($0.id, subject(of: $0)) } }
        }
    }

    /// The key of the job that a run belongs to.
    func subject(of run: TrackedRun) -> UInt64 { plan.rule.grouping == .whole ? 0 : run.host }

    /// The scripts that get the runs of a host. The first is their own, and is made if it is new.
    private mutating func offsets(script: UInt64, host: UInt64, zone: () -> ZoneRules?) -> [Int] {
        guard plan.rule.grouping != .whole else { return [0] }
        let offset: Int = offsets[script] ?? scripts.count
        if offset == scripts.count {
            let runs = JobRuns(keepsHistory: plan.keepsHistory, failures: Int(plan.rule.failures))
            scripts.append(MonitoredScript(ScriptJobs(mark: script, zone: zone(), runs: runs)))
            (offsets[script], wakeAt) = (offset, .absent)
        }
        offsets[host] = offset
        return plan.statedSchedule == nil ? [offset] : [offset, 0]
    }

    // MARK: Loading

    /// Adds the runs of a script that its query may select. Returns its work.
    mutating func load(
        _ history: ScriptHistory, of loaded: LoadedRuns, _ environment: MonitorEnvironment
    ) -> Int {
        let selected = history.hosts.filter { plan.mayAccept(history.key, host: $0.hostName) }
        guard !selected.isEmpty else { return history.hosts.count }
        let script: UInt64 = history.key.mark()
        let hosts = selected.map { (mark: history.key.mark(host: $0.hostName), runs: $0.runs) }
        let machines: [UInt64] = selected.map { TrackedRun.id(of: $0.hostName.span) }
        let name = TrackedRun.id(of: history.key.scriptName.span)
        let promisesEnd = EndingWriter.hasWritten(history.key)
        var found: [Int] = []
        for host in hosts {
            found = offsets(script: script, host: host.mark) {
                environment.zone(ofApplication: history.key.application)
            }
        }
        var work: Int = history.hosts.count
        for offset in found {
            scripts[offset].load(hosts) { host, run in
                let open: LoadedRuns.OpenRun? = loaded.openRuns[run.sequence]
                return TrackedRun(
                    counted: run, id: open?.id ?? 0, script: script, host: hosts[host].mark,
                    machine: machines[host], name: name,
                    recordedAt: open?.recordedAt ?? loaded.backdated[run.sequence] ?? run.startedAt,
                    nextDue: loaded.dueTimes[run.sequence] ?? selected[host].nextDue(of: run),
                    suppressedAt: loaded.suppressed[run.sequence],
                    reportedAt: loaded.reported[run.sequence],
                    promisesEnd: promisesEnd || loaded.promisingEnds.contains(run.sequence),
                    mayBeRetried: selected[host].mayBeRetried(run, of: history.key),
                    overlap: loaded.overlaps[run.sequence])
            }
            let merged: Int = scripts[offset].script.jobs[0].runs.history?.count ?? 0
            work += hosts.reduce(0) { $0 + 256 + ($1.runs.count + merged) / 4 }
        }
        return work
    }

    /// Takes over its open incidents, and the watches of the state that it replaces.
    mutating func adopt(_ incidents: [(IncidentKey, IncidentCause)], replacing old: MonitorState?) {
        for (key, cause) in incidents {
            guard let offset = offsets[key.subject] else {
                orphans.append(key)
                continue
            }
            scripts[offset].adopt(key, cause)
        }
        for mark in old?.scripts.flatMap(\.expectedMarks) ?? [] {
            if let offset = offsets[mark], scripts[offset].inheritWatch(of: mark) { continue }
            let key = IncidentKey(monitor: id, problem: .overdue, subject: mark)
            // Under a stated schedule the monitor itself waits for a run once no script is left.
            let isStillWatched: Bool = plan.statedSchedule != nil && scripts.count == 1
            if !isStillWatched, !orphans.contains(key) { orphans.append(key) }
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
        if run.isBackdated, time.logged > quietThrough { backdatedAt = time.now }
        let moment: JobMoment? = time.logged > quietThrough ? moment(time, book) : nil
        if let moment { closeOrphans(moment, &journal) }
        var work: Int = selected.isFirstRevision ? 0 : lookForFormerJob(of: run, own: found[0])
        for offset in found {
            work += scripts[offset].apply(
                run, isFirstRevision: selected.isFirstRevision, moment, &journal)
            wakeAt = min(wakeAt, scripts[offset].wakeAt)
        }
        hasNewCoverage = true
        return work
    }

    /// Sets `hasRenamedRun` if the run is new to its own job, and another has it. Returns its work.
    private mutating func lookForFormerJob(of run: TrackedRun, own: Int) -> Int {
        let place: Int? = scripts[own].script.place(ofHost: run.host)
        guard place.flatMap({ scripts[own].script.jobs[$0].runs.earlierRevision(of: run) }) == nil
        else { return 0 }
        for offset in scripts.indices where !scripts[offset].script.isStandIn {
            let script: ScriptJobs = scripts[offset].script
            if script.hosts.contains(where: {
                (offset != own || $0 != place) && script.jobs[$0].runs.mayHaveRevision(of: run)
            }) {
                hasRenamedRun = true
            }
        }
        return offsets.count / 8
    }

    /// A further revision has taken an open run out of the job.
    mutating func drop(
        _ run: TrackedRun, from subject: UInt64, _ time: EvaluationTime, _ book: MonitorBook,
        _ journal: inout IncidentJournal
    ) {
        guard let offset = offsets[subject] else { return }
        let moment: JobMoment? = time.logged > quietThrough ? moment(time, book) : nil
        scripts[offset].drop(run, host: subject, moment, &journal)
        wakeAt = min(wakeAt, scripts[offset].wakeAt)
    }

    // MARK: The clock

    /// Judges the scripts from `start` on that are due, or all of them. Returns where to continue when
    /// `work` is used up, and nil at the end.
    mutating func judge(
        from start: Int, all: Bool, _ time: EvaluationTime, _ book: MonitorBook,
        _ journal: inout IncidentJournal, work: inout Int
    ) -> Int? {
        if start == 0 {
            guard all || wakeAt <= time.now else { return nil }
            wakeAt = .never
        }
        let moment: JobMoment = moment(time, book)
        closeOrphans(moment, &journal)
        hasNewCoverage = true
        for offset in start..<scripts.count {
            guard work > 0 || offset == start else { return offset }
            let isFinished: Bool = scripts[offset].judge(all: all, moment, &journal, work: &work)
            work -= 1
            wakeAt = min(wakeAt, scripts[offset].wakeAt)
            guard isFinished else { return offset }
        }
        return nil
    }

    private mutating func closeOrphans(_ moment: JobMoment, _ journal: inout IncidentJournal) {
        for key in orphans {
            guard let incident = journal[key] else {
                journal.endWatch(key, run: nil, moment.time)
                continue
            }
            // Its job's first run may have come while the others were being loaded again.
            if let offset = offsets[key.subject] {
                scripts[offset].adopt(key, incident.cause)
                continue
            }
            let isOfOldRule: Bool = incident.isOlder(than: watch.changedAt)
            journal.close(key, isOfOldRule ? .monitorChanged : .withdrawn, of: nil, moment.time)
        }
        if !orphans.isEmpty { orphans = [] }
    }

    /// The monitor's coverage as of the last evaluation of its jobs.
    func coverage(_ time: EvaluationTime, _ book: MonitorBook) -> MonitorCoverage {
        var coverage = MonitorCoverage()
        let endOfOutage: Timestamp = moment(time, book).endOfOutage
        for script in scripts where !script.script.isStandIn || scripts.count == 1 {
            script.add(to: &coverage, now: time.now, endOfOutage: endOfOutage)
        }
        if plan.rule.schedule == .none { (coverage.scheduled, coverage.unscheduled) = (0, 0) }
        return coverage
    }

    private func moment(_ time: EvaluationTime, _ book: MonitorBook) -> JobMoment {
        JobMoment(
            monitor: id,
            criteria: JobCriteria(plan: plan, watch: watch, now: time.now, book: book),
            firstLookThrough: firstLookThrough, time: time, backdatedAt: backdatedAt)
    }
}
