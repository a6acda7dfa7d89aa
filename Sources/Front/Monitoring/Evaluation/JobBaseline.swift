import PeerWire
import Records
import Times

/// What is usual for a job. Learning it reads all its runs, so it is learned again only after a
/// sixteenth of them has changed, after some hours, and before it opens an incident.
struct JobBaseline: Sendable {
    private static let lifetimeMicroseconds: Int = 6 * MonitorPeriod.hour

    private(set) var pattern: ObservedSchedule?
    private(set) var slowdown: IncidentCause?
    private var jobLimit: UInt64?
    /// Of hosts whose runs take longer than the job's; nil for one that sends no stops.
    private var hostLimits: [UInt64: UInt64?] = [:]
    /// Revisions since it was learned.
    var changeCount: Int = 0
    private var expiresAt: Timestamp = .absent

    func hungAfterMicroseconds(on host: UInt64) -> UInt64? { hostLimits[host, default: jobLimit] }

    func isOutdated(runCount: Int, now: Timestamp) -> Bool {
        now >= expiresAt || changeCount > runCount / 16
    }

    /// `zone`: nil if no pattern is needed. Otherwise the history has one host at most.
    mutating func learn(from history: JobHistory, zone: ZoneRules?, slowdowns: Bool, now: Timestamp)
    {
        self = JobBaseline()
        expiresAt = now.advanced(byMicroseconds: Self.lifetimeMicroseconds)
        let hosts: [UInt64] = history.hosts.keys.sorted()
        let end: Timestamp = now.advanced(byMicroseconds: 60 * MonitorPeriod.second)
        let runs: [ArraySlice<CountedRun>] = hosts.map {
            history.hosts[$0, default: []][...].started(from: .absent, before: end)
        }
        guard let first = runs.first else { return }
        pattern = zone.flatMap { ObservedSchedule(first, zone: $0) }
        if slowdowns { slowdown = Self.slowdown(of: runs, now: now) }
        jobLimit = UsualDurations(runs, now: now).hungAfter
        guard let limit = jobLimit, runs.count > 1 else { return }
        for (host, own) in zip(hosts, runs) {
            let ownLimit: UInt64? = UsualDurations([own], now: now).hungAfter
            if ownLimit.map({ $0 > limit })
                ?? (own.count(where: \.isOpen) >= UsualDurations.leastRuns)
            {
                hostLimits.updateValue(ownLimit, forKey: host)
            }
        }
    }

    private static func slowdown(of runs: [ArraySlice<CountedRun>], now: Timestamp)
        -> IncidentCause?
    {
        guard let found = Slowdown(runs, now: now) else { return nil }
        let slow: [CountedRun] = found.hosts.compactMap { runs[$0].last(where: found.isSlow) }
        var cause = IncidentCause(run: slow.max { $0.precedes($1) }?.sequence)
        (cause.usualMicroseconds, cause.recentMicroseconds) = (found.usual, found.recent)
        return cause
    }
}
