import PeerWire
import Records

/// What is usual for a job. Learning it reads all its runs, so it is learned again only after a
/// sixteenth of them has changed, after some hours, and before it opens an incident.
struct JobBaseline: Sendable {
    private static let lifetimeMicroseconds: Int = 6 * MonitorPeriod.hour

    private(set) var pattern: ObservedSchedule?
    private(set) var hungAfterMicroseconds: UInt64?
    private(set) var slowdown: IncidentCause?
    /// Revisions since it was learned.
    var changeCount: Int = 0
    private var expiresAt: Timestamp = .absent

    func isOutdated(runCount: Int, now: Timestamp) -> Bool {
        now >= expiresAt || changeCount > runCount / 16
    }

    /// `zone`: nil if no pattern is needed.
    mutating func learn(
        from runs: [CountedRun], durations: Bool, zone: ZoneRules?, now: Timestamp
    ) {
        self = JobBaseline()
        expiresAt = now.advanced(byMicroseconds: Self.lifetimeMicroseconds)
        guard !runs.isEmpty else { return }
        guard durations else {
            pattern = zone.flatMap { ObservedSchedule(runs, zone: $0) }
            return
        }
        let history: ScriptHistory = ScriptHistory(
            key: ScriptKey(application: [], fileName: [], scriptName: []),
            hosts: [HostHistory(hostName: [], runs: runs)])
        let assessment: ScriptAssessment = ScriptAssessment(history, zone: zone ?? .utc, now: now)
        if zone != nil { pattern = assessment.schedules.first ?? nil }
        hungAfterMicroseconds = assessment.hungAfterMicroseconds
        slowdown = assessment.findings.first { $0.problem == .slower }?.cause
    }
}
