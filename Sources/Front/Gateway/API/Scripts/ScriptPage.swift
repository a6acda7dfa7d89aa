import ExportFormat
import JSON
import Monitoring
import PeerWire
import Records

/// The response of `GET /v1/scripts/detail`.
struct ScriptPage: ScriptView {
    /// Hosts that are listed: those with the latest runs.
    private static let hostLimit: Int = 200
    /// Failed runs whose messages are read: the newest ones.
    private static let failureLimit: Int = 1_000
    private static let recentLimit: Int = 20

    private static let figures: [Schema.Member] = [
        .required("runs", .integer()), .required("failures", .integer()),
        .optional("median_seconds", .number), .optional("p95_seconds", .number),
    ]
    private static let hostMembers: [Schema.Member] = [
        .required("host_name", .text()), .required("last_run", RunJSON.schema),
        .optional("schedule", ScriptJSON.scheduleSchema),
    ]
    private static let failureSchema: Schema = .object([
        .required("message", .text()), .required("count", .integer()), .required("first", .time),
        .required("last", .time), .required("sequence", .integer()),
        .required("unique_id", .text()), .optional("varies", .flag),
    ])

    static let schema: Schema = .object([
        .optional("damaged", .flag),
        .required("as_of", .time), .required("complete", .flag), .required("time_zone", .text()),
        .required("script", ScriptJSON.rowSchema),
        .required("days", .array(.object(ScriptDays.Day.members + figures))),
        .required("hosts", .array(.object(hostMembers + figures))),
        .required("failures", .array(failureSchema)), .required("failures_read", .integer()),
        .required("failures_total", .integer()),
        .required("recent_runs", .array(RunJSON.schema)),
        .optional("expired", ExpiryHorizon.schema),
        .optional("may_lack", MissingEvents.schema),
    ])

    private var script: ScriptSummary?
    /// Indexes into the script's hosts.
    private var hosts: [Int] = []
    /// Both have the newest first.
    private var failed: [CountedRun] = []
    private var recent: [ScriptSummary.Run] = []
    private var failedCount: Int = 0

    init() {}

    /// The request's filter has selected the script.
    func shows(_: ScriptHistory) -> Bool { true }

    mutating func take(_ scripts: [ScriptSummary], _ context: ScriptContext) -> [Sequence] {
        guard let script = scripts.first else { return [] }
        let history: ScriptHistory = script.history
        self.script = script
        hosts = Array(script.hostsByLastRun.prefix(Self.hostLimit))
        for host in history.hosts {
            let runs: [CountedRun] = context.days.part(of: host.runs).filter(\.isFailed)
            failedCount += runs.count
            failed += runs.suffix(Self.failureLimit)
            recent += host.runs.suffix(Self.recentLimit).map {
                ScriptSummary.Run(hostName: host.hostName, run: $0)
            }
        }
        failed = Array(failed.sorted { $1.precedes($0) }.prefix(Self.failureLimit))
        recent = Array(recent.sorted { $1.run.precedes($0.run) }.prefix(Self.recentLimit))
        let lastRuns: [CountedRun] = hosts.compactMap { history.hosts[$0].runs.last }
        let runs: [CountedRun] = lastRuns + failed + recent.map(\.run)
        return script.shownRuns + runs.map(\.sequence)
    }

    func response(_ reading: ScriptReading, requestID: String) -> Response {
        guard let script else {
            let message: String =
                reading.isComplete
                ? "No run of this script, file and application was found."
                : reading.hasGaps
                    ? "No run of this script was found, but damaged events were skipped: run `daybook doctor`."
                    : "No run of this script was found before the search timed out."
            return .problem(404, "no-such-script", message, requestID)
        }
        let writer = ScriptJSON(reading: reading)
        let failures: [RunRecord] = failed.compactMap { reading.records[$0.sequence] }
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("as_of", RFC3339.text(reading.context.now), to: &body)
        if reading.hasGaps { object.member("damaged", true, to: &body) }
        object.member("complete", reading.isComplete && script.knowsZone, to: &body)
        object.member("time_zone", reading.context.days.zoneName, to: &body)
        object.name("script", to: &body)
        writer.append(script, to: &body)
        Self.appendDays(of: script, reading.context.days, in: &object, to: &body)
        object.list("hosts", hosts, to: &body) {
            Self.append(host: $0, of: script, writer, to: &$1)
        }
        object.list("failures", FailureGroup.groups(of: failures), to: &body) {
            Self.append($0, to: &$1)
        }
        object.member("failures_read", UInt64(failures.count), to: &body)
        object.member("failures_total", UInt64(failedCount), to: &body)
        object.list("recent_runs", recent, to: &body) {
            writer.append($0, of: script.history.key, to: &$1)
        }
        reading.horizon?.append(reading.missing, in: &object, to: &body)
        reading.missing.append(in: &object, to: &body)
        object.close(to: &body)
        return .json(body)
    }

    private static func appendDays(
        of script: ScriptSummary, _ days: ScriptDays, in parent: inout JSONObjectWriter,
        to body: inout [UInt8]
    ) {
        var runs: [[CountedRun]] = days.all.map { _ in [] }
        for host in script.history.hosts {
            for (day, part) in days.parts(of: host.runs).enumerated() { runs[day] += part }
        }
        parent.list("days", Array(days.all.indices), to: &body) { day, output in
            var object = JSONObjectWriter(to: &output)
            days.all[day].append(in: &object, to: &output)
            appendFigures(of: runs[day][...], in: &object, to: &output)
            object.close(to: &output)
        }
    }

    private static func append(
        host index: Int, of script: ScriptSummary, _ writer: ScriptJSON, to output: inout [UInt8]
    ) {
        let host: HostHistory = script.history.hosts[index]
        var object = JSONObjectWriter(to: &output)
        object.member("host_name", ScriptJSON.text(host.hostName), to: &output)
        appendFigures(of: writer.reading.context.days.part(of: host.runs), in: &object, to: &output)
        if let last = host.runs.last {
            object.name("last_run", to: &output)
            let run = ScriptSummary.Run(hostName: host.hostName, run: last)
            writer.append(run, of: script.history.key, to: &output)
        }
        ScriptJSON.append(
            script.schedules[index], zoneName: script.zoneName, in: &object, to: &output)
        object.close(to: &output)
    }

    /// Percentiles are those of the finished runs, by nearest rank.
    private static func appendFigures(
        of runs: ArraySlice<CountedRun>, in object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        object.member("runs", UInt64(runs.count), to: &output)
        object.member("failures", UInt64(runs.count(where: \.isFailed)), to: &output)
        let durations: [UInt64] = runs.filter(\.hasStopped).map(\.duration).sorted()
        guard !durations.isEmpty else { return }
        object.duration("median_seconds", durations[(durations.count - 1) / 2], to: &output)
        object.duration("p95_seconds", durations[(durations.count * 95 - 1) / 100], to: &output)
    }

    private static func append(_ group: FailureGroup, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        object.member("message", group.newest.failureMessage ?? "", to: &output)
        if group.varies { object.member("varies", true, to: &output) }
        object.member("count", UInt64(group.count), to: &output)
        object.member("first", RFC3339.text(group.firstStart), to: &output)
        object.member("last", RFC3339.text(group.newest.run.startedAt), to: &output)
        object.member("sequence", group.newest.run.sequence.value, to: &output)
        object.member("unique_id", ScriptJSON.text(group.newest.uniqueID), to: &output)
        object.close(to: &output)
    }
}
