package import Ledger
import PeerWire
package import Records
package import Times

// Invariants:
// - its findings are the states of the script's jobs, as a monitor of all scripts has them, and the open
//   incidents of all other monitors
// - runs that start after `now` neither cause nor hide a problem

/// The problems of a script at one moment.
package struct ScriptAssessment: Sendable {
    /// When the runs of a job are expected.
    package struct Schedule: Sendable {
        /// The host of the last run.
        package let hostName: [UInt8]
        package let expectation: Expectation
        package let summary: String
        /// Also beside an announced time.
        package let observed: ObservedSchedule?
        package let graceSeconds: Int
        /// It is in the past if the job is overdue.
        package let nextDue: Timestamp
        /// Whether somebody has ended the watch.
        package let isRetired: Bool
    }

    /// In no order. `hung`: one for each open run.
    package private(set) var findings: [Finding] = []
    /// One for each of the history's hosts.
    package private(set) var schedules: [Schedule?] = []
    /// Set if a schedule shows only across the hosts.
    package private(set) var sharedSchedule: Schedule?
    /// The median duration of the finished runs of the last 35 days, or of the last 40 runs if
    /// those days have fewer.
    package var medianMicroseconds: UInt64? { script.jobs[0].baseline.durations?.median }
    package var p95Microseconds: UInt64? { script.jobs[0].baseline.durations?.p95 }

    private let history: ScriptHistory
    private var script: ScriptJobs

    /// `zone`: nil if it is unknown. `incidents`: open and dismissed ones, by the marks of scripts and hosts.
    package init(
        _ history: ScriptHistory, zone: ZoneRules?, now: Timestamp, book: MonitorBook = .init(),
        incidents: [UInt64: [Incident]] = [:], patternless: PatternlessRuns? = nil
    ) {
        self.history = history
        script = Self.jobs(of: history, zone: zone, now: now, patternless: patternless)
        let criteria = JobCriteria(plan: .allScripts, watch: WatchTimes(), now: now, book: book)
        for place in script.jobs.indices.reversed() {
            _ = script.update(place, needsFreshBaseline: true, criteria)
        }
        schedules = script.hosts.map(schedule)
        if script.hasSeveralHosts { sharedSchedule = schedule(of: 0) }
        for place in script.jobs.indices { addFindings(of: place, criteria) }
        guard !incidents.isEmpty else { return }
        for place in script.hosts {
            for incident in incidents[script.jobs[place].mark] ?? [] {
                add(incident, host: place, criteria)
            }
        }
        for incident in incidents[script.mark] ?? [] { add(incident, host: nil, criteria) }
    }

    private static func jobs(
        of history: ScriptHistory, zone: ZoneRules?, now: Timestamp, patternless: PatternlessRuns?
    )
        -> ScriptJobs
    {
        let (mark, end) = (history.key.mark(), now.advanced(byMicroseconds: ScriptJobs.clockSkew))
        let hosts = history.hosts.map { (host: HostHistory) -> (mark: UInt64, runs: [CountedRun]) in
            let past = host.runs[...].started(from: .absent, before: end)
            return (
                history.key.mark(host: host.hostName),
                past.count == host.runs.count ? host.runs : Array(past)
            )
        }
        // All failures in a row are counted, however many they are.
        let streak: Int = hosts.reduce(1) { sum, host in
            sum + host.runs.reversed().prefix { !$0.hasSucceeded }.count(where: \.isFailed)
        }
        var script = ScriptJobs(
            mark: mark, zone: zone, runs: JobRuns(keepsHistory: true, failures: streak),
            patternless: patternless)
        let promisesEnd = EndingWriter.hasWritten(history.key)
        script.load(hosts) { offset, run in
            TrackedRun(
                counted: run, script: mark, host: hosts[offset].mark, recordedAt: run.startedAt,
                nextDue: history.hosts[offset].nextDue(of: run), promisesEnd: promisesEnd,
                mayBeRetried: history.hosts[offset].mayBeRetried(run, of: history.key),
                overlap: history.hosts[offset].overlaps[run.sequence])
        }
        return script
    }

    private func hostName(_ mark: UInt64) -> [UInt8] {
        history.hosts[(script.place(ofHost: mark) ?? 0) - script.hosts.lowerBound].hostName
    }

    private func schedule(of place: Int) -> Schedule? {
        guard let expected = script.jobs[place].expected, let last = expected.lastRun else {
            return nil
        }
        var observed: ObservedSchedule?
        if case .observed(let found)? = script.jobs[place].baseline.schedule?.times {
            observed = found
        }
        var summary: String = observed?.summary ?? "as its runs announce"
        if let loose = expected.all.schedule.loose {
            summary = "at least " + ScheduleWording.every(roughly: loose.gapSeconds)
        }
        return Schedule(
            hostName: hostName(last.host), expectation: expected.all.schedule.expectation,
            summary: summary, observed: observed,
            graceSeconds: expected.all.schedule.grace / MonitorPeriod.second,
            nextDue: (expected.missed ?? expected.all).first, isRetired: expected.missed == nil)
    }

    // MARK: Findings

    private mutating func addFindings(of place: Int, _ criteria: JobCriteria) {
        let state: JobState = script.state(of: place, criteria)
        let (usual, isShared) = (medianMicroseconds ?? 0, place == 0 && script.hasSeveralHosts)
        func finding(
            _ problem: ScriptProblem, since: Timestamp, _ run: TrackedRun, first: TrackedRun? = nil,
            _ complete: (inout IncidentCause) -> Void
        ) -> Finding {
            var cause = IncidentCause(run: (first ?? run).sequence)
            cause.usualMicroseconds = usual
            complete(&cause)
            return Finding(
                problem: problem, hostName: hostName(run.host), since: since, cause: cause,
                newestRun: run.sequence, isShared: isShared,
                dismissal: criteria.dismissal(problem, run)?.scope)
        }
        var found: [Finding] = []
        if let first = state.failures.first, let newest = state.newestFailure {
            var failing = finding(.failing, since: first.start, newest, first: first) {
                $0.count = UInt32(clamping: state.failures.count)
            }
            failing.hasLaterSuccess = state.runs.lastSuccess.map { $0.start > first.start } ?? false
            found.append(failing)
        }
        if let expected = state.expected, let last = expected.lastRun {
            let isOverdue: Bool = state.overdueAt.map { $0 <= criteria.now } ?? false
            let missed: MissedRuns = isOverdue ? expected.missed ?? expected.all : expected.all
            if isOverdue || expected.dismissal != nil && missed.first <= criteria.now {
                var overdue: Finding = finding(.overdue, since: missed.first, last) {
                    ($0.dueAt, $0.count) = (missed.first, Self.count(missed, now: criteria.now))
                }
                overdue.dismissal = isOverdue ? nil : expected.dismissal
                overdue.expectation = missed.schedule.expectation
                found.append(overdue)
            }
        }
        for open in state.open where open.deadline <= criteria.now {
            found.append(
                finding(.hung, since: open.run.start, open.run) {
                    $0.limitMicroseconds = open.limit
                })
        }
        findings += found
        guard let trend = script.jobs[place].baseline.trend, let run = trend.cause.run else {
            return
        }
        let host: UInt64 = script.jobs[script.hosts.lowerBound + trend.host].mark
        findings.append(
            Finding(
                problem: .slower, hostName: hostName(host), since: trend.since, cause: trend.cause,
                newestRun: run, isShared: true,
                dismissal: criteria.dismissal(.slower, script: script.mark, host: host, run: run)?
                    .scope))
    }

    private static func count(_ missed: MissedRuns, now: Timestamp) -> UInt32 {
        guard case .observed(let schedule) = missed.schedule.times else { return 1 }
        let end: Timestamp = now.advanced(byMicroseconds: -missed.schedule.grace)
        return UInt32(clamping: schedule.count(from: missed.first, through: max(end, missed.first)))
    }

    /// Adds an incident to the findings about its job, or makes one. `host`: the place of its host's job.
    private mutating func add(_ incident: Incident, host: Int?, _ criteria: JobCriteria) {
        let (problem, runs): (ScriptProblem, JobRuns) = (
            incident.key.problem, script.jobs[host ?? 0].runs
        )
        let limit = Int(clamping: incident.cause.limitMicroseconds)
        // A dismissal has to reach the newest run that keeps the incident open.
        let hanging: TrackedRun? = runs.open.last {
            problem == .hung && $0.start.advanced(byMicroseconds: limit) <= criteria.now
        }
        guard let run = hanging ?? runs.newest else { return }
        let dismissal: DismissalScope? = criteria.dismissal(problem, run).flatMap {
            $0.dismissal.dismissedAt >= incident.openedAt ? $0.scope : nil
        }
        guard incident.closure == nil || dismissal != nil else { return }
        let (name, isPooled) = (
            hostName(run.host), script.owner(ofHost: run.host, .allScripts) == 0
        )
        let same: [Int] = findings.indices.filter { (offset: Int) -> Bool in
            let finding: Finding = findings[offset]
            return finding.problem == problem && (finding.dismissal == nil || dismissal != nil)
                && (host == nil || finding.isShared && isPooled || finding.hostName == name)
        }
        for offset in same where incident.closure == nil || findings[offset].dismissal != nil {
            findings[offset].incidents.append(incident)
        }
        guard same.isEmpty else { return }
        findings.append(
            Finding(
                problem: problem, hostName: name, since: incident.cause.dueAt ?? incident.openedAt,
                cause: incident.cause, newestRun: run.sequence, isShared: host == nil,
                dismissal: dismissal, incidents: [incident], isOfMonitor: true))
    }
}
