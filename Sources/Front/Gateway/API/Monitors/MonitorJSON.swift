import Bytes
import JSON
import Ledger
import Monitoring
import Queries
import Records
import Times

/// Monitors as JSON.
struct MonitorJSON {
    /// Due times that a monitor with a cron schedule shows.
    private static let dueTimeCount: Int = 3

    static let schema: Schema = .object([
        .required("name", .text()), .optional("application", .text()), .required("query", .text()),
        .required("failed_query", .text()),
        .required("per", .words(MonitorRule.Grouping.all.map(\.slug))), .optional("cron", .text()),
        .optional("time_zone", .text()), .optional("interval_seconds", .integer()),
        .required("observed_schedule", .flag), .optional("grace_seconds", .integer()),
        .optional("max_duration_seconds", .integer()), .required("failures", .integer()),
        .required("misses", .integer()), .required("hung", .flag), .required("slower", .flag),
        .required("targets", .array(.text())), .optional("from", .text()),
        .optional("reminder_seconds", .integer()), .required("include_notes", .flag),
        .required("id", .integer()), .required("reach", .reach), .required("created_at", .time),
        .required("changed_at", .time), .optional("muted_until", .time),
        .required("open_incidents", .integer()), .optional("time_zone_in_effect", .text()),
        .optional("mail_deliveries", LastDeliveryJSON.mailSchema),
        .optional("next_due", .array(.time)), .optional("error", .text()),
        .optional("watches", coverageSchema), .optional("hint", .text()),
        .optional("quiet_times", .array(QuietTimeJSON.schema)), .optional("warning", .text()),
    ])

    static let coverageSchema: Schema = .named(
        "MonitorCoverage",
        .object([
            .required("scheduled", .integer()), .required("unscheduled", .integer()),
            .optional("summary", .text()), .optional("waits_until", .time),
        ]))

    static let listSchema: Schema = .object([
        .required("monitors", .array(schema)), .required("evaluated", .flag),
    ])

    private let now: Timestamp
    private let state: GatewayState
    private let book: MonitorBook
    private let environment: MonitorEnvironment
    private let quietTimes: [UInt64: [QuietTimeRow]]
    private var openCounts: [UInt64: UInt64] = [:]

    init(at now: Timestamp, _ state: GatewayState) {
        self.now = now
        self.state = state
        book = state.directory?.monitors ?? MonitorBook()
        environment = MonitorEnvironment(
            applications: state.directory?.applications ?? [], zones: state.zones)
        quietTimes = Dictionary(
            grouping: book.quietTimes.rows.filter { !$0.time.isOver(at: now) }, by: \.monitor)
        for incident in book.incidents.open { openCounts[incident.key.monitor, default: 0] += 1 }
    }

    func list(for caller: ObjectReach) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.name("monitors", to: &output)
        var array = JSONArrayWriter(to: &output)
        for row in book.monitors where caller.covers(.monitor(row.definition.rule)) {
            array.element(to: &output)
            append(row, to: &output)
        }
        array.close(to: &output)
        object.member("evaluated", book.leaseRecord.until != .absent, to: &output)
        object.close(to: &output)
        return output
    }

    func append(_ row: MonitorRow, warning: String? = nil, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        Self.append(row.definition, in: &object, to: &output)
        object.member("id", row.id, to: &output)
        object.member("reach", row.definition.rule.reach.slug, to: &output)
        object.member("created_at", RFC3339.text(row.createdAt), to: &output)
        object.member("changed_at", RFC3339.text(row.changedAt), to: &output)
        if let until = row.mutedUntil, row.isMuted(at: now) {
            object.member("muted_until", RFC3339.text(until), to: &output)
        }
        if let rows = quietTimes[row.id] {
            object.name("quiet_times", to: &output)
            var array = JSONArrayWriter(to: &output)
            for quiet in rows {
                array.element(to: &output)
                QuietTimeJSON.append(quiet, now: now, state.zones, to: &output)
            }
            array.close(to: &output)
        }
        LastDeliveryJSON.addMail(
            to: row.definition.delivery.targets, state, in: &object, to: &output)
        if let warning { object.member("warning", warning, to: &output) }
        object.member("open_incidents", openCounts[row.id] ?? 0, to: &output)
        appendDueTimes(of: row.definition.rule, in: &object, to: &output)
        if let coverage = row.coverage {
            Self.append(coverage, of: row.definition.rule, now: now, in: &object, to: &output)
        }
        let hints = [
            ("query", row.definition.rule.query), ("failed query", row.definition.rule.failedQuery),
        ]
        .compactMap { name, query in TypedQuery.remark(onStored: query).map { "\(name): \($0)" } }
        if !hints.isEmpty { object.member("hint", hints.joined(separator: "; "), to: &output) }
        if let error = fault(in: row.definition.rule) { object.member("error", error, to: &output) }
        object.close(to: &output)
    }

    /// Appends the member `watches`.
    static func append(
        _ coverage: MonitorCoverage, of rule: MonitorRule, now: Timestamp,
        in parent: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        parent.name("watches", to: &output)
        var object = JSONObjectWriter(to: &output)
        object.member("scheduled", UInt64(coverage.scheduled), to: &output)
        object.member("unscheduled", UInt64(coverage.unscheduled), to: &output)
        let (watched, others) = (Int(coverage.scheduled), Int(coverage.unscheduled))
        let unlearned: String = Counted.text(others, "other job runs", "other jobs run")
        if watched > 0 {
            let summary: String =
                "whether \(Counted.text(watched, "job runs", "jobs run")) on time"
                + (others > 0 ? "; it has not learned yet when \(unlearned)" : "")
            object.member("summary", summary, to: &output)
        } else if others > 0, rule.schedule != .observed {
            let summary: String = "only whether any job runs, because all had stopped long before"
            object.member("summary", summary, to: &output)
        } else if rule.schedule != .none {
            let cause: String =
                others > 0
                ? "none is known yet for its \(Counted.text(others, "job"))"
                : "it has no active job"
            object.member(
                "summary", "no schedule, so it cannot report a missed run: \(cause)", to: &output)
        }
        if let end = coverage.waitsUntil, now < end {
            object.member("waits_until", RFC3339.text(end), to: &output)
        }
        object.close(to: &output)
    }

    /// The definition for an administrative record.
    static func details(of definition: MonitorDefinition) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        append(definition, in: &object, to: &output)
        object.close(to: &output)
        return output
    }

    /// The zone in which a rule's schedule is read.
    static func zoneName(of rule: MonitorRule, _ state: GatewayState) -> String {
        if case .cron(_, let zone) = rule.schedule, !zone.isEmpty { return zone }
        return (state.directory?.application(rule.application)?.times ?? TimeConventions()).timeZone
    }

    private func appendDueTimes(
        of rule: MonitorRule, in object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        guard case .cron(let text, _) = rule.schedule else { return }
        let name: String = Self.zoneName(of: rule, state)
        object.member("time_zone_in_effect", name, to: &output)
        guard let zone = state.zones[name], let cron = try? CronExpression(parsing: text) else {
            return
        }
        var times: [Timestamp] = []
        while times.count < Self.dueTimeCount,
            let due = cron.firstDue(after: times.last ?? now, in: zone)
        {
            times.append(due)
        }
        object.member("next_due", times.map { RFC3339.text($0) }, to: &output)
    }

    /// Why this gateway cannot read the rule, which a gateway of another release or host accepted.
    private func fault(in rule: MonitorRule) -> String? {
        do throws(MonitorFault) {
            _ = try MonitorPlan(rule, environment)
            return nil
        } catch {
            return error.message
        }
    }

    /// The members that a request can set, so that sending them again changes nothing.
    private static func append(
        _ definition: MonitorDefinition, in object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        let (rule, delivery): (MonitorRule, MonitorDelivery) = (
            definition.rule, definition.delivery
        )
        object.member("name", definition.name, to: &output)
        if rule.reach == .own { object.member("application", rule.application, to: &output) }
        object.member("query", rule.query, to: &output)
        object.member("failed_query", rule.failedQuery, to: &output)
        object.member("per", rule.grouping.slug, to: &output)
        switch rule.schedule {
        case .cron(let expression, let zone):
            object.member("cron", expression, to: &output)
            if !zone.isEmpty { object.member("time_zone", zone, to: &output) }
        case .interval(let seconds): object.member("interval_seconds", UInt64(seconds), to: &output)
        case .none, .observed: break
        }
        object.member("observed_schedule", rule.schedule == .observed, to: &output)
        let durations: [(name: StaticString, seconds: UInt32)] = [
            ("grace_seconds", rule.graceSeconds), ("max_duration_seconds", rule.maxDurationSeconds),
            ("reminder_seconds", delivery.reminderSeconds),
        ]
        for (name, seconds) in durations where seconds > 0 {
            object.member(name, UInt64(seconds), to: &output)
        }
        object.member("failures", UInt64(rule.failures), to: &output)
        object.member("misses", UInt64(rule.misses), to: &output)
        object.member("hung", rule.checks.contains(.hung), to: &output)
        object.member("slower", rule.checks.contains(.slower), to: &output)
        object.member("targets", delivery.targets, to: &output)
        if !delivery.sender.isEmpty { object.member("from", delivery.sender, to: &output) }
        object.member("include_notes", delivery.includesNotes, to: &output)
    }
}

extension MonitorRule.Grouping {
    static let all: [MonitorRule.Grouping] = [.whole, .script, .host]

    /// The value of `per`.
    var slug: String {
        switch self {
        case .whole: "all"
        case .script: "script"
        case .host: "host"
        }
    }
}

extension MonitorRule.Checks {
    /// Each check with its parameter.
    static let named: [(name: ParameterName, check: MonitorRule.Checks)] = [
        (.hung, .hung), (.slower, .slower),
    ]
}
