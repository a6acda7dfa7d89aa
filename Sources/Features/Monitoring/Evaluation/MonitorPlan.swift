import Bytes
import PeerWire
import Queries
package import Records
package import Times

/// The cluster and machine settings that monitors need besides their own rules.
package struct MonitorEnvironment: Sendable {
    package let applications: [ApplicationRow]
    package let zones: TimeZones

    package init(applications: [ApplicationRow], zones: TimeZones) {
        self.applications = applications
        self.zones = zones
    }

    func application(_ slug: String) -> ApplicationRow? { applications.first { $0.slug == slug } }

    /// nil if this machine does not know the application's zone.
    func zone(ofApplication slug: [UInt8]) -> ZoneRules? {
        let row: ApplicationRow? = applications.first { $0.slug.utf8.elementsEqual(slug) }
        return zones[row?.times.timeZone ?? "UTC"]
    }
}

/// Why a monitor is not evaluated. The message quotes no query and no event, so it may be logged.
package struct MonitorFault: Error, Equatable, Sendable {
    package let message: String

    init(_ message: String) { self.message = message }
}

/// Periods of the evaluation, in microseconds.
enum MonitorPeriod {
    static let second: Int = 1_000_000
    static let hour: Int = 3_600 * second
    static let day: Int = 24 * hour
    /// A run that ended longer ago when it was recorded is backdated.
    static let recent: Int = day
    /// A new monitor reports the stored problems that began at most so long before it.
    static let lookBack: Int = 7 * day
    /// Days of runs from which durations and schedules are learned.
    static let historyDays: Int = HistoryWindow.standardDays
}

/// A monitor's rule, ready to be evaluated.
package final class MonitorPlan: Sendable {
    /// The plan with which the Scripts page assesses scripts.
    static let allScripts: MonitorPlan = {
        var rule = MonitorRule()
        (rule.grouping, rule.schedule, rule.checks) = (.script, .observed, [.hung, .slower])
        let environment = MonitorEnvironment(applications: [], zones: .utc)
        guard let plan = try? MonitorPlan(rule, environment) else {
            preconditionFailure("a rule without a query or a cron expression cannot be read")
        }
        return plan
    }()

    let rule: MonitorRule
    /// Selects the runs, within the rule's reach.
    let filter: EventFilter
    let query: QueryExpression
    let failedQuery: QueryExpression?
    /// Its cron expression or interval.
    let statedSchedule: JobSchedule?
    let zones: TimeZones
    private let selection: CompiledFilter
    private let failure: CompiledFilter?

    package init(_ rule: MonitorRule, _ environment: MonitorEnvironment) throws(MonitorFault) {
        let application: ApplicationRow? = environment.application(rule.application)
        let conventions: TimeConventions = application?.times ?? TimeConventions()
        let times = TimeReading(conventions, zones: environment.zones)
        let query: QueryExpression = try Self.parse(rule.query, as: "query", times)
        let failed: QueryExpression = try Self.parse(rule.failedQuery, as: "failed_query", times)
        var filter = EventFilter()
        filter.reach = EventReach(
            auditEvents: rule.reach, administration: rule.reach, of: application)
        filter.require(query)
        var schedule = try Self.schedule(
            rule.schedule, defaultZone: conventions.timeZone, environment.zones)
        if rule.graceSeconds > 0 { schedule?.grace = Int(rule.graceSeconds) * MonitorPeriod.second }
        statedSchedule = schedule
        zones = environment.zones
        self.rule = rule
        self.filter = filter
        self.query = query
        failedQuery = failed == .all([]) ? nil : failed
        selection = CompiledFilter(filter)
        failure = failed == .all([]) ? nil : CompiledFilter(failed)
    }

    private static func parse(
        _ text: String, as name: String, _ times: TimeReading
    ) throws(MonitorFault) -> QueryExpression {
        do throws(QueryError) {
            return try EventQuery(parsing: text, now: nil, times: times).expression
        } catch {
            throw MonitorFault("this gateway cannot parse `\(name)` at character \(error.position)")
        }
    }

    private static func schedule(
        _ schedule: MonitorSchedule, defaultZone: String, _ zones: TimeZones
    ) throws(MonitorFault) -> JobSchedule? {
        if case .interval(let seconds) = schedule {
            return JobSchedule(.every(microseconds: Int(seconds) * MonitorPeriod.second))
        }
        guard case .cron(let text, let zoneName) = schedule else { return nil }
        let name: String = zoneName.isEmpty ? defaultZone : zoneName
        guard let zone = zones[name] else {
            throw MonitorFault("this gateway does not know the time zone \(name)")
        }
        do throws(ScheduleError) {
            return JobSchedule(cron: try CronExpression(parsing: text), zone: zone)
        } catch {
            throw MonitorFault("this gateway cannot parse `cron`: \(error.message)")
        }
    }

    // MARK: What it needs

    /// Whether a run hangs after much longer than usual. Under a stated schedule its start would satisfy
    /// the due time, and nothing would be reported.
    var learnsLimits: Bool {
        rule.checks.contains(.hung) || statedSchedule != nil && rule.maxDurationSeconds == 0
    }
    /// Whether a host is due from its first run on, whatever the other hosts do.
    var expectsEveryHost: Bool { rule.grouping == .host && statedSchedule != nil }
    /// Whether the grace of its stated schedule follows each job's delays.
    var learnsGrace: Bool { statedSchedule != nil && rule.graceSeconds == 0 }
    var watchesOpenRuns: Bool { rule.maxDurationSeconds > 0 || learnsLimits }
    /// Whether it learns what is usual, or which hosts have a schedule.
    var keepsHistory: Bool {
        learnsLimits || learnsGrace || !rule.checks.isEmpty || rule.grouping == .script
            || rule.grouping == .host && rule.schedule != .none
    }
    var maxMicroseconds: UInt64 { UInt64(rule.maxDurationSeconds) * 1_000_000 }

    /// nil where the schedule decides.
    var graceMicroseconds: Int? {
        rule.graceSeconds == 0 ? nil : Int(rule.graceSeconds) * MonitorPeriod.second
    }

    /// Days of history that have to be read, beside the last 40 runs on each host.
    var historyDays: Int {
        guard watchesOpenRuns || keepsHistory || rule.failures > 20 else { return 1 }
        return MonitorPeriod.historyDays + min(Int(rule.maxDurationSeconds) / 86_400, 400)
    }

    /// Whether the names of a run's script and host decide all that its queries ask.
    var testsOnlyNames: Bool {
        failedQuery == nil && query.terms.allSatisfy { Self.result(of: $0, Self.nobody, []) != nil }
    }

    /// Whether a node takes both queries in one filter.
    var mayJoinQueries: Bool {
        rule.query.utf8.count + rule.failedQuery.utf8.count <= QueryLimits.bytes
            && query.terms.count + (failedQuery?.terms.count ?? 0) <= QueryLimits.terms
    }

    // MARK: Matching

    func accepts(
        _ record: RecordView, in bytes: Span<UInt8>, recordedAt: Timestamp, work: inout Int
    ) -> Bool {
        let marker = LooseNote.fileName
        return !bytes.equals(marker.span, in: record.fileName)
            && selection.accepts(record, in: bytes, recordedAt: recordedAt, work: &work)
    }

    /// One revision as a run.
    func run(of item: SliceRecords.Item, in bytes: Span<UInt8>) -> CountedRun {
        var duration: UInt64 = CountedRun.duration(of: item.record)
        if duration == CountedRun.running, EventOutcome(of: item.record, in: bytes) == .ok {
            duration = CountedRun.withoutDuration
        }
        return CountedRun(
            sequence: item.sequence, startedAt: item.record.startedAt, duration: duration,
            isFailed: isFailed(item.record, in: bytes, recordedAt: item.recordedAt)
        ).dated(recordedAt: item.receivedAt)
    }

    func isFailed(_ record: RecordView, in bytes: Span<UInt8>, recordedAt: Timestamp) -> Bool {
        failure?.accepts(record, in: bytes, recordedAt: recordedAt)
            ?? (EventOutcome(of: record, in: bytes) == .failed)
    }

    /// False if the names rule out every run of the script on that host.
    func mayAccept(_ key: ScriptKey, host: [UInt8]) -> Bool {
        query.result { Self.result(of: $0, key, host) } ?? true
    }

    private static let nobody: ScriptKey = .init(application: [], fileName: [], scriptName: [])

    /// nil if the term tests more than these names.
    private static func result(of term: QueryTerm, _ key: ScriptKey, _ host: [UInt8]) -> Bool? {
        func value(_ attribute: AttributeValue.Attribute) -> [UInt8]? {
            switch attribute {
            case .scriptName: key.scriptName
            case .fileName: key.fileName
            case .application: key.application
            case .hostName: host
            case .uniqueID, .updatedIn: nil
            }
        }
        switch term {
        case .exact(let attribute, let expected): return value(attribute).map { $0 == expected }
        case .pattern(let attribute, let pattern):
            guard let name = value(attribute) else { return nil }
            return pattern.matches(name.span)
        default: return nil
        }
    }
}
