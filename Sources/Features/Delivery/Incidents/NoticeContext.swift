package import Ledger
import Monitoring
import PeerWire
import Records
package import Times

/// The data needed to turn the notices of one attempt into messages. It has texts of events, so it
/// lives no longer than the attempt.
package struct NoticeContext: Sendable {
    struct Zone: Sendable {
        static let utc: Zone = .init(name: "UTC", rules: .utc)

        let name: String
        let rules: ZoneRules
    }

    var runs: [Sequence: RunRecord] = [:]
    /// Whether the read has succeeded, so that a run which is missing has been removed.
    package internal(set) var isComplete: Bool = false
    /// A missing run before this sequence has expired.
    var expiredBefore: Sequence = .zero
    /// Whether the cluster refuses events for want of room when the message is sent.
    package var areDisksFull: Bool = false
    /// Whether some stored events have no intact copy when the message is sent.
    package var hasDamage: Bool = false
    /// The seconds by which the gateway's host is ahead of UTC at a time in microseconds.
    package var hostOffset: @Sendable (Int64) -> Int = { _ in 0 }
    /// The recent runs of the scripts whose schedules are learned, if they could be read in time.
    var histories: [ScriptHistory] = []
    private(set) var monitors: [UInt64: MonitorRow] = [:]
    /// Incidents of the notices that are no longer open.
    private(set) var closedIncidents: Set<UInt64> = []
    /// Incidents whose dismissal has ended the watch of their job.
    private(set) var endedWatches: Set<UInt64> = []
    private(set) var unjudged: PeriodTable?
    /// Time zones by application. Zones that this machine does not know are omitted.
    private var zones: [String: Zone] = [:]
    private var cronZones: [UInt64: Zone] = [:]

    package init() {}

    package var hasRuns: Bool { !runs.isEmpty }

    /// Adds what the directory says about the incidents of `mails`, and about the runs' applications.
    package mutating func add(
        from directory: Directory, zones known: TimeZones, for mails: [OwedMail]
    ) {
        unjudged = directory.monitors.unjudged
        for item in mails.flatMap({ $0.notice?.items ?? [] }) {
            let incident: Incident = item.incident
            monitors[incident.key.monitor] = directory.monitors.monitor(incident.key.monitor)
            if let run = incident.cause.run.flatMap({ runs[$0] }),
                directory.monitors.hasEndedWatch(incident, of: run)
            {
                endedWatches.insert(incident.id)
            }
            if directory.monitors.incidents[incident.key]?.id != incident.id {
                closedIncidents.insert(incident.id)
            }
        }
        for (id, row) in monitors {
            guard case .cron(_, let name) = row.definition.rule.schedule, let rules = known[name]
            else { continue }
            cronZones[id] = Zone(name: name, rules: rules)
        }
        let applications: [String] =
            runs.values.map { String(decoding: $0.key.application, as: UTF8.self) }
            + monitors.values.map(\.definition.rule.application)
        for application in applications {
            guard let name = directory.application(application)?.times.timeZone,
                let rules = known[name]
            else { continue }
            zones[application] = Zone(name: name, rules: rules)
        }
    }

    /// The schedule that the job of `run` had at that time, as the Scripts page shows it.
    func learnedSchedule(of run: RunRecord, isOfHost: Bool, at time: Timestamp) -> ScriptAssessment
        .Schedule?
    {
        guard var history = histories.first(where: { $0.key == run.key }) else { return nil }
        if isOfHost { history.hosts.removeAll { $0.hostName != run.hostName } }
        guard !history.hosts.isEmpty else { return nil }
        let zone = zones[String(decoding: run.key.application, as: UTF8.self)] ?? .utc
        let assessment = ScriptAssessment(history, zone: zone.rules, now: time)
        return history.hosts.count == 1 ? assessment.schedules[0] : assessment.sharedSchedule
    }

    /// A host on which the script has begun to run since `run`.
    func newHost(after run: RunRecord) -> [UInt8]? {
        histories.first { $0.key == run.key }?.hosts.first {
            $0.hostName != run.hostName && $0.runs.first?.startedAt ?? .absent > run.run.startedAt
        }?.hostName
    }

    func zone(of application: String, monitor: UInt64) -> Zone {
        cronZones[monitor] ?? zones[application] ?? .utc
    }
}
