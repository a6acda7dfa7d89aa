import Ledger
import Records
import Times

/// The periods that excuse a job's due times: mutes, quiet times, and history that is gone.
struct UnjudgedPeriods {
    /// Recurring windows in a row that may excuse a job. A job whose due times all lie in them is meant to
    /// run then, so beyond this they excuse nothing and only hold its messages.
    private static let windowLimit: Int = 64

    private let periods: [UnjudgedPeriod]
    /// All of these have to be covered, so that one host's rest excuses no other host of the job.
    private let origins: Set<RunOrigin>
    private let zones: TimeZones

    init(of runs: JobRuns, _ criteria: JobCriteria) {
        let (book, monitor) = (criteria.book, criteria.watch.monitor)
        periods =
            (book.unjudged.periods[monitor] ?? []).filter { $0.cause == .quiet }
            + book.quietTimes.rows.filter { $0.monitor == monitor }.map(\.period)
        let known = periods.isEmpty ? [] : runs.ofLastDay.map(\.origin)
        origins = Set(known.isEmpty ? [RunOrigin(machine: 0, name: 0)] : known)
        zones = criteria.plan.zones
    }

    /// The start of the monitor's last run before a removal, which may have let it expire.
    static func endOfExpiry(_ criteria: JobCriteria) -> Timestamp? {
        criteria.book.unjudged.periods[criteria.watch.monitor]?.last { $0.cause == .expired }?.until
    }

    /// The first due time from `due` on that no period excuses; nil if the schedule has none.
    func firstDue(from due: Timestamp, _ schedule: JobSchedule) -> Timestamp? {
        for candidates in [periods, periods.filter { $0.repetition == nil }] {
            var current = due
            for _ in 0...(candidates.count + Self.windowLimit) {
                guard let end = end(of: candidates, at: current) else { return current }
                let last = end.advanced(byMicroseconds: -1)
                guard let next = schedule.due(after: last, following: current) else { return nil }
                current = next
            }
        }
        return due
    }

    /// Until when the job is excused without a break; nil if it is not at `time`.
    private func end(of candidates: [UnjudgedPeriod], at time: Timestamp) -> Timestamp? {
        let ends = origins.compactMap { origin in
            candidates.filter { $0.covers(origin) }.compactMap { $0.end(at: time, zones) }.max()
        }
        return ends.count == origins.count ? ends.min() : nil
    }
}

extension UnjudgedPeriod {
    fileprivate func covers(_ origin: RunOrigin) -> Bool {
        (host == 0 || host == origin.machine) && (script == 0 || script == origin.name)
    }

    /// The end of the window that contains `time`, if there is one.
    fileprivate func end(at time: Timestamp, _ zones: TimeZones) -> Timestamp? {
        guard from <= time, time < until else { return nil }
        var windows = QuietTime()
        (windows.from, windows.until, windows.repetition) = (from, until, repetition)
        return windows.window(at: time, zones).flatMap { $0.contains(time) ? $0.upperBound : nil }
    }
}
