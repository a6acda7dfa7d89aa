import Ledger
import PeerWire
import Records
import Times

// Invariants:
// - judging twice at one moment changes nothing the second time
// - an incident stays open under weaker conditions than those that opened it, and all of them follow from
//   the job's runs and the incident. So another gateway that loads the job neither closes nor repeats it

/// The circumstances in which a job is judged.
struct JobMoment {
    let monitor: UInt64
    let plan: MonitorPlan
    let changedAt: Timestamp
    /// Whether the rule has never opened or closed an incident.
    let isNew: Bool
    let time: EvaluationTime
    let book: MonitorBook

    var now: Timestamp { time.now }

    /// Whether its result is worth an incident: it is recent, and was not posted without alerts.
    func isReportable(_ run: TrackedRun) -> Bool {
        let known: Timestamp = max(run.end, run.reportedAt ?? .absent)
        return run.suppressedAt == nil
            && now <= known.advanced(byMicroseconds: MonitorPeriod.recent)
    }

    func isDismissed(_ problem: ScriptProblem, _ run: TrackedRun) -> Bool {
        book.dismissal(of: run.script, problem)?.covers(run: run.sequence, now: now) ?? false
    }

    func isNews(failure run: TrackedRun) -> Bool {
        isReportable(run) && !isDismissed(.failing, run)
    }
}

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

/// The runs with one subject, and the rules that open and close its incidents.
struct MonitoredJob: Sendable {
    struct Duties: OptionSet, Sendable {
        let rawValue: UInt8

        /// Failures and durations.
        static let results: Duties = .init(rawValue: 1)
        static let schedule: Duties = .init(rawValue: 2)
        /// Expects runs only while no script of its monitor does.
        static let standIn: Duties = .init(rawValue: 4)
        /// One host of a script, whose failures `HostFailures` judges.
        static let host: Duties = .init(rawValue: 8)
    }

    /// An event that is posted late is often followed by the next one: a stop, or a later run.
    private static let followUpMicroseconds: Int = 30 * MonitorPeriod.second

    let subject: UInt64
    let duties: Duties
    /// Of its pattern; nil if it has none to learn.
    private let zone: ZoneRules?
    var runs: JobRuns
    private var baseline: JobBaseline = .init()
    private var missed: MissedRuns?
    private var isMissedOutdated: Bool = true
    /// When the run that started last was recorded.
    private var advancedAt: Timestamp = .absent
    /// False until it is first judged. Incidents that it closes then are not ended by a run.
    private var isSettled: Bool = false
    /// When the clock alone may change something.
    private(set) var wakeAt: Timestamp = .absent

    init(subject: UInt64, duties: Duties, zone: ZoneRules?, _ plan: MonitorPlan) {
        self.subject = subject
        self.duties = duties
        self.zone = duties.contains(.schedule) && plan.rule.schedule == .observed ? zone : nil
        let learns: Bool = duties.contains(.results) && !plan.rule.checks.isEmpty
        let history = JobHistory(tellsHostsApart: plan.rule.grouping != .whole)
        runs = JobRuns(
            history: learns || self.zone != nil ? history : nil, failures: Int(plan.rule.failures))
    }

    // MARK: Runs

    /// Applies a revision, and returns the one that it replaces.
    @discardableResult
    mutating func store(_ new: TrackedRun, isFirstRevision: Bool) -> TrackedRun? {
        var run: TrackedRun = new
        let earlier: TrackedRun? = isFirstRevision ? nil : runs.earlierRevision(of: run)
        if run.isOpen, !isFirstRevision {
            // A start that arrives after its stop.
            let hasEnded: Bool =
                earlier.map { $0.counted.outlasts(openRevision: run.counted) }
                ?? runs.mayHaveForgotten(start: run.start)
            if hasEnded { return earlier }
        }
        if run.start > runs.newest?.start ?? .absent { advancedAt = run.recordedAt }
        if let earlier {
            run.recordedAt = earlier.recordedAt
            runs.remove(earlier)
        }
        runs.insert(run)
        baseline.changeCount += 1
        isMissedOutdated = true
        return earlier
    }

    /// Forgets an open run whose newest revision belongs elsewhere.
    mutating func drop(id: UInt64) {
        guard let run = runs.open.last(where: { $0.id == id }) else { return }
        runs.remove(run)
        isMissedOutdated = true
    }

    /// Judges the time before the revision, applies it, and judges its effect. Returns its work.
    mutating func apply(
        _ run: TrackedRun, isFirstRevision: Bool, _ moment: JobMoment,
        _ journal: inout IncidentJournal
    ) -> Int {
        let work: Int = wakeAt <= moment.now ? judge(moment, &journal) : 0
        // Without a record of this wait, a successor would find the miss when it reads this event.
        let isWaiting: Bool = moment.now < endOfOutage(moment, grace: missed?.graceMicroseconds)
        if isWaiting, isLate(moment) { journal.noteProgress(of: moment.monitor, moment.time) }
        let wasWatched: Bool = journal[key(.hung, moment)] != nil
        let earlier: TrackedRun? = store(run, isFirstRevision: isFirstRevision)
        let isKnown: Bool =
            earlier.map { $0.counted.hasStopped || wasWatched || moment.isDismissed(.hung, $0) }
            ?? false
        return work + judge(moment, after: run, isDurationNews: !isKnown, &journal)
    }

    private func isLate(_ moment: JobMoment) -> Bool {
        if let deadline = missed?.deadline, deadline <= moment.now { return true }
        return runs.open.contains { hangs($0, at: moment.now, moment) }
    }

    // MARK: Judging

    /// Opens and closes incidents. Returns its work, in runs that it has read.
    mutating func judge(
        _ moment: JobMoment, after run: TrackedRun? = nil, isDurationNews: Bool = false,
        _ journal: inout IncidentJournal
    ) -> Int {
        let work: Int = 16 + runs.open.count + refreshBaseline(moment, journal)
        wakeAt = Timestamp(microseconds: .max)
        judgeFailures(moment, after: run, &journal)
        judgeSchedule(moment, after: run, &journal)
        judgeOpenRuns(moment, after: run, &journal)
        judgeDurations(moment, after: run, isNews: isDurationNews, &journal)
        isSettled = true
        return work
    }

    /// Learns again what is usual, if that is due. Returns its work.
    mutating func refreshBaseline(_ moment: JobMoment, _ journal: IncidentJournal) -> Int {
        guard mustLearn(moment, journal) else { return 0 }
        // What it has learned may change when the clock matters.
        wake(at: moment.now)
        return learn(moment)
    }

    /// Whether its runs are expected: by the rule, by their pattern, or by an announcement.
    func hasSchedule(_ plan: MonitorPlan) -> Bool {
        plan.hasExplicitSchedule || baseline.pattern != nil || runs.newest?.nextDue != nil
            || runs.results.last?.nextDue != nil
    }

    private func mustLearn(_ moment: JobMoment, _ journal: IncidentJournal) -> Bool {
        guard let count = runs.history?.count else { return false }
        if baseline.isOutdated(runCount: count, now: moment.now) { return true }
        guard baseline.changeCount > 0 else { return false }
        // Only a fresh pattern can tell whether a run resumes the schedule.
        let isInterrupted: Bool =
            zone != nil
            && (journal[key(.overdue, moment)] != nil || baseline.pattern?.abandonedAfter != nil)
        return isInterrupted || wakeAt <= moment.now && moment.time.isRecent
    }

    private mutating func learn(_ moment: JobMoment) -> Int {
        runs.history?.trim(now: moment.now)
        guard let history = runs.history else { return 0 }
        let slowdowns: Bool = duties.contains(.results) && moment.plan.rule.checks.contains(.slower)
        baseline.learn(from: history, zone: zone, slowdowns: slowdowns, now: moment.now)
        isMissedOutdated = true
        return 256 + 4 * history.count
    }

    private func judgeFailures(
        _ moment: JobMoment, after run: TrackedRun?, _ journal: inout IncidentJournal
    ) {
        guard !duties.contains(.host) else { return }
        let key: IncidentKey = key(.failing, moment)
        let isCounted: Bool =
            duties.contains(.results) && moment.plan.rule.failures > 0
            && !moment.plan.judgesHostFailures
        let failures: [TrackedRun] = isCounted ? runs.failures : []
        let streak = FailureStreak(runs: failures, count: failures.count)
        if journal[key] != nil {
            streak.review(key, after: run, isSettled: isSettled, moment, &journal)
        } else {
            streak.report(key, usual: runs, moment, &journal)
        }
    }

    private mutating func judgeSchedule(
        _ moment: JobMoment, after run: TrackedRun?, _ journal: inout IncidentJournal
    ) {
        let key: IncidentKey = key(.overdue, moment)
        let newest: TrackedRun? = lastScheduledRun
        if isMissedOutdated { (missed, isMissedOutdated) = (expectation(newest, moment), false) }
        let isDismissed: Bool = newest.map { moment.isDismissed(.overdue, $0) } ?? false
        let misses = Int(moment.plan.rule.misses)
        if let incident = journal[key] {
            let now: Timestamp = closingTime(incident, moment)
            var counted: MissedRuns? = missed
            let isSame: Bool =
                missed?.first == incident.cause.dueAt && !isOfOldRule(incident, moment)
            if !isSame { counted?.count(upTo: misses, now: now) }
            if let deadline = counted?.deadline, isSame || deadline <= now {
                if isDismissed { journal.close(key, .dismissed, moment.time) }
                return
            }
            // A run that was known before the incident has only changed what it announces.
            let isNewRun: Bool =
                run?.sequence == newest?.sequence
                && newest?.recordedAt ?? .absent
                    >= min(run?.recordedAt ?? .absent, incident.openedAt)
            close(key, incident, by: isNewRun ? run : nil, moment, &journal)
        }
        missed?.count(upTo: misses, now: moment.now)
        guard let missed, let deadline = missed.deadline, !isDismissed
        else { return }
        let pause: Int = min(missed.graceMicroseconds, Self.followUpMicroseconds)
        let opensAt: Timestamp = max(
            deadline, advancedAt.advanced(byMicroseconds: pause), endOfLongRun,
            endOfOutage(moment, grace: missed.graceMicroseconds))
        guard opensAt <= moment.now, moment.time.isRecent else { return wake(at: opensAt) }
        let retiredAt: Timestamp = deadline.advanced(byMicroseconds: MonitorPeriod.retirement)
        guard moment.plan.hasExplicitSchedule || moment.now <= retiredAt
        else { return }
        var cause = IncidentCause(run: newest?.sequence)
        (cause.dueAt, cause.count) = (missed.first, UInt32(missed.count))
        cause.usualMicroseconds = runs.usualMicroseconds()
        journal.open(key, cause, moment.time)
    }

    /// The last run, unless only extra runs have come since the observed schedule stopped.
    private var lastScheduledRun: TrackedRun? {
        guard var run = runs.newest else { return nil }
        if run.nextDue == nil, let earlier = baseline.pattern?.abandonedAfter {
            run.counted = earlier
        }
        return run
    }

    /// A scheduler that is known only by its pattern may be waiting for a run that does not hang yet.
    private var endOfLongRun: Timestamp {
        guard zone != nil, let run = runs.newest, !run.hasResult, run.nextDue == nil,
            let limit = baseline.hungAfterMicroseconds(on: run.host)
        else { return .absent }
        return run.start.advanced(byMicroseconds: Int(clamping: limit))
    }

    private func expectation(_ newest: TrackedRun?, _ moment: JobMoment) -> MissedRuns? {
        let plan: MonitorPlan = moment.plan
        guard duties.contains(.schedule) else { return nil }
        guard plan.rule.schedule != .observed else {
            return newest.flatMap { MissedRuns(plan, after: $0, pattern: baseline.pattern) }
        }
        if plan.rule.grouping != .whole {
            // Scripts and hosts that were retired before the monitor was made are not expected.
            let due: Timestamp? = newest.flatMap {
                MissedRuns(plan, lastStart: $0.start, since: $0.start)?.first
            }
            let isActive: Bool =
                due?.advanced(byMicroseconds: MonitorPeriod.retirement) ?? .absent
                >= moment.changedAt
            guard isActive != duties.contains(.standIn) else { return nil }
        }
        return MissedRuns(plan, lastStart: newest?.start, since: moment.changedAt)
    }

    private mutating func judgeOpenRuns(
        _ moment: JobMoment, after run: TrackedRun?, _ journal: inout IncidentJournal
    ) {
        let key: IncidentKey = key(.hung, moment)
        if let incident = journal[key] {
            let late: [TrackedRun] = stillHanging(incident, moment)
            if late.contains(where: { !moment.isDismissed(.hung, $0) }) {
                return wake(at: moment.now.advanced(byMicroseconds: MonitorPeriod.hour))
            } else if late.isEmpty {
                close(key, incident, by: run, moment, &journal)
            } else {
                journal.close(key, .dismissed, moment.time)
            }
        }
        for open in runs.open {
            guard let limit = limit(of: open, moment), isWatched(open, limit: limit, moment),
                !moment.isDismissed(.hung, open)
            else { continue }
            let pause: Int = min(Int(clamping: limit), Self.followUpMicroseconds)
            let opensAt: Timestamp = max(
                open.start.advanced(byMicroseconds: Int(clamping: limit)),
                open.recordedAt.advanced(byMicroseconds: pause),
                open.recordedAt < moment.time.resumedAt ? endOfOutage(moment, grace: nil) : .absent)
            guard opensAt <= moment.now, moment.time.isRecent else {
                wake(at: opensAt)
                continue
            }
            var cause = IncidentCause(run: open.sequence)
            (cause.usualMicroseconds, cause.limitMicroseconds) = (runs.usualMicroseconds(), limit)
            journal.open(key, cause, moment.time)
            return wake(at: moment.now.advanced(byMicroseconds: MonitorPeriod.hour))
        }
    }

    private func limit(of run: TrackedRun, _ moment: JobMoment) -> UInt64? {
        guard duties.contains(.results) else { return nil }
        let learned: UInt64? =
            moment.plan.rule.checks.contains(.hung)
            ? baseline.hungAfterMicroseconds(on: run.host) : nil
        let stated: UInt64 = moment.plan.maxMicroseconds
        return stated == 0 ? learned : min(stated, learned ?? stated)
    }

    /// The run that opened the incident hangs until it stops, whatever is learned meanwhile.
    private func stillHanging(_ incident: IncidentJournal.Entry, _ moment: JobMoment)
        -> [TrackedRun]
    {
        let now: Timestamp = closingTime(incident, moment)
        guard duties.contains(.results), moment.plan.watchesOpenRuns else { return [] }
        let isOfThisRule: Bool = !incident.isOlder(than: moment.changedAt)
        let opening: UInt64 = incident.cause.limitMicroseconds
        return runs.open.filter { (run: TrackedRun) -> Bool in
            if isOfThisRule, run.sequence == incident.cause.run {
                return isWatched(run, limit: opening, moment)
            }
            return hangs(run, at: now, moment)
        }
    }

    private func hangs(_ run: TrackedRun, at now: Timestamp, _ moment: JobMoment) -> Bool {
        guard let limit = limit(of: run, moment), isWatched(run, limit: limit, moment) else {
            return false
        }
        return run.start.advanced(byMicroseconds: Int(clamping: limit)) <= now
    }

    /// False for a run that has failed, an imported old one, and one that is older than the history.
    private func isWatched(_ run: TrackedRun, limit: UInt64, _ moment: JobMoment) -> Bool {
        let deadline: Timestamp = run.start.advanced(byMicroseconds: Int(clamping: limit))
        let period: Int = (moment.plan.historyDays - 1) * MonitorPeriod.day
        return !run.hasResult && run.suppressedAt == nil
            && run.recordedAt <= deadline.advanced(byMicroseconds: MonitorPeriod.recent)
            && moment.now <= run.start.advanced(byMicroseconds: period)
    }

    /// `isNews`: no revision or incident has shown before how long `run` took.
    private mutating func judgeDurations(
        _ moment: JobMoment, after run: TrackedRun?, isNews: Bool, _ journal: inout IncidentJournal
    ) {
        let key: IncidentKey = key(.slower, moment)
        let last: TrackedRun? = duties.contains(.results) ? runs.lastStopped : nil
        let limit: UInt64 = moment.plan.maxMicroseconds
        let isTooLong: Bool = limit > 0 && last?.counted.duration ?? 0 > limit
        let slowdown: IncidentCause? = baseline.slowdown
        let isDismissed: Bool = last.map { moment.isDismissed(.slower, $0) } ?? false
        if let incident = journal[key] {
            if incident.cause.recentMicroseconds == 0 ? isTooLong : slowdown != nil {
                if isDismissed { journal.close(key, .dismissed, moment.time) }
                return wake(at: moment.now.advanced(byMicroseconds: MonitorPeriod.day))
            }
            // A slowdown also ends when the longer duration has become the usual one.
            let cause: IncidentCause = incident.cause
            let middle: UInt64 = cause.usualMicroseconds / 2 + cause.recentMicroseconds / 2
            let isQuick: Bool =
                cause.recentMicroseconds == 0 || last?.counted.duration ?? 0 < middle
            close(key, incident, by: isQuick ? run : nil, moment, &journal)
        }
        guard let last, !isDismissed else { return }
        let isFirstLook: Bool = !isSettled && moment.isNew
        if isTooLong, moment.isReportable(last),
            isFirstLook || isNews && run?.sequence == last.sequence
        {
            var cause = IncidentCause(run: last.sequence)
            cause.usualMicroseconds = runs.usualMicroseconds(without: last.sequence)
            cause.limitMicroseconds = limit
            journal.open(key, cause, moment.time)
        } else if let slowdown, isFirstLook || moment.isReportable(last) {
            journal.open(key, slowdown, moment.time)
        }
    }

    // MARK: Shared conditions

    func key(_ problem: ScriptProblem, _ moment: JobMoment) -> IncidentKey {
        IncidentKey(monitor: moment.monitor, problem: problem, subject: subject)
    }

    private mutating func wake(at time: Timestamp) { wakeAt = min(wakeAt, time) }

    /// Clients get one grace period after an outage to post what they could not.
    private func endOfOutage(_ moment: JobMoment, grace: Int?) -> Timestamp {
        moment.time.resumedAt.advanced(
            byMicroseconds: grace ?? moment.plan.graceMicroseconds ?? MonitorPeriod.defaultGrace)
    }

    private func isOfOldRule(_ incident: IncidentJournal.Entry, _ moment: JobMoment) -> Bool {
        !isSettled && incident.isOlder(than: moment.changedAt)
    }

    /// An incident was opened by the clock, which may be ahead of the events that are being read.
    private func closingTime(_ incident: IncidentJournal.Entry, _ moment: JobMoment) -> Timestamp {
        max(isSettled ? moment.now : moment.time.wall, incident.openedAt)
    }

    private func close(
        _ key: IncidentKey, _ incident: IncidentJournal.Entry, by run: TrackedRun?,
        _ moment: JobMoment,
        _ journal: inout IncidentJournal
    ) {
        if let run { return journal.close(key, .recovered, run: run.sequence, moment.time) }
        journal.close(
            key, isOfOldRule(incident, moment) ? .monitorChanged : .withdrawn, moment.time)
    }
}
