import Records
import Times

/// The due times that follow a job's last run, counted as far as the clock has come.
struct MissedRuns: Sendable {
    /// A run may start so much before its due time, or a quarter of the time to the next one.
    private static let earlinessMicroseconds: Int64 = 60_000_000

    private enum Step: Sendable {
        case cron(CronExpression, ZoneRules)
        case every(microseconds: Int)
        case observed(ObservedSchedule)
    }

    let first: Timestamp
    let graceMicroseconds: Int
    /// The newest due time that was counted; nil if the schedule has too few.
    private(set) var last: Timestamp?
    private(set) var count: Int = 1
    private let step: Step

    private init(first: Timestamp, _ step: Step, grace: Int) {
        self.first = first
        self.step = step
        last = first
        graceMicroseconds = grace
    }

    /// By the rule's cron expression or interval. No run is expected before `since`.
    init?(_ plan: MonitorPlan, lastStart: Timestamp?, since: Timestamp) {
        let grace: Int = plan.graceMicroseconds ?? MonitorPeriod.defaultGrace
        if let cron = plan.cron {
            var due: Timestamp? = lastStart.flatMap { Self.due(afterRunAt: $0, cron) }
            if due ?? since <= since { due = cron.expression.firstDue(after: since, in: cron.zone) }
            guard let due else { return nil }
            self.init(first: due, .cron(cron.expression, cron.zone), grace: grace)
        } else if case .interval(let seconds) = plan.rule.schedule {
            let period: Int = Int(seconds) * MonitorPeriod.second
            let due: Timestamp = max(since, (lastStart ?? since).advanced(byMicroseconds: period))
            self.init(first: due, .every(microseconds: period), grace: grace)
        } else {
            return nil
        }
    }

    /// By what the last run announced, or else by the job's pattern.
    init?(_ plan: MonitorPlan, after run: TrackedRun, pattern: ObservedSchedule?) {
        let learned: Int? = pattern.map { $0.graceSeconds * MonitorPeriod.second }
        let grace: Int = plan.graceMicroseconds ?? learned ?? MonitorPeriod.defaultGrace
        if let due = run.nextDue, due > run.start {
            let period = Int(clamping: due.microseconds &- run.start.microseconds)
            self.init(first: due, .every(microseconds: period), grace: grace)
        } else if let pattern, let due = pattern.nextDue(afterRunAt: run.start) {
            // A history that was imported without alerts may just end there.
            if let imported = run.suppressedAt, due <= imported { return nil }
            self.init(first: due, .observed(pattern), grace: grace)
        } else {
            return nil
        }
    }

    /// The first due time that the run which started then does not satisfy.
    private static func due(
        afterRunAt start: Timestamp, _ cron: (expression: CronExpression, zone: ZoneRules)
    ) -> Timestamp? {
        guard let due = cron.expression.firstDue(after: start, in: cron.zone) else { return nil }
        let early: Int64 = due.microseconds &- start.microseconds
        guard early <= earlinessMicroseconds else { return due }
        guard let next = cron.expression.firstDue(after: due, in: cron.zone) else { return nil }
        return early <= (next.microseconds &- due.microseconds) / 4 ? next : due
    }

    /// When the grace of the newest counted due time ends.
    var deadline: Timestamp? { last?.advanced(byMicroseconds: graceMicroseconds) }

    /// Counts up to `misses` due times. Afterwards `deadline <= now` means that so many were missed.
    mutating func count(upTo misses: Int, now: Timestamp) {
        while count < misses, let due = last, let deadline, deadline <= now {
            count += 1
            switch step {
            case .cron(let expression, let zone): last = expression.firstDue(after: due, in: zone)
            case .every(let period): last = due.advanced(byMicroseconds: period)
            case .observed(let pattern): last = pattern.firstDue(after: due)
            }
        }
    }
}
