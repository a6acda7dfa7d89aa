import PeerWire
import Records

// Invariant: a dismissal covers no due time that was still to come when it was made, except by retiring
// a job whose schedule was learned.

/// When a job's next run is due, after what people have dismissed.
struct ExpectedRuns: Sendable {
    /// The run from which the due times count; nil if there never was one.
    let lastRun: TrackedRun?
    /// All missed runs, including dismissed ones.
    let all: MissedRuns
    /// Those that are neither dismissed nor excused, counted as far as the rule needs; nil for a retired job.
    private(set) var missed: MissedRuns?
    /// Set if `all` begins with a dismissed due time.
    private(set) var dismissal: DismissalScope?

    /// Expects runs according to a monitor's schedule.
    init?(stated schedule: JobSchedule, _ runs: JobRuns, _ criteria: JobCriteria) {
        let run = criteria.newestRun(of: runs)
        let start = run?.start ?? UnjudgedPeriods.endOfExpiry(criteria)
        let all = MissedRuns(stated: schedule, lastStart: start, since: criteria.watch.scheduledAt)
        self.init(all, after: run, of: runs, criteria)
    }

    /// Expects runs at the times that earlier runs announce, or else by the learned schedule.
    init?(_ runs: JobRuns, learned: JobSchedule?, _ criteria: JobCriteria) {
        guard var last = criteria.newestRun(of: runs) else { return nil }
        var schedule: JobSchedule? = learned
        if criteria.plan.rule.schedule == .observed, let announcer = runs.announcer,
            let due = announcer.nextDue
        {
            let period: Int = announcer.start.microseconds(until: due)
            var announced = JobSchedule(.every(microseconds: period))
            let early: Int = min(announced.grace, period / 4)
            announced.grace = criteria.plan.graceMicroseconds ?? announced.grace
            // A run by hand leaves the announced time as it is.
            if announcer.sequence == last.sequence || last.start.microseconds(until: due) > early {
                self.init(MissedRuns(announced, first: due), after: last, of: runs, criteria)
                return
            }
            if schedule == nil || schedule?.loose?.isLastResort == true {
                let loose = LooseSchedule(gapSeconds: period / MonitorPeriod.second)
                schedule = JobSchedule(.loose(loose))
            }
        }
        guard var schedule else { return nil }
        schedule.grace = criteria.plan.graceMicroseconds ?? schedule.grace
        // Extra runs do not stand in for a schedule that has stopped, until somebody knows of that.
        if let kept = schedule.abandonedAfter {
            var earlier: TrackedRun = last
            earlier.counted = kept
            if criteria.isDismissed(.overdue, last) || !criteria.isDismissed(.overdue, earlier) {
                last = earlier
            }
        }
        let first: Timestamp? = schedule.due(afterRunAt: last.start)
        self.init(MissedRuns(schedule, first: first), after: last, of: runs, criteria)
    }

    private init?(
        _ all: MissedRuns?, after run: TrackedRun?, of runs: JobRuns, _ criteria: JobCriteria
    ) {
        guard let all else { return nil }
        self.all = all
        (lastRun, missed) = (run, all)
        if let run, let (scope, made) = criteria.dismissal(.overdue, run) {
            var grace = scope == .script ? all.schedule.grace : 0
            // Release 0.3.0, which stored no application, reported a miss after the least grace.
            if made.application == nil {
                grace = min(grace, PatternFit.leastGraceSeconds * MonitorPeriod.second)
            }
            let covered = made.dismissedAt.advanced(byMicroseconds: -grace)
            if scope == .retirement || all.first <= covered {
                dismissal = scope
                let goesOn =
                    scope != .retirement && (made.isPastOnly || all.schedule.expectation == .stated)
                let next = all.schedule.due(after: covered, following: all.first)
                missed = MissedRuns(all.schedule, first: goesOn ? next : nil)
            }
        }
        missed?.count(
            upTo: Int(criteria.plan.rule.misses), now: criteria.now,
            excusing: UnjudgedPeriods(of: runs, criteria))
    }
}
