import Ledger
import PeerWire
import Records

// Invariants:
// - judging twice at one moment changes nothing the second time
// - an incident belongs to the job of its host, and follows that host into and out of the shared job. Its
//   subject only keeps it apart from others
// - an incident ends as recovered only by a good run of its job, and only if the job has no other
// - a watch that ends by itself causes one message

/// The jobs of one script, with what a monitor remembers about them.
struct MonitoredScript: Sendable {
    private struct OpenIncident: Sendable {
        let key: IncidentKey
        /// The mark of its host; nil if it is about the script as a whole.
        let host: UInt64?
    }

    private struct Memory: Sendable {
        var incidents: [OpenIncident] = []
        /// When the clock alone may change something.
        var wakeAt: Timestamp = .absent
        /// When the run that started last was recorded.
        var advancedAt: Timestamp = .absent
        /// When its next problem begins that has no incident yet.
        var troubledAt: Timestamp = .never
        /// Whether its runs have been expected by more than a guess.
        var wasExpected: Bool = false
    }

    private(set) var script: ScriptJobs
    /// One for each job.
    private var memories: [Memory] = [Memory()]
    /// False until it is first judged. Incidents that it closes then are not ended by a run.
    private var isSettled: Bool = false
    /// Where a round that has run out of work continues.
    private var nextPlace: Int = 1
    /// No job wakes earlier.
    private(set) var wakeAt: Timestamp = .absent

    init(_ script: ScriptJobs) { self.script = script }

    // MARK: Loading

    mutating func load(
        _ hosts: [(mark: UInt64, runs: [CountedRun])], describe: (Int, CountedRun) -> TrackedRun
    ) {
        script.load(hosts, describe: describe)
        memories = script.jobs.map { _ in Memory() }
    }

    /// Takes over an open incident. Release 0.3.0 gave some of a host's the script's mark.
    mutating func adopt(_ key: IncidentKey, _ cause: IncidentCause) {
        var host: UInt64? = key.subject
        if key.subject == script.mark {
            let runs: JobRuns = script.jobs[0].runs
            let isOfRun: Bool = key.problem != .overdue && cause.recentMicroseconds == 0
            let run: TrackedRun? =
                (runs.open + runs.results).first { $0.sequence == cause.run }
                ?? runs.results.last(where: \.counted.isFailed)
            host = isOfRun ? run?.host : nil
        }
        memories[host.flatMap(script.place) ?? 0].incidents.append(
            OpenIncident(key: key, host: host))
    }

    /// The marks of the jobs whose watch must not end in silence.
    var expectedMarks: [UInt64] {
        zip(script.jobs, memories).filter(\.1.wasExpected).map(\.0.mark)
    }

    /// Notes that the job was expected before its runs were loaded again. False if it has none left.
    mutating func inheritWatch(of mark: UInt64) -> Bool {
        guard let place = mark == script.mark ? 0 : script.place(ofHost: mark) else { return false }
        memories[place].wasExpected = true
        return true
    }

    // MARK: Following

    /// Judges the time before the revision, applies it, and judges its effect. Without a `moment` it is
    /// only stored. Returns its work.
    mutating func apply(
        _ run: TrackedRun, isFirstRevision: Bool, _ moment: JobMoment?,
        _ journal: inout IncidentJournal
    ) -> Int {
        var work: Int = .max
        if let moment, wakeAt <= moment.now { _ = judge(all: false, moment, &journal, work: &work) }
        let hadOneHost: Bool = !script.hasSeveralHosts
        let place: Int = script.add(host: run.host)
        if hadOneHost, script.hasSeveralHosts {
            memories = [Memory(advancedAt: memories[0].advancedAt), memories[0]]
            // The only host had a stated schedule whether it kept it or not.
            if moment?.plan.statedSchedule != nil { memories[1].wasExpected = false }
        }
        if place == memories.count { memories.append(Memory()) }
        // Without a record of this wait, a successor would find the problem when it reads this event.
        if let moment, moment.now < moment.endOfOutage,
            min(memories[place].troubledAt, memories[0].troubledAt) <= moment.now
        {
            journal.noteProgress(of: moment.monitor, checked: moment.time.logged)
        }
        for changed in [0, place]
        where run.start > script.jobs[changed].runs.newest?.start ?? .absent {
            memories[changed].advancedAt = run.recordedAt
        }
        let earlier: TrackedRun? = script.store(run, at: place, isFirstRevision: isFirstRevision)
        guard let moment else {
            (memories[0].wakeAt, memories[place].wakeAt, wakeAt) = (.absent, .absent, .absent)
            return 16
        }
        if hadOneHost, place > 0 { work -= judge(1, after: nil, moment, &journal) }
        work -= judgeWithWhole(
            place, after: RunChange(run: run, earlier: earlier), moment, &journal)
        return .max - work
    }

    /// A further revision has taken an open run out of the job of this host.
    mutating func drop(
        _ run: TrackedRun, host: UInt64, _ moment: JobMoment?, _ journal: inout IncidentJournal
    ) {
        guard let place = script.place(ofHost: host) else { return }
        var work: Int = .max
        if let moment { _ = judge(all: false, moment, &journal, work: &work) }
        script.drop(id: run.id, at: place)
        guard let moment else { return }
        let change: RunChange? = run.isOpen ? nil : RunChange(run: run, earlier: run)
        _ = judgeWithWhole(place, after: change, moment, &journal)
    }

    // MARK: Judging

    /// Judges the jobs that are due, or all. False if `work` ran out; then the next call continues.
    mutating func judge(
        all: Bool, _ moment: JobMoment, _ journal: inout IncidentJournal, work: inout Int
    ) -> Bool {
        guard all || wakeAt <= moment.now else { return true }
        for place in nextPlace..<memories.count where all || memories[place].wakeAt <= moment.now {
            work -= judge(place, after: nil, moment, &journal)
            nextPlace = place + 1
            if work <= 0 { return false }
        }
        work -= judge(0, after: nil, moment, &journal) + memories.count / 16
        (isSettled, nextPlace) = (true, 1)
        wakeAt = memories.reduce(.never) { min($0, $1.wakeAt) }
        return true
    }

    private mutating func judgeWithWhole(
        _ place: Int, after change: RunChange?, _ moment: JobMoment,
        _ journal: inout IncidentJournal
    ) -> Int {
        (place > 0 ? judge(place, after: change, moment, &journal) : 0)
            + judge(0, after: change, moment, &journal)
    }

    /// Opens and closes the incidents of one job. Returns its work.
    private mutating func judge(
        _ place: Int, after change: RunChange?, _ moment: JobMoment,
        _ journal: inout IncidentJournal
    ) -> Int {
        var memory: Memory = memories[place]
        // Only a fresh pattern can tell whether a run resumes the schedule.
        let needsFreshBaseline: Bool =
            memory.wakeAt <= moment.now && moment.time.isRecent
            || script.jobs[place].baseline.schedule?.abandonedAfter != nil
            || memory.incidents.contains { $0.key.problem == .overdue }
        let work: Int = script.update(
            place, needsFreshBaseline: needsFreshBaseline, moment.criteria)
        if place > 0 { moveIncidents(of: place, moment.plan) }
        memory = memories[place]
        let rules = IncidentRules(
            job: script.state(of: place, moment.criteria),
            trend: script.jobs[place].baseline.trend?.cause,
            change: change, moment: moment, isSettled: isSettled)
        let wasHung: Bool = memory.incidents.contains { $0.key.problem == .hung }
        var ended: [(incident: OpenIncident, verdict: IncidentRules.Verdict)] = []
        memory.incidents.removeAll { (incident: OpenIncident) -> Bool in
            guard let entry = journal[incident.key] else { return true }
            let verdict = rules.review(incident.key.problem, entry)
            if case .stays = verdict { return false }
            ended.append((incident, verdict))
            return true
        }
        let openings = openings(of: place, rules, wasHung: wasHung, &memory)
        if !ended.isEmpty {
            let hasTrend: Bool = place > 0 && journal[moment.key(.slower, script.mark)] != nil
            let isWell: Bool = memory.incidents.isEmpty && openings.isEmpty && !hasTrend
            for (incident, verdict) in ended {
                close(incident, verdict, isWell: isWell, rules, &journal)
            }
        }
        for opening in openings { open(opening, rules, &memory, &journal) }
        let hasSaidWithdrawn: Bool =
            change == nil && ended.contains { $0.0.key.problem == .overdue }
        if hasLostWatch(place, moment.plan, &memory), !hasSaidWithdrawn {
            let subject: UInt64 = script.jobs[place].mark
            journal.endWatch(moment.key(.overdue, subject), run: rules.job.runs.newest, moment.time)
        }
        noteOrigins(rules, &memory, &journal)
        if !memory.incidents.isEmpty {
            memory.wakeAt = min(
                memory.wakeAt,
                rules.steadyAt ?? moment.now.advanced(byMicroseconds: MonitorPeriod.hour))
        }
        memories[place] = memory
        wakeAt = min(wakeAt, memory.wakeAt)
        return work + rules.job.runs.open.count
    }

    private func noteOrigins(
        _ rules: IncidentRules, _ memory: inout Memory, _ journal: inout IncidentJournal
    ) {
        for key in memory.incidents.map(\.key) {
            guard let cause = journal[key]?.cause else { continue }
            journal.note(rules.origins(of: key.problem, cause), of: key)
            // A further run that hangs may take the incident out of a quiet time.
            for open in rules.job.open
            where key.problem == .hung && open.deadline > rules.moment.now {
                memory.wakeAt = min(memory.wakeAt, open.deadline)
            }
        }
    }

    /// Exchanges incidents with the shared job if the host has gained or lost its expectation.
    private mutating func moveIncidents(of place: Int, _ plan: MonitorPlan) {
        guard !memories[0].incidents.isEmpty || !memories[place].incidents.isEmpty else { return }
        let job: Job = script.jobs[place]
        func isOfHost(_ incident: OpenIncident) -> Bool {
            incident.host == job.mark
                && (job.hasExpectation
                    || plan.rule.grouping == .host && incident.key.problem != .overdue)
        }
        let all: [OpenIncident] = memories[0].incidents + memories[place].incidents
        memories[place].incidents = all.filter(isOfHost)
        memories[0].incidents = all.filter { !isOfHost($0) }
    }

    /// The incidents to open now. Notes when to look again.
    private func openings(
        of place: Int, _ rules: IncidentRules, wasHung: Bool, _ memory: inout Memory
    ) -> [IncidentRules.Opening] {
        let (mark, moment): (UInt64, JobMoment) = (script.jobs[place].mark, rules.moment)
        let host: UInt64? = mark == script.mark ? nil : mark
        // A job whose latest runs are not learned from yet may have gained a schedule.
        memory.wakeAt =
            script.jobs[place].baseline.changeCount > 0 && moment.plan.keepsHistory
                && !script.isStandIn
            ? script.jobs[place].baseline.expiresAt : .never
        if let deadline = rules.job.expected?.missed?.deadline, deadline > moment.now {
            memory.wakeAt = min(memory.wakeAt, deadline)
        }
        if case .replaced(let until) = script.jobs[place].standing {
            memory.wakeAt = min(memory.wakeAt, until)
        }
        memory.troubledAt = .never
        var due: [IncidentRules.Opening] = []
        for case let opening? in [
            rules.failing, rules.overdue(advancedAt: memory.advancedAt, host: host), rules.hung,
            rules.slower(wasHung: wasHung),
        ] where !memory.incidents.contains(where: { $0.key.problem == opening.problem }) {
            if opening.opensAt == .absent || opening.opensAt <= moment.now && moment.time.isRecent {
                due.append(opening)
            } else {
                memory.wakeAt = min(memory.wakeAt, opening.opensAt)
                memory.troubledAt = min(memory.troubledAt, opening.beginsAt)
            }
        }
        return due
    }

    private func open(
        _ opening: IncidentRules.Opening, _ rules: IncidentRules, _ memory: inout Memory,
        _ journal: inout IncidentJournal
    ) {
        let (moment, runs): (JobMoment, JobRuns) = (rules.moment, rules.job.runs)
        let key = moment.key(opening.problem, script.mark == 0 ? 0 : opening.host ?? script.mark)
        var cause: IncidentCause = opening.cause
        if cause.usualMicroseconds == 0 {
            cause.usualMicroseconds = runs.usualMicroseconds(
                without: opening.problem == .slower ? cause.run : nil)
        }
        guard journal[key] == nil else { return }
        journal.open(
            key, cause, of: runs.newest, origins: rules.origins(of: key.problem, cause), moment.time
        )
        if journal[key] != nil {
            memory.incidents.append(OpenIncident(key: key, host: opening.host))
        }
    }

    private func close(
        _ incident: OpenIncident, _ verdict: IncidentRules.Verdict, isWell: Bool,
        _ rules: IncidentRules, _ journal: inout IncidentJournal
    ) {
        let (key, time): (IncidentKey, EvaluationTime) = (incident.key, rules.moment.time)
        let newest: TrackedRun? = rules.job.runs.newest
        guard case .over(let run) = verdict else {
            return journal.close(key, .dismissed, of: newest, time)
        }
        guard let run else {
            let isOfOldRule: Bool = journal[key].map(rules.isOfOldRule) ?? false
            return journal.close(key, isOfOldRule ? .monitorChanged : .withdrawn, of: newest, time)
        }
        let isOwn: Bool = incident.host == nil || rules.job.owns(run.host)
        let hasRecovered: Bool = isWell && isOwn && run.counted.hasSucceeded
        journal.close(key, hasRecovered ? .recovered : .withdrawn, run: run.sequence, of: run, time)
    }

    /// True once if the job's runs are no longer expected, although nobody has retired it and no other job
    /// has taken its place.
    private func hasLostWatch(_ place: Int, _ plan: MonitorPlan, _ memory: inout Memory) -> Bool {
        guard plan.rule.schedule != .none else { return false }
        let wasExpected: Bool = memory.wasExpected
        if let expected = script.jobs[place].expected {
            memory.wasExpected =
                expected.missed.map { wasExpected || $0.schedule.loose?.isGuess != true } ?? false
            return false
        }
        memory.wasExpected = false
        guard wasExpected, script.jobs[place].standing == .pooled else { return false }
        // Under a stated schedule the script as a whole takes over, unless another host keeps it.
        return script.jobs[place].mark == script.mark
            ? plan.statedSchedule == nil && script.isExpectedAsAWhole
            : plan.statedSchedule == nil || script.hasHostOnTime
    }

    // MARK: What it watches

    func add(to coverage: inout MonitorCoverage, now: Timestamp, endOfOutage: Timestamp) {
        let scheduled: Int = script.jobs.count { $0.expected?.missed != nil }
        coverage.scheduled += UInt32(clamping: scheduled)
        if !script.isStandIn, script.jobs.allSatisfy({ $0.expected == nil }) {
            coverage.unscheduled += 1
        }
        if now < endOfOutage, memories.contains(where: { $0.troubledAt < endOfOutage }) {
            coverage.waitsUntil = endOfOutage
        }
    }
}

extension Timestamp {
    static let never: Timestamp = .init(microseconds: .max)
}
