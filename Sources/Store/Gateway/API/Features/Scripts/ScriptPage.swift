import ExportFormat
import JSON
import Monitoring
import PeerWire
import Records

/// The response of `GET /v1/scripts/detail`.
struct ScriptPage: ScriptView {
    /// Hosts on a script's page: those with the latest runs.
    private static let hostLimit: Int = 200
    /// Failed runs whose messages a script's page reads: the newest ones.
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
        var object: JSONObject = [
            "as_of": reading.context.now, "damaged": reading.hasGaps ? true : nil,
            "complete": reading.isComplete && script.knowsZone,
            "time_zone": reading.context.days.zoneName, "script": writer.json(script),
            "days": Self.json(reading.context.days, of: script),
            "hosts": hosts.map { Self.json(host: $0, of: script, writer) },
            "failures": FailureGroup.groups(of: failures).map { Self.json($0) },
            "failures_read": failures.count, "failures_total": failedCount,
            "recent_runs": recent.map { writer.json($0, of: script.history.key) },
            "expired": reading.horizon?.json(reading.missing),
        ]
        object += reading.missing.json
        return .json(object)
    }

    private static func json(_ days: ScriptDays, of script: ScriptSummary) -> [JSONObject] {
        var runs: [[CountedRun]] = days.all.map { _ in [] }
        for host in script.history.hosts {
            for (day, part) in days.parts(of: host.runs).enumerated() { runs[day] += part }
        }
        return zip(days.all, runs).map { day, runs in
            var object = day.json
            object += figures(of: runs[...])
            return object
        }
    }

    private static func json(host index: Int, of script: ScriptSummary, _ writer: ScriptJSON)
        -> JSONObject
    {
        let host: HostHistory = script.history.hosts[index]
        let last = host.runs.last.map { ScriptSummary.Run(hostName: host.hostName, run: $0) }
        var object: JSONObject = ["host_name": ScriptJSON.text(host.hostName)]
        object += figures(of: writer.reading.context.days.part(of: host.runs))
        object += [
            "last_run": last.map { writer.json($0, of: script.history.key) },
            "schedule": ScriptJSON.json(script.schedules[index], zoneName: script.zoneName),
        ]
        return object
    }

    /// Percentiles are those of the finished runs, by nearest rank.
    private static func figures(of runs: ArraySlice<CountedRun>) -> JSONObject {
        let durations: [UInt64] = runs.filter(\.hasStopped).map(\.duration).sorted()
        func percentile(_ percent: Int) -> RawJSON? {
            guard !durations.isEmpty else { return nil }
            return ScriptJSON.duration(durations[(durations.count * percent - 1) / 100])
        }
        return [
            "runs": runs.count, "failures": runs.count(where: \.isFailed),
            "median_seconds": percentile(50), "p95_seconds": percentile(95),
        ]
    }

    private static func json(_ group: FailureGroup) -> JSONObject {
        [
            "message": group.newest.failureMessage ?? "", "varies": group.varies ? true : nil,
            "count": group.count, "first": group.firstStart, "last": group.newest.run.startedAt,
            "sequence": group.newest.run.sequence.value,
            "unique_id": ScriptJSON.text(group.newest.uniqueID),
        ]
    }
}
