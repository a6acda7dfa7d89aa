import JSON
import Monitoring
import PeerWire
import Records
import Times

/// Writes the row of a script, and the objects in it.
struct ScriptJSON {
    /// Hosts that a row names.
    private static let hostLimit: Int = 20

    private static let problemSchema: Schema = .words(ScriptProblem.allCases.map(\.slug))

    private static let expectationSchema: Schema = .words(Expectation.allCases.map(\.rawValue))

    static let scheduleSchema: Schema = .named(
        "ObservedSchedule",
        .object([
            .required("summary", .text()), .optional("cron", .text()),
            .optional("interval_seconds", .integer()), .required("time_zone", .text()),
            .required("grace_seconds", .integer()), .optional("next_due", .time),
            .required("host_name", .text()), .required("expectation", expectationSchema),
            .optional("retired", .flag),
        ]))

    private static let findingSchema: Schema = .named(
        "ScriptProblem",
        .object([
            .required("problem", problemSchema), .required("host_name", .text()),
            .required("since", .time), .required("message", .text()),
            .required("sequence", .integer()), .optional("unique_id", .text()),
            .optional("due_at", .time), .optional("count", .integer()),
            .optional("usual_seconds", .number), .optional("recent_seconds", .number),
            .optional("limit_seconds", .number), .optional("expectation", expectationSchema),
            .required("scope", .words(DismissalScope.allCases.map(\.rawValue))),
            .optional("incidents", .array(.integer())), .optional("monitor", .text()),
        ]))

    static let rowSchema: Schema = .named(
        "Script",
        .object([
            .required("script_name", .text()), .required("file_name", .text()),
            .required("application", .text()), .required("hosts", .array(.text())),
            .required("host_count", .integer()), .required("last_run", RunJSON.schema),
            .required("runs", .integer()), .required("failures", .integer()),
            .required("runs_by_day", .array(.integer())),
            .required("failures_by_day", .array(.integer())), .optional("median_seconds", .number),
            .optional("p95_seconds", .number), .optional("schedule", scheduleSchema),
            .optional("schedule_count", .integer()), .required("problems", .array(problemSchema)),
            .required("details", .array(findingSchema)), .optional("more_details", .integer()),
            .required("dismissed", .array(findingSchema)),
        ]))

    let reading: ScriptReading

    func append(_ script: ScriptSummary, to output: inout [UInt8]) {
        let (key, hosts): (ScriptKey, [HostHistory]) = (script.history.key, script.history.hosts)
        let counts: (runs: [Int], failures: [Int]) = script.counts(on: reading.context.days)
        var object = JSONObjectWriter(to: &output)
        object.member("script_name", Self.text(key.scriptName), to: &output)
        object.member("file_name", Self.text(key.fileName), to: &output)
        object.member("application", Self.text(key.application), to: &output)
        let names: [String] = hosts.prefix(Self.hostLimit).map { Self.text($0.hostName) }
        object.member("hosts", names, to: &output)
        object.member("host_count", UInt64(hosts.count), to: &output)
        object.name("last_run", to: &output)
        append(script.lastRun, of: key, to: &output)
        object.member("runs", UInt64(counts.runs.reduce(0, +)), to: &output)
        object.member("failures", UInt64(counts.failures.reduce(0, +)), to: &output)
        object.list("runs_by_day", counts.runs, to: &output) {
            JSONWriter.append(UInt64($0), to: &$1)
        }
        object.list("failures_by_day", counts.failures, to: &output) {
            JSONWriter.append(UInt64($0), to: &$1)
        }
        object.duration("median_seconds", script.medianMicroseconds, to: &output)
        object.duration("p95_seconds", script.p95Microseconds, to: &output)
        Self.append(script.schedule, zoneName: script.zoneName, in: &object, to: &output)
        let scheduleCount: Int = script.schedules.count(where: { $0 != nil })
        if scheduleCount > 0 { object.member("schedule_count", UInt64(scheduleCount), to: &output) }
        object.member(
            "problems", ScriptProblem.allCases.filter(script.has).map(\.slug), to: &output)
        object.list("details", script.findings, to: &output) { append($0, of: script, to: &$1) }
        if script.unlistedCount > 0 {
            object.member("more_details", UInt64(script.unlistedCount), to: &output)
        }
        object.list("dismissed", script.dismissed, to: &output) { append($0, of: script, to: &$1) }
        object.close(to: &output)
    }

    func append(_ shown: ScriptSummary.Run, of key: ScriptKey, to output: inout [UInt8]) {
        let record: RunRecord? = reading.records[shown.run.sequence]
        RunJSON.append(shown.run, of: key, on: shown.hostName, record, to: &output)
    }

    /// Appends the member `schedule`, if there is one.
    static func append(
        _ schedule: ScriptSummary.Schedule?, zoneName: String, in parent: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        guard let schedule else { return }
        parent.name("schedule", to: &output)
        var object = JSONObjectWriter(to: &output)
        object.member("summary", schedule.summary, to: &output)
        if let cron = schedule.observed?.cron { object.member("cron", cron, to: &output) }
        if let interval = schedule.observed?.intervalSeconds {
            object.member("interval_seconds", Int64(interval), to: &output)
        }
        object.member(
            "time_zone", schedule.observed?.followsUTC == true ? "UTC" : zoneName, to: &output)
        object.member("grace_seconds", Int64(schedule.graceSeconds), to: &output)
        if CivilTime.writable.contains(schedule.nextDue) {
            object.member("next_due", RFC3339.text(schedule.nextDue), to: &output)
        }
        object.member("expectation", schedule.expectation.rawValue, to: &output)
        if schedule.isRetired { object.member("retired", true, to: &output) }
        object.member("host_name", text(schedule.hostName), to: &output)
        object.close(to: &output)
    }

    private func append(_ finding: Finding, of script: ScriptSummary, to output: inout [UInt8]) {
        let record: RunRecord? = reading.records[script.shownRun(of: finding)]
        let cause: IncidentCause = finding.cause
        let message: String = FindingText.sentence(
            finding, failureMessage: record?.failureMessage, now: reading.context.now)
        var object = JSONObjectWriter(to: &output)
        object.member("problem", finding.problem.slug, to: &output)
        object.member("host_name", Self.text(finding.hostName), to: &output)
        object.member("since", RFC3339.text(finding.since), to: &output)
        object.member("message", message, to: &output)
        object.member("sequence", finding.newestRun.value, to: &output)
        if let record { object.member("unique_id", Self.text(record.uniqueID), to: &output) }
        if let due = cause.dueAt { object.member("due_at", RFC3339.text(due), to: &output) }
        if cause.count > 0 { object.member("count", UInt64(cause.count), to: &output) }
        let durations: [(StaticString, UInt64)] = [
            ("usual_seconds", cause.usualMicroseconds),
            ("recent_seconds", cause.recentMicroseconds),
            ("limit_seconds", cause.limitMicroseconds),
        ]
        for (name, duration) in durations where duration > 0 {
            object.duration(name, duration, to: &output)
        }
        if let expectation = finding.expectation {
            object.member("expectation", expectation.rawValue, to: &output)
        }
        // The host of a slowdown changes with each slow run.
        let scope: DismissalScope =
            finding.dismissal ?? (cause.recentMicroseconds > 0 ? .script : .host)
        object.member("scope", scope.rawValue, to: &output)
        if let incident = finding.incidents.first {
            object.list("incidents", finding.incidents, to: &output) {
                JSONWriter.append($0.id, to: &$1)
            }
            if finding.isOfMonitor { object.member("monitor", incident.monitorName, to: &output) }
        }
        object.close(to: &output)
    }

    static func text(_ name: [UInt8]) -> String { String(decoding: name, as: UTF8.self) }

    /// Exact, without trailing zeros.
    static func seconds(_ microseconds: UInt64) -> String {
        var fraction: Substring = String(1_000_000 + microseconds % 1_000_000).dropFirst()
        while fraction.last == "0" { fraction.removeLast() }
        return "\(microseconds / 1_000_000)" + (fraction.isEmpty ? "" : ".\(fraction)")
    }
}

extension JSONObjectWriter {
    /// A member in seconds; none for nil.
    mutating func duration(
        _ member: StaticString, _ microseconds: UInt64?, to output: inout [UInt8]
    ) {
        guard let microseconds else { return }
        name(member, to: &output)
        output += ScriptJSON.seconds(microseconds).utf8
    }

    /// A member that is an array, whose elements `append` writes.
    mutating func list<Element>(
        _ member: StaticString, _ elements: [Element], to output: inout [UInt8],
        _ append: (Element, inout [UInt8]) -> Void
    ) {
        name(member, to: &output)
        var array = JSONArrayWriter(to: &output)
        for element in elements {
            array.element(to: &output)
            append(element, &output)
        }
        array.close(to: &output)
    }
}
