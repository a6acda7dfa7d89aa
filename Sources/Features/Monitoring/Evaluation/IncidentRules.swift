import Ledger
import PeerWire
import Records

// Invariant: an incident stays open under weaker conditions than those that opened it, and all of them
// follow from the job's runs and the incident. So another gateway that loads the job neither closes nor
// repeats it.

/// A revision that a job has just had.
struct RunChange {
    let run: TrackedRun
    /// The revision that it replaces.
    let earlier: TrackedRun?
}

/// When a job's state opens an incident, and when it ends one.
struct IncidentRules {
    enum Verdict {
        case stays
        case dismissed
        /// `by`: the run that has ended the problem.
        case over(by: TrackedRun?)
    }

    struct Opening {
        let problem: ScriptProblem
        let cause: IncidentCause
        /// The mark of the host that has the problem; nil if the script as a whole has it.
        let host: UInt64?
        /// When the problem begins, and when it is reported.
        var beginsAt: Timestamp = .absent
        var opensAt: Timestamp = .absent
    }

    /// An event that is posted late is often followed by the next one: a stop, or a later run.
    static let followUp: Int = 30 * MonitorPeriod.second
    /// A job that fails again within this time flaps. Its incident ends so long after its last failure, or
    /// sooner with `steadyRuns` good runs in a row.
    private static let steadyTime: Int = MonitorPeriod.hour
    private static let steadyRuns: Int = 3

    let job: JobState
    let trend: IncidentCause?
    let change: RunChange?
    let moment: JobMoment
    /// Whether this gateway has judged the script before.
    let isSettled: Bool

    private var criteria: JobCriteria { moment.criteria }
    private var rule: MonitorRule { moment.plan.rule }

    func isOfOldRule(_ incident: IncidentJournal.Entry) -> Bool {
        !isSettled && incident.isOlder(than: criteria.watch.changedAt)
    }

    // MARK: Opening

    var failing: Opening? {
        guard job.failures.count >= Int(rule.failures), let newest = job.newestFailure,
            !criteria.isDismissed(.failing, newest),
            let news = job.failures.first(where: {
                moment.isReportable($0, brokenAt: $0.knownAt) && !criteria.isDismissed(.failing, $0)
            })
        else { return nil }
        let first = job.failures.first { rule.grouping == .whole || $0.host == news.host }
        var cause = IncidentCause(run: first?.sequence)
        cause.count = UInt32(clamping: job.failures.count)
        return Opening(
            problem: .failing, cause: cause, host: news.host, beginsAt: .never,
            opensAt: newest.isBackdated ? moment.endOfImport(news) : .absent)
    }

    /// `advancedAt`: when the run that started last was recorded.
    func overdue(advancedAt: Timestamp, host: UInt64?) -> Opening? {
        guard rule.schedule != .none, let missed = job.expected?.missed,
            let overdueAt = job.overdueAt
        else { return nil }
        let last: TrackedRun? = job.expected?.lastRun
        if moment.plan.statedSchedule == nil {
            if let last, criteria.watch.isHistory(last, brokenAt: overdueAt) { return nil }
            let isLearned: Bool = missed.schedule.expectation != .stated
            if isLearned, missed.first <= last?.suppressedAt ?? .absent { return nil }
        }
        let isOld =
            missed.schedule.loose != nil && moment.isOldSilence(after: last, since: overdueAt)
        // PagerDuty takes no summary, and would page for each.
        if isOld, moment.pages { return nil }
        var cause = IncidentCause(run: last?.sequence)
        (cause.dueAt, cause.count) = (missed.first, UInt32(missed.count))
        let pause: Int = min(missed.schedule.grace, Self.followUp)
        return Opening(
            problem: .overdue, cause: cause, host: host, beginsAt: overdueAt,
            opensAt: max(
                overdueAt, advancedAt.advanced(byMicroseconds: pause),
                isOld ? moment.latestEndOfOutage : moment.endOfOutage,
                moment.endOfImport(last)))
    }

    var hung: Opening? {
        job.open.lazy.filter { isReportable($0) && !criteria.isDismissed(.hung, $0.run) }
            .map { (open: JobState.OpenRun) -> Opening in
                var cause = IncidentCause(run: open.run.sequence)
                cause.limitMicroseconds = open.limit
                let recordedAt: Timestamp = open.run.recordedAt
                let pause: Int = min(Int(clamping: open.limit), Self.followUp)
                // An outage may hide the end of a run, unless a later run found it alive too long.
                let mayHaveEnded =
                    recordedAt < moment.time.resumedAt && open.run.aliveAt < open.deadline
                let opensAt: Timestamp = max(
                    open.deadline, recordedAt.advanced(byMicroseconds: pause),
                    moment.endOfImport(open.run),
                    mayHaveEnded ? moment.endOfOutage : .absent)
                return Opening(
                    problem: .hung, cause: cause, host: open.run.host, beginsAt: open.deadline,
                    opensAt: opensAt)
            }.min { max($0.opensAt, moment.now) < max($1.opensAt, moment.now) }
    }

    private func isReportable(_ open: JobState.OpenRun) -> Bool {
        moment.isReportable(open.run, brokenAt: open.deadline)
    }

    /// `wasHung`: the job had an incident about a hanging run until now.
    func slower(wasHung: Bool) -> Opening? {
        if let last = tooLong, moment.isRecent(last), !criteria.isDismissed(.slower, last) {
            let isKnown: Bool =
                change?.earlier.map {
                    $0.counted.hasStopped || wasHung || criteria.isDismissed(.hung, $0)
                } ?? false
            if isFirstLook(at: last) || !isKnown && change?.run.sequence == last.sequence {
                var cause = IncidentCause(run: last.sequence)
                cause.limitMicroseconds = moment.plan.maxMicroseconds
                return Opening(problem: .slower, cause: cause, host: last.host)
            }
        }
        guard let trend, let last = job.runs.lastStopped, !criteria.isDismissed(.slower, last),
            isFirstLook(at: last) || moment.isRecent(last)
        else { return nil }
        return Opening(
            problem: .slower, cause: trend, host: rule.grouping == .host ? last.host : nil)
    }

    private func isFirstLook(at run: TrackedRun) -> Bool {
        !isSettled && run.knownAt <= moment.firstLookThrough
    }

    /// The last run that has stopped, if it took longer than the rule allows.
    private var tooLong: TrackedRun? {
        let limit: UInt64 = moment.plan.maxMicroseconds
        return limit > 0 ? job.lastStopped.flatMap { $0.counted.duration > limit ? $0 : nil } : nil
    }

    /// The hosts and scripts that have an incident's problem now. Jobs with several share one incident.
    func origins(of problem: ScriptProblem, _ cause: IncidentCause) -> RunOrigins {
        let runs: [TrackedRun]
        switch problem {
        case .failing:
            runs =
                job.failures.isEmpty ? [lastFailureOfUnsteadyJob].compactMap { $0 } : job.failures
        case .hung:
            runs =
                job.open.filter { $0.deadline <= moment.now }.map(\.run)
                + job.runs.open.filter { $0.sequence == cause.run }
        case .slower where cause.recentMicroseconds == 0: runs = [tooLong].compactMap { $0 }
        case .overdue, .slower:
            // No single run is at fault, so it is whoever took part in the job's last day.
            runs = job.runs.ofLastDay
        }
        return RunOrigins(runs.map { ($0.origin, $0.sequence) }, uniquingKeysWith: min)
    }

    // MARK: Ending

    func review(_ problem: ScriptProblem, _ incident: IncidentJournal.Entry) -> Verdict {
        // An incident was opened by the clock, which may be ahead of the events that are being read.
        // An opening in the future was made by a wrong clock.
        let now: Timestamp = max(
            isSettled ? moment.now : moment.time.wall, min(incident.openedAt, moment.time.wall))
        return switch problem {
        case .failing: reviewFailing(incident)
        case .overdue: reviewOverdue(incident, now: now)
        case .hung: reviewHung(incident, now: now)
        case .slower: reviewSlower(incident.cause)
        }
    }

    private func reviewFailing(_ incident: IncidentJournal.Entry) -> Verdict {
        if let newest = job.newestFailure {
            if isOfOldRule(incident), job.failures.count < Int(rule.failures) {
                return .over(by: nil)
            }
            return criteria.isDismissed(.failing, newest) ? .dismissed : .stays
        }
        guard rule.failures > 0, let failure = lastFailureOfUnsteadyJob else {
            return .over(by: change.flatMap { $0.run.counted.isFailed ? nil : $0.run })
        }
        if criteria.isDismissed(.failing, failure) { return .dismissed }
        return steadyAt == nil ? .over(by: job.runs.lastSuccess) : .stays
    }

    /// When the incident of a job that flaps will end; nil if that time is not ahead.
    var steadyAt: Timestamp? {
        guard job.failures.isEmpty, let failure = lastFailureOfUnsteadyJob else { return nil }
        let end = failure.end.advanced(byMicroseconds: Self.steadyTime)
        return moment.now < end ? end : nil
    }

    /// Set if fewer than `steadyRuns` good runs have followed each of the job's last two streaks of
    /// failures, which lie within `steadyTime`.
    private var lastFailureOfUnsteadyJob: TrackedRun? {
        var rest = job.runs.results.filter { !$0.counted.isFailed || job.owns($0.host) }[...]
        func take(failed: Bool) -> ArraySlice<TrackedRun> {
            let count: Int = rest.reversed().prefix { $0.counted.isFailed == failed }.count
            defer { rest = rest.dropLast(count) }
            return rest.suffix(count)
        }
        let (good, streak) = (take(failed: false), take(failed: true))
        let (between, earlier) = (take(failed: false), take(failed: true))
        guard max(good.count, between.count) < Self.steadyRuns, earlier.count >= Int(rule.failures),
            let first = streak.first, let before = earlier.last,
            before.start.microseconds(until: first.start) < Self.steadyTime
        else { return nil }
        return streak.last
    }

    private func reviewOverdue(_ incident: IncidentJournal.Entry, now: Timestamp) -> Verdict {
        guard rule.schedule != .none else { return .over(by: nil) }
        let dueAt: Timestamp = incident.cause.dueAt ?? .absent
        if let expected = job.expected {
            if expected.dismissal != nil, expected.missed.map({ $0.first > dueAt }) ?? true {
                return .dismissed
            }
            if var missed = expected.missed {
                // A period that came to be known later takes no reported miss back.
                let isSameRun = expected.lastRun?.sequence == incident.cause.run
                let first = isSameRun ? expected.all.first : missed.first
                if first <= dueAt || isSameRun && missed.schedule.loose != nil,
                    !isOfOldRule(incident), !dueAt.isFarAhead(of: now)
                {
                    return .stays
                }
                missed.count(
                    upTo: Int(rule.misses), now: now,
                    excusing: UnjudgedPeriods(of: job.runs, criteria))
                if missed.deadline.map({ $0 <= now }) == true { return .stays }
            }
        } else if let last = job.runs.newest, last.sequence == incident.cause.run,
            rule.schedule == .observed, !isOfOldRule(incident)
        {
            // The job is still silent, although the runs that showed its schedule have gone.
            return criteria.isDismissed(.overdue, last) ? .dismissed : .stays
        }
        // A further revision of a run that had ended, or of the last one before the miss, is no new run.
        if let change,
            change.earlier.map({ !$0.hasResult && $0.sequence != incident.cause.run })
                ?? true, change.run.hasResult || !job.runs.reportsEnds
        {
            return .over(by: change.run)
        }
        // Only the result of the late run tells whether the job works.
        guard let newest = job.runs.newest, !newest.hasResult, job.runs.reportsEnds,
            newest.sequence != incident.cause.run, !isOfOldRule(incident)
        else { return .over(by: nil) }
        return criteria.isDismissed(.overdue, newest) ? .dismissed : .stays
    }

    /// The run that opened the incident keeps the limit of then, whatever is learned meanwhile.
    private func reviewHung(_ incident: IncidentJournal.Entry, now: Timestamp) -> Verdict {
        var hanging: [JobState.OpenRun] = job.open.filter { $0.deadline <= now }
        // A new job can turn out to send no stops. One whose stops have left the history still needs them.
        let hasLostStops = incident.cause.usualMicroseconds > 0 && !job.runs.reportsEnds
        let mayStop = rule.maxDurationSeconds > 0 || job.runs.reportsEnds
        let keepsLimit = mayStop && !incident.isOlder(than: criteria.watch.changedAt)
        for run in job.runs.open
        where keepsLimit && run.sequence == incident.cause.run
            || hasLostStops && moment.plan.learnsLimits && !run.hasResult
        {
            let open = JobState.OpenRun(run: run, limit: incident.cause.limitMicroseconds)
            if job.isWatched(open) { hanging.append(open) }
        }
        hanging.removeAll { !isReportable($0) }
        if hanging.isEmpty, let witness = witness(ofForgottenRun: incident.cause) {
            return criteria.isDismissed(.hung, witness) ? .dismissed : .stays
        }
        guard !hanging.isEmpty else {
            return .over(by: change.flatMap { $0.run.hasResult ? $0.run : nil })
        }
        return hanging.allSatisfy { criteria.isDismissed(.hung, $0.run) } ? .dismissed : .stays
    }

    /// A host's last result, if it says that a run still hangs which has expired or left the history.
    private func witness(ofForgottenRun cause: IncidentCause) -> TrackedRun? {
        let limit = Int(clamping: cause.limitMicroseconds)
        let hasEnded = change.map { $0.run.start.microseconds(until: $0.run.knownAt) >= limit }
        guard hasEnded != true, moment.plan.watchesOpenRuns,
            !job.runs.open.contains(where: { $0.sequence == cause.run })
        else { return nil }
        var hosts: Set<UInt64> = []
        return job.runs.results.last {
            $0.isWitness && hosts.insert($0.host).inserted && $0.overlap ?? -1 >= limit
        }
    }

    private func reviewSlower(_ cause: IncidentCause) -> Verdict {
        let isTrend: Bool = cause.recentMicroseconds > 0
        if let last = isTrend ? trend.flatMap({ _ in job.runs.lastStopped }) : tooLong {
            return criteria.isDismissed(.slower, last) ? .dismissed : .stays
        }
        // A slowdown also ends when the longer duration has become the usual one.
        let middle: UInt64 = cause.usualMicroseconds / 2 + cause.recentMicroseconds / 2
        let isQuick: Bool = !isTrend || job.runs.lastStopped?.counted.duration ?? 0 < middle
        return .over(by: isQuick ? change?.run : nil)
    }
}
