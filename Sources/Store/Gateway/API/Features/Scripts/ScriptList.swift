import ExportFormat
import JSON
import Monitoring
import PeerWire
import Records

/// The response of `GET /v1/scripts`.
struct ScriptList: ScriptView {
    struct Options: Sendable {
        var search: TextCondition?
        var problem: ScriptProblem?
        var offset: Int = 0
        var limit: Int = 0
        var isMetrics: Bool = false
    }

    private static let countsSchema: Schema = .object(
        (["scripts"] + ScriptProblem.allCases.map(\.slug)).map {
            Schema.Member.required($0, .integer())
        })

    static let schema: Schema = .object([
        .optional("damaged", .flag),
        .required("as_of", .time), .required("complete", .flag), .required("total", .integer()),
        .optional("next_offset", .integer()), .required("counts", countsSchema),
        .required("time_zone", .text()), .required("days", .array(.object(ScriptDays.Day.members))),
        .required("scripts", .array(ScriptJSON.rowSchema)),
        .optional("other_incidents", .integer()), .optional("expired", ExpiryHorizon.schema),
        .optional("may_lack", MissingEvents.schema),
    ])

    private let options: Options
    private var page: [ScriptSummary] = []
    /// The number of scripts that the search finds. `total` counts those with the requested
    /// problem.
    private var scriptCount: Int = 0
    private var total: Int = 0
    private var problemCounts: [(problem: ScriptProblem, count: Int)] = []
    private var knowsZones: Bool = true

    init(_ options: Options) { self.options = options }

    mutating func take(_ found: [ScriptSummary], _ context: ScriptContext) -> [Sequence] {
        var scripts: [ScriptSummary] = found
        scriptCount = scripts.count
        problemCounts = ScriptProblem.allCases.map { problem in
            (problem, scripts.count { $0.has(problem) })
        }
        knowsZones = scripts.allSatisfy(\.knowsZone)
        if let problem = options.problem { scripts.removeAll { !$0.has(problem) } }
        total = scripts.count
        page = Self.order(of: scripts).dropFirst(options.offset).prefix(options.limit).map {
            scripts[$0]
        }
        return options.isMetrics ? [] : page.flatMap(\.shownRuns)
    }

    /// A search for a host finds the whole script, so that its figures do not depend on the search.
    func shows(_ history: ScriptHistory) -> Bool {
        guard let search = options.search else { return true }
        return search.isFound(in: history.key.scriptName)
            || search.isFound(in: history.key.fileName)
            || history.hosts.contains { search.isFound(in: $0.hostName) }
    }

    /// Sorts by the first problem, then by name without ASCII case, then in the order of the
    /// histories.
    private static func order(of scripts: [ScriptSummary]) -> [Int] {
        let keys: [[UInt8]] = scripts.map { script in
            let name: [UInt8] = script.history.key.scriptName.map { (byte: UInt8) -> UInt8 in
                (0x41...0x5A).contains(byte) ? byte | 0x20 : byte
            }
            return [script.findings.first?.problem.rawValue ?? .max] + name
        }
        return scripts.indices.sorted {
            keys[$0] == keys[$1] ? $0 < $1 : keys[$0].lexicographicallyPrecedes(keys[$1])
        }
    }

    func response(_ reading: ScriptReading, requestID: String) -> Response {
        let isComplete: Bool = reading.isComplete && knowsZones
        let days: ScriptDays = reading.context.days
        guard !options.isMetrics else {
            return ScriptMetrics.response(page, total: total, isComplete: isComplete, days: days)
        }
        var counts: JSONObject = ["scripts": scriptCount]
        for (problem, count) in problemCounts { counts.add(problem.slug, count) }
        let (end, writer) = (options.offset + page.count, ScriptJSON(reading: reading))
        var object: JSONObject = [
            "as_of": reading.context.now, "damaged": reading.hasGaps ? true : nil,
            "complete": isComplete, "total": total, "next_offset": end < total ? end : nil,
            "counts": counts,
            "other_incidents": reading.unplacedIncidents > 0 ? reading.unplacedIncidents : nil,
            "time_zone": days.zoneName, "days": days.all.map(\.json),
            "scripts": page.map { writer.json($0) },
            "expired": reading.horizon?.json(reading.missing),
        ]
        object += reading.missing.json
        return .json(object)
    }
}
