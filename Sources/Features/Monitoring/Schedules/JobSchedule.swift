import PeerWire
import Records
import Times

/// Why runs of a job are expected.
package enum Expectation: String, CaseIterable, Sendable {
    /// A monitor's cron expression or interval, or a note's `next_due`.
    case stated
    case observed
    /// A rhythm, or the last resort.
    case loose
}

/// When the runs of a job are due, and how late they may start.
struct JobSchedule: Sendable {
    /// Boxed, because jobs copy it with every run.
    indirect enum DueTimes: Sendable {
        /// `period`: the shortest time between two due times.
        case cron(CronExpression, ZoneRules, period: Int)
        case every(microseconds: Int)
        case observed(ObservedSchedule)
        case loose(LooseSchedule)
    }

    /// A run may start so much before its cron time, even with a shorter grace.
    private static let leastEarliness: Int = 60 * MonitorPeriod.second

    let times: DueTimes
    /// The stated or default grace. It alone decides how early a run may be.
    private var baseGrace: Int
    /// The grace that the job's own delays need (`UsualDelay`).
    var learnedGrace: Int = 0

    /// In microseconds. A grace that is set replaces the learned one too.
    var grace: Int {
        get { max(baseGrace, learnedGrace) }
        set { (baseGrace, learnedGrace) = (newValue, 0) }
    }

    /// With the default grace.
    init(_ times: DueTimes) {
        self.times = times
        let seconds: Int =
            switch times {
            case .cron(_, _, let period), .every(let period):
                PatternFit.grace(period: period / MonitorPeriod.second)
            case .observed(let schedule): schedule.graceSeconds
            case .loose: PatternFit.leastGraceSeconds
            }
        baseGrace = seconds * MonitorPeriod.second
    }

    init(cron: CronExpression, zone: ZoneRules) {
        var period: Int = 400 * MonitorPeriod.day
        // Any start will do. In UTC no clock change shortens a gap.
        var due: Timestamp? = cron.firstDue(after: Timestamp(seconds: 0), in: .utc)
        for _ in 0..<8 {
            guard let earlier = due, let next = cron.firstDue(after: earlier, in: .utc) else {
                break
            }
            (period, due) = (min(period, earlier.microseconds(until: next)), next)
        }
        self.init(.cron(cron, zone, period: period))
    }

    var expectation: Expectation {
        switch times {
        case .cron, .every: .stated
        case .observed: .observed
        case .loose: .loose
        }
    }

    /// The time between two due times, in microseconds; at most a day for an observed schedule.
    var period: Int {
        switch times {
        case .cron(_, _, let period), .every(let period): period
        case .observed(let schedule): schedule.periodSeconds * MonitorPeriod.second
        case .loose(let schedule): schedule.gapSeconds * MonitorPeriod.second
        }
    }

    var abandonedAfter: CountedRun? {
        if case .observed(let schedule) = times { schedule.abandonedAfter } else { nil }
    }

    var loose: LooseSchedule? { if case .loose(let schedule) = times { schedule } else { nil } }

    /// The first due time that the run which started then does not satisfy.
    func due(afterRunAt start: Timestamp) -> Timestamp? {
        switch times {
        case .cron(let expression, let zone, _):
            expression.firstDue(after: start.advanced(byMicroseconds: earliness), in: zone)
        case .every(let period): start.advanced(byMicroseconds: period)
        case .observed(let schedule): schedule.nextDue(afterRunAt: start)
        case .loose(let schedule): schedule.due(afterRunAt: start)
        }
    }

    /// The first due time after `time`, if no run has come since the due time `due`.
    func due(after time: Timestamp, following due: Timestamp) -> Timestamp? {
        func next(every period: Int) -> Timestamp {
            time.advanced(byMicroseconds: period - max(due.microseconds(until: time), 0) % period)
        }
        return switch times {
        case .cron(let expression, let zone, _): expression.firstDue(after: time, in: zone)
        case .every(let period): next(every: period)
        case .observed(let schedule): schedule.firstDue(after: time)
        case .loose(let schedule): next(every: schedule.gapSeconds * MonitorPeriod.second)
        }
    }

    private var earliness: Int {
        guard case .cron(_, _, let period) = times else { return 0 }
        return min(max(baseGrace, Self.leastEarliness), period / 4)
    }

    /// Whether some of a host's runs, which are in ascending order, have met two due times in a row.
    func isKept(by runs: ArraySlice<CountedRun>) -> Bool {
        /// The start of the run that met the due time after the run which started then.
        func successor(of start: Timestamp) -> Timestamp? {
            guard let due = due(afterRunAt: start) else { return nil }
            let slack: Int = earliness > 0 ? earliness : start.microseconds(until: due) / 2
            return runs.started(
                from: due.advanced(byMicroseconds: -slack),
                before: due.advanced(byMicroseconds: grace + 1)
            ).last?.startedAt
        }
        return runs.reversed().prefix(1_000).contains { (run: CountedRun) -> Bool in
            guard let next = successor(of: run.startedAt) else { return false }
            // The first run of an interval has no due time.
            guard case .cron(let expression, let zone, _) = times else {
                return successor(of: next) != nil
            }
            let met = expression.firstDue(
                after: run.startedAt.advanced(byMicroseconds: -grace - 1), in: zone)
            return met.map { run.startedAt.microseconds(until: $0) <= earliness } ?? false
        }
    }
}
