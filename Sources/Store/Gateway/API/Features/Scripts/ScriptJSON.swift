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

    func json(_ script: ScriptSummary) -> JSONObject {
        let (key, hosts) = (script.history.key, script.history.hosts)
        let counts = script.counts(on: reading.context.days)
        let (runs, failures) = (counts.runs.reduce(0, +), counts.failures.reduce(0, +))
        let hostNames = hosts.prefix(Self.hostLimit).map { Self.text($0.hostName) }
        let scheduleCount = script.schedules.count(where: { $0 != nil })
        let problems = ScriptProblem.allCases.filter(script.has).map(\.slug)
        return [
            "script_name": Self.text(key.scriptName), "file_name": Self.text(key.fileName),
            "application": Self.text(key.application), "hosts": hostNames,
            "host_count": hosts.count, "last_run": json(script.lastRun, of: key), "runs": runs,
            "failures": failures, "runs_by_day": counts.runs, "failures_by_day": counts.failures,
            "median_seconds": script.medianMicroseconds.map(Self.duration(_:)),
            "p95_seconds": script.p95Microseconds.map(Self.duration(_:)),
            "schedule": Self.json(script.schedule, zoneName: script.zoneName),
            "schedule_count": scheduleCount > 0 ? scheduleCount : nil, "problems": problems,
            "details": script.findings.map { json($0, of: script) },
            "more_details": script.unlistedCount > 0 ? script.unlistedCount : nil,
            "dismissed": script.dismissed.map { json($0, of: script) },
        ]
    }

    func json(_ shown: ScriptSummary.Run, of key: ScriptKey) -> JSONObject {
        RunJSON.json(shown.run, of: key, on: shown.hostName, reading.records[shown.run.sequence])
    }

    static func json(_ schedule: ScriptSummary.Schedule?, zoneName: String) -> JSONObject? {
        guard let schedule else { return nil }
        return [
            "summary": schedule.summary, "cron": schedule.observed?.cron,
            "interval_seconds": schedule.observed?.intervalSeconds,
            "time_zone": schedule.observed?.followsUTC == true ? "UTC" : zoneName,
            "grace_seconds": schedule.graceSeconds,
            "next_due": CivilTime.writable.contains(schedule.nextDue) ? schedule.nextDue : nil,
            "expectation": schedule.expectation.rawValue,
            "retired": schedule.isRetired ? true : nil, "host_name": text(schedule.hostName),
        ]
    }

    private func json(_ finding: Finding, of script: ScriptSummary) -> JSONObject {
        let record: RunRecord? = reading.records[script.shownRun(of: finding)]
        let cause: IncidentCause = finding.cause
        let message: String = FindingText.sentence(
            finding, failureMessage: record?.failureMessage, now: reading.context.now)
        // The host of a slowdown changes with each slow run.
        let scope: DismissalScope =
            finding.dismissal ?? (cause.recentMicroseconds > 0 ? .script : .host)
        let incidents = finding.incidents.map(\.id)
        return [
            "problem": finding.problem.slug, "host_name": Self.text(finding.hostName),
            "since": finding.since, "message": message, "sequence": finding.newestRun.value,
            "unique_id": record.map { Self.text($0.uniqueID) }, "due_at": cause.dueAt,
            "count": cause.count > 0 ? cause.count : nil,
            "usual_seconds": Self.duration(unlessZero: cause.usualMicroseconds),
            "recent_seconds": Self.duration(unlessZero: cause.recentMicroseconds),
            "limit_seconds": Self.duration(unlessZero: cause.limitMicroseconds),
            "expectation": finding.expectation?.rawValue, "scope": scope.rawValue,
            "incidents": incidents.isEmpty ? nil : incidents,
            "monitor": finding.isOfMonitor ? finding.incidents.first?.monitorName : nil,
        ]
    }

    /// A duration as a number of seconds.
    static func duration(_ microseconds: UInt64) -> RawJSON { RawJSON(seconds(microseconds)) }

    static func duration(unlessZero microseconds: UInt64) -> RawJSON? {
        microseconds > 0 ? duration(microseconds) : nil
    }

    static func text(_ name: [UInt8]) -> String { String(decoding: name, as: UTF8.self) }

    /// Exact, without trailing zeros.
    static func seconds(_ microseconds: UInt64) -> String {
        var fraction: Substring = String(1_000_000 + microseconds % 1_000_000).dropFirst()
        while fraction.last == "0" { fraction.removeLast() }
        return "\(microseconds / 1_000_000)" + (fraction.isEmpty ? "" : ".\(fraction)")
    }
}
