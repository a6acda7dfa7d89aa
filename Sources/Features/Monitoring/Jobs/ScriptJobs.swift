import PeerWire
import Records
import Times

// Invariants:
// - a host with an expectation is a job of its own, and nothing about another host changes its state,
//   unless it has replaced one host and been replaced by the next
// - a monitor of each host expects its stated schedule of every host, also of a replaced one
// - the other hosts form one job, whose problems a run on any host can end
// - the script as a whole is expected to run only while no host is

/// The runs of a script on one host, or on all its hosts.
struct Job: Sendable {
    enum Standing: Equatable, Sendable {
        /// It has no expectation of its own.
        case pooled
        /// It has come and gone, as containers do.
        case replaced(until: Timestamp)
        case onTime
        /// It is overdue or retired.
        case stopped
    }

    /// That of its host; 0 for a monitor's only job. The job of all hosts has the script's.
    var mark: UInt64
    var runs: JobRuns
    var baseline: JobBaseline = .init()
    var expected: ExpectedRuns?
    var standing: Standing = .pooled
    var firstStart: Timestamp?
    /// When a stopped host fell silent. A later run on another host shows that the script goes on.
    var stoppedAt: Timestamp = .absent

    var hasExpectation: Bool { standing == .onTime || standing == .stopped }
}

/// The jobs of one script. With one host that is a single job. With more, the first job has the runs of
/// all of them, and one for each host follows.
///
/// After a change of a host's runs `update` its job, and then the first.
struct ScriptJobs: Sendable {
    /// A run counts if it starts so long after now at most, because hosts' clocks differ a little.
    static let clockSkew: Int = 60 * MonitorPeriod.second

    let mark: UInt64
    /// nil if this machine does not know it. Then no schedule is learned.
    private let zone: ZoneRules?
    private let patternless: PatternlessRuns?
    /// It has all runs of a monitor, and is expected to run only while none of their scripts is.
    let isStandIn: Bool
    private(set) var jobs: [Job]
    private var places: [UInt64: Int] = [:]
    private var turnover: HostTurnover = .init()
    private var onTimeCount: Int = 0
    /// The latest `stoppedAt` of any host.
    private var stoppedAt: Timestamp = .absent
    /// Whether the first job's baseline was learned with a schedule of the script as a whole.
    private var hasLearnedWhole: Bool = false
    private var runCount: Int = 0

    init(
        mark: UInt64, zone: ZoneRules?, runs: JobRuns, isStandIn: Bool = false,
        patternless: PatternlessRuns? = nil
    ) {
        self.mark = mark
        self.zone = zone
        self.patternless = patternless
        self.isStandIn = isStandIn
        jobs = [Job(mark: 0, runs: runs)]
    }

    var hasSeveralHosts: Bool { jobs.count > 1 }
    /// The places of the hosts' jobs.
    var hosts: Range<Int> { (hasSeveralHosts ? 1 : 0)..<jobs.count }

    /// nil for an unknown host.
    func place(ofHost host: UInt64) -> Int? { mark == 0 ? 0 : places[host] }

    /// The place of the job whose problem it is if this host's runs have one.
    func owner(ofHost host: UInt64, _ plan: MonitorPlan) -> Int {
        guard hasSeveralHosts, let place = places[host] else { return 0 }
        return jobs[place].hasExpectation || plan.rule.grouping == .host ? place : 0
    }

    // MARK: Runs

    /// The place of a host's job, which is made if it is new.
    mutating func add(host: UInt64) -> Int {
        if let place = place(ofHost: host) { return place }
        if places.isEmpty {
            (jobs[0].mark, places[host]) = (host, 0)
            return 0
        }
        if !hasSeveralHosts {
            places[jobs[0].mark] = 1
            jobs.append(jobs[0])
            jobs[1].baseline.expire()
            jobs[0] = Job(mark: mark, runs: jobs[0].runs.withoutHistory)
        }
        places[host] = jobs.count
        jobs.append(Job(mark: host, runs: jobs[1].runs.emptied))
        return jobs.count - 1
    }

    /// Adds the runs of hosts, each in ascending order. `describe` completes a run of the host at an offset.
    mutating func load(
        _ hosts: [(mark: UInt64, runs: [CountedRun])], describe: (Int, CountedRun) -> TrackedRun
    ) {
        for host in hosts { _ = add(host: host.mark) }
        // The first host has moved when the second came.
        let found: [Int] = hosts.compactMap { place(ofHost: $0.mark) }
        for (offset, host) in hosts.enumerated() {
            jobs[found[offset]].runs.load(host.runs) { describe(offset, $0) }
            jobs[found[offset]].firstStart = host.runs.first?.startedAt
            runCount += host.runs.count
        }
        if hasSeveralHosts { jobs[0].runs.load(from: found.map { jobs[$0].runs }) }
        if mark != 0 { turnover = HostTurnover(self.hosts.compactMap { jobs[$0].life }) }
    }

    /// Applies a revision to the job at `place`, and returns the one that it replaces.
    mutating func store(_ run: TrackedRun, at place: Int, isFirstRevision: Bool) -> TrackedRun? {
        let life: ClosedRange<Timestamp>? = jobs[place].life
        let earlier: TrackedRun? = jobs[place].runs.store(run, isFirstRevision: isFirstRevision)
        jobs[place].firstStart = min(jobs[place].firstStart ?? run.start, run.start)
        jobs[place].baseline.changeCount += 1
        if mark != 0 { turnover.replace(life, by: jobs[place].life) }
        if earlier == nil { runCount += 1 }
        if place > 0 {
            _ = jobs[0].runs.store(run, isFirstRevision: isFirstRevision)
            jobs[0].baseline.changeCount += 1
        }
        return earlier
    }

    /// Forgets an open run whose newest revision belongs elsewhere.
    mutating func drop(id: UInt64, at place: Int) {
        for changed in Set([0, place]) { jobs[changed].runs.drop(id: id) }
    }

    // MARK: Expectations

    /// Brings a job's expectation up to date, and returns the work, in runs that it has read.
    /// `needsFreshBaseline`: even one changed run has to be learned from.
    mutating func update(_ place: Int, needsFreshBaseline: Bool, _ criteria: JobCriteria) -> Int {
        let isWhole: Bool = place == 0 && hasSeveralHosts
        let wantsWhole: Bool = isWhole && isExpectedAsAWhole
        let count: Int = isWhole ? runCount : jobs[place].runs.history?.count ?? 0
        var work: Int = 16
        if criteria.plan.keepsHistory, !isStandIn,
            jobs[place].baseline.isOutdated(runCount: count, now: criteria.now)
                || needsFreshBaseline && jobs[place].baseline.changeCount > 0
                || wantsWhole && !hasLearnedWhole
        {
            if isWhole { learnWhole(criteria) } else { learn(host: place, criteria) }
            work += 256 + 4 * count
        }
        let expected: ExpectedRuns? =
            isWhole && !wantsWhole ? nil : expectedRuns(of: place, criteria)
        jobs[place].expected = expected
        if !isWhole { updateStanding(of: place, criteria) }
        return work
    }

    var hasHostOnTime: Bool { onTimeCount > 0 }

    var isExpectedAsAWhole: Bool {
        !hasHostOnTime && jobs[0].runs.newest.map { $0.start > stoppedAt } ?? false
    }

    private func expectedRuns(of place: Int, _ criteria: JobCriteria) -> ExpectedRuns? {
        let learned: JobSchedule? = jobs[place].baseline.schedule
        guard var stated = criteria.plan.statedSchedule else {
            return ExpectedRuns(jobs[place].runs, learned: learned, criteria)
        }
        let newest: TrackedRun? = criteria.newestRun(of: jobs[place].runs)
        if place > 0, learned == nil, !criteria.plan.expectsEveryHost { return nil }
        if criteria.plan.rule.grouping != .whole {
            // Scripts and hosts that had stopped long before the monitor was made are not expected.
            let isActive =
                newest.map { run in
                    run.start >= criteria.watch.createdAt
                        || !criteria.watch.isHistory(
                            run, brokenAt: stated.due(afterRunAt: run.start) ?? .absent)
                } ?? false
            guard isActive != isStandIn else { return nil }
        }
        stated.learnedGrace = jobs[place].baseline.learnedGrace
        return ExpectedRuns(stated: stated, jobs[place].runs, criteria)
    }

    private mutating func updateStanding(of place: Int, _ criteria: JobCriteria) {
        let (old, now): (Job.Standing, Timestamp) = (jobs[place].standing, criteria.now)
        var (new, stop): (Job.Standing, Timestamp) = (.pooled, .absent)
        if let expected = jobs[place].expected {
            new = expected.missed?.deadline ?? .absent > now ? .onTime : .stopped
            if new == .stopped, let life = jobs[place].life {
                let until: Timestamp? =
                    hasSeveralHosts && !criteria.plan.expectsEveryHost
                    ? turnover.replacedUntil(life, expected.all) : nil
                if let until, now < until {
                    (new, jobs[place].expected) = (.replaced(until: until), nil)
                } else {
                    let missed = expected.missed.map {
                        $0.first.advanced(byMicroseconds: -$0.schedule.grace)
                    }
                    stop = max(missed ?? .absent, life.upperBound)
                }
            }
        }
        let wasLatest: Bool = stop < stoppedAt && jobs[place].stoppedAt == stoppedAt
        jobs[place].stoppedAt = stop
        stoppedAt =
            wasLatest ? jobs.reduce(.absent) { max($0, $1.stoppedAt) } : max(stoppedAt, stop)
        let hadExpectation: Bool = jobs[place].hasExpectation
        jobs[place].standing = new
        onTimeCount += (new == .onTime ? 1 : 0) - (old == .onTime ? 1 : 0)
        if hadExpectation != jobs[place].hasExpectation { hasLearnedWhole = false }
    }

    private func pastRuns(of place: Int, now: Timestamp) -> ArraySlice<CountedRun> {
        (jobs[place].runs.history ?? [])[...].started(
            from: .absent, before: now.advanced(byMicroseconds: Self.clockSkew))
    }

    private mutating func learn(host place: Int, _ criteria: JobCriteria) {
        let plan: MonitorPlan = criteria.plan
        runCount -= jobs[place].runs.trimHistory(now: criteria.now)
        let runs: ArraySlice<CountedRun> = pastRuns(of: place, now: criteria.now)
        let looksForTrend: Bool =
            plan.rule.checks.contains(.slower) && (!hasSeveralHosts || plan.rule.grouping == .host)
        var baseline = JobBaseline([runs], looksForTrend: looksForTrend, now: criteria.now)
        if let stated = plan.statedSchedule {
            if hasSeveralHosts, stated.isKept(by: runs) { baseline.schedule = stated }
            if plan.learnsGrace {
                baseline.learnedGrace = UsualDelay.grace(for: runs, under: stated)
            }
        } else if let zone,
            plan.rule.schedule == .observed || hasSeveralHosts && plan.rule.grouping == .script
                || plan.learnsLimits && baseline.durations?.hungAfter == nil
        {
            baseline.schedule = JobSchedule(learnedFrom: runs, zone: zone, patternless: patternless)
        }
        jobs[place].baseline = baseline
    }

    private mutating func learnWhole(_ criteria: JobCriteria) {
        let plan: MonitorPlan = criteria.plan
        let all: [ArraySlice<CountedRun>] = hosts.map { pastRuns(of: $0, now: criteria.now) }
        let looksForTrend: Bool = plan.rule.checks.contains(.slower) && plan.rule.grouping != .host
        jobs[0].baseline = JobBaseline(all, looksForTrend: looksForTrend, now: criteria.now)
        hasLearnedWhole = isExpectedAsAWhole
        if hasLearnedWhole, plan.learnsGrace, let stated = plan.statedSchedule {
            let runs = all.flatMap { $0.suffix(UsualDelay.runLimit) }.sorted { $0.precedes($1) }
            jobs[0].baseline.learnedGrace = UsualDelay.grace(for: runs[...], under: stated)
        }
        guard hasLearnedWhole, plan.rule.schedule == .observed, let zone else { return }
        let pooled = zip(hosts, all).filter { !jobs[$0.0].hasExpectation }.flatMap(\.1)
        jobs[0].baseline.schedule = JobSchedule(
            learnedFrom: pooled.sorted { $0.precedes($1) }[...], zone: zone,
            patternless: patternless)
    }

    // MARK: States

    func state(of place: Int, _ criteria: JobCriteria) -> JobState {
        let plan: MonitorPlan = criteria.plan
        let isOwner: Bool = !isStandIn && owner(ofHost: jobs[place].mark, plan) == place
        let owns: (UInt64) -> Bool =
            place == 0 && hasSeveralHosts ? { owner(ofHost: $0, plan) == 0 } : { _ in isOwner }
        return JobState(
            jobs[place].runs, expected: jobs[place].expected, owns: owns,
            durations: { usualDurations(of: place, on: $0) }, criteria)
    }

    /// The job's usual durations and the host's own, because a host that shares its job may take longer
    /// than the others, or send no stops.
    private func usualDurations(of place: Int, on host: UInt64) -> [UsualDurations] {
        guard let usual = jobs[place].baseline.durations else { return [] }
        guard hasSeveralHosts, place == 0,
            let own = places[host].flatMap({ jobs[$0].baseline.durations }),
            own.count >= UsualDurations.leastRuns
        else { return [usual] }
        return [usual, own]
    }
}

extension Job {
    /// From its first start to its last.
    fileprivate var life: ClosedRange<Timestamp>? {
        guard let firstStart, let last = runs.newest?.start else { return nil }
        return min(firstStart, last)...last
    }
}
