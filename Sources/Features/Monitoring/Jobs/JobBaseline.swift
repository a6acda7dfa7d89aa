import PeerWire
import Records
import Times

/// A job's usual behaviour. Learning it reads all its runs, so beyond 64 of them it is learned
/// again only after a sixteenth has changed, after some hours, and before it opens an incident.
struct JobBaseline: Sendable {
    /// Runs that have become slower.
    struct Trend: Sendable {
        let cause: IncidentCause
        let since: Timestamp
        /// The offset of the newest slow run's host among those that were learned from.
        let host: Int
    }

    private static let lifetimeMicroseconds: Int = 6 * MonitorPeriod.hour

    /// Learned from the runs, or a monitor's schedule that they have kept.
    var schedule: JobSchedule?
    /// `JobSchedule.learnedGrace` under the monitor's schedule.
    var learnedGrace: Int = 0
    private(set) var durations: UsualDurations?
    private(set) var trend: Trend?
    /// Revisions since it was learned.
    var changeCount: Int = 0
    private(set) var expiresAt: Timestamp = .absent

    init() {}

    /// `hosts` have no runs of the future.
    init(_ hosts: [ArraySlice<CountedRun>], looksForTrend: Bool, now: Timestamp) {
        expiresAt = now.advanced(byMicroseconds: Self.lifetimeMicroseconds)
        durations = UsualDurations(hosts, now: now)
        if looksForTrend { trend = Self.trend(of: hosts, now: now) }
    }

    func isOutdated(runCount: Int, now: Timestamp) -> Bool {
        now >= expiresAt || changeCount > max(runCount - 64, 0) / 16
    }

    mutating func expire() { expiresAt = .absent }

    private static func trend(of hosts: [ArraySlice<CountedRun>], now: Timestamp) -> Trend? {
        guard let slowdown = Slowdown(hosts, now: now) else { return nil }
        var all: [CountedRun] = slowdown.hosts.flatMap { hosts[$0] }
        if slowdown.hosts.count > 1 { all.sort { $0.precedes($1) } }
        guard let first = slowdown.firstRun(among: all),
            let newest = all.last(where: slowdown.isSlow),
            let host = slowdown.hosts.first(where: { hosts[$0].contains(newest) })
        else { return nil }
        var cause = IncidentCause(run: newest.sequence)
        (cause.usualMicroseconds, cause.recentMicroseconds) = (slowdown.usual, slowdown.recent)
        return Trend(cause: cause, since: first.startedAt, host: host)
    }
}
