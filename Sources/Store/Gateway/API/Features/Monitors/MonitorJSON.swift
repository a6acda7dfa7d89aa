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

    static let schema: Schema = .named(
        "Monitor",
        .object([
            .required("name", .text()), .optional("application", .text()),
            .required("query", .text()),
            .required("failed_query", .text()),
            .required("per", .words(MonitorRule.Grouping.all.map(\.slug))),
            .optional("cron", .text()),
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
        ]))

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

    func list(for caller: ObjectReach) -> JSONObject {
        let rows = book.monitors.filter { caller.covers(.monitor($0.definition.rule)) }
        return ["monitors": rows.map { json($0) }, "evaluated": book.leaseRecord.until != .absent]
    }

    func json(_ row: MonitorRow, warning: String? = nil) -> JSONObject {
        let rule = row.definition.rule
        let hints = [("query", rule.query), ("failed query", rule.failedQuery)]
            .compactMap { name, query in
                TypedQuery.remark(onStored: query).map { "\(name): \($0)" }
            }
        var object = Self.json(row.definition)
        object += [
            "id": row.id, "reach": rule.reach.slug, "created_at": row.createdAt,
            "changed_at": row.changedAt, "muted_until": row.isMuted(at: now) ? row.mutedUntil : nil,
            "quiet_times": quietTimes[row.id]?.map {
                QuietTimeJSON.json($0, now: now, state.zones)
            },
            "mail_deliveries": LastDeliveryJSON.mail(to: row.definition.delivery.targets, state),
            "warning": warning, "open_incidents": openCounts[row.id, default: 0],
        ]
        object += dueTimes(of: rule)
        object += [
            "watches": row.coverage.map { Self.json($0, of: rule, now: now) },
            "hint": hints.isEmpty ? nil : hints.joined(separator: "; "), "error": fault(in: rule),
        ]
        return object
    }

    static func json(_ coverage: MonitorCoverage, of rule: MonitorRule, now: Timestamp)
        -> JSONObject
    {
        [
            "scheduled": coverage.scheduled, "unscheduled": coverage.unscheduled,
            "summary": summary(of: coverage, rule),
            "waits_until": coverage.waitsUntil.flatMap { now < $0 ? $0 : nil },
        ]
    }

    private static func summary(of coverage: MonitorCoverage, _ rule: MonitorRule) -> String? {
        let (watched, others) = (Int(coverage.scheduled), Int(coverage.unscheduled))
        if watched > 0 {
            let unlearned = Counted.text(others, "other job runs", "other jobs run")
            return "whether \(Counted.text(watched, "job runs", "jobs run")) on time"
                + (others > 0 ? "; it has not learned yet when \(unlearned)" : "")
        }
        if others > 0, rule.schedule != .observed {
            return "only whether any job runs, because all had stopped long before"
        }
        guard rule.schedule != .none else { return nil }
        let cause =
            others > 0
            ? "none is known yet for its \(Counted.text(others, "job"))" : "it has no active job"
        return "no schedule, so it cannot report a missed run: \(cause)"
    }

    /// The zone in which a rule's schedule is read.
    static func zoneName(of rule: MonitorRule, _ state: GatewayState) -> String {
        if case .cron(_, let zone) = rule.schedule, !zone.isEmpty { return zone }
        return (state.directory?.application(rule.application)?.times ?? TimeConventions()).timeZone
    }

    private func dueTimes(of rule: MonitorRule) -> JSONObject {
        guard case .cron(let text, _) = rule.schedule else { return [:] }
        let name: String = Self.zoneName(of: rule, state)
        guard let zone = state.zones[name], let cron = try? CronExpression(parsing: text) else {
            return ["time_zone_in_effect": name]
        }
        var times: [Timestamp] = []
        while times.count < Self.dueTimeCount,
            let due = cron.firstDue(after: times.last ?? now, in: zone)
        {
            times.append(due)
        }
        return ["time_zone_in_effect": name, "next_due": times]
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
    static func json(_ definition: MonitorDefinition) -> JSONObject {
        let (rule, delivery) = (definition.rule, definition.delivery)
        var object: JSONObject = [
            "name": definition.name, "application": rule.reach == .own ? rule.application : nil,
            "query": rule.query, "failed_query": rule.failedQuery, "per": rule.grouping.slug,
        ]
        switch rule.schedule {
        case .cron(let expression, let zone):
            object += ["cron": expression, "time_zone": zone.isEmpty ? nil : zone]
        case .interval(let seconds): object.add("interval_seconds", seconds)
        case .none, .observed: break
        }
        object.add("observed_schedule", rule.schedule == .observed)
        let durations = [
            ("grace_seconds", rule.graceSeconds), ("max_duration_seconds", rule.maxDurationSeconds),
            ("reminder_seconds", delivery.reminderSeconds),
        ]
        for (name, seconds) in durations where seconds > 0 { object.add(name, seconds) }
        object += [
            "failures": rule.failures, "misses": rule.misses, "hung": rule.checks.contains(.hung),
            "slower": rule.checks.contains(.slower), "targets": delivery.targets,
            "from": delivery.sender.isEmpty ? nil : delivery.sender,
            "include_notes": delivery.includesNotes,
        ]
        return object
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
