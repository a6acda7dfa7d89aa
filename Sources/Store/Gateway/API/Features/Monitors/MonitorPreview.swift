import Bytes
import JSON
import Ledger
import Monitoring
import PeerWire
import Records

/// A preview of a monitor's rule: its next due times, and how often it would have opened incidents.
struct MonitorPreview: SliceReport {
    private static let dueTimeCount: Int = 5

    static let schema: Schema = .object([
        .required("next_due", .array(.time)), .required("days", .integer()),
        .required("runs", .integer()), .required("scripts", .integer()),
        .required(
            "incidents", .object(ScriptProblem.allCases.map { .required($0.slug, .integer()) })),
        .required(
            "examples",
            .array(
                .object([
                    .required("problem", .words(ScriptProblem.allCases.map(\.slug))),
                    .required("at", .time),
                    .optional("script_name", .text()), .optional("host_name", .text()),
                ]))),
        .required("complete", .flag), .optional("watches", MonitorJSON.coverageSchema),
    ])

    private let rule: MonitorRule
    private var rehearsal: MonitorRehearsal

    /// `stored`: the monitor that has the rule, if the request names one.
    init(_ rule: MonitorRule, stored: MonitorRow?, now: Timestamp, _ state: GatewayState)
        throws(Refusal)
    {
        let environment = MonitorEnvironment(
            applications: state.directory?.applications ?? [], zones: state.zones)
        let plan: MonitorPlan
        do throws(MonitorFault) { plan = try MonitorPlan(rule, environment) } catch {
            throw Refusal(.notReady, "No preview is possible: \(error.message).")
        }
        self.rule = rule
        rehearsal = MonitorRehearsal(
            plan, environment, now: now, book: state.directory?.monitors ?? MonitorBook(),
            stored: stored)
    }

    var isOver: Bool { rehearsal.isOver }
    var skipsDamage: Bool { true }
    var heldBytes: Int { rehearsal.heldBytes }

    func question(_ filter: EventFilter) -> SliceRequest { rehearsal.question(reach: filter.reach) }
    mutating func take(_ slice: Slice, end: Sequence) { rehearsal.take(slice) }
    mutating func stop() { rehearsal.stop() }

    func response(to search: SearchRun, requestID: String) throws(Refusal) -> Response {
        if let failure = rehearsal.failure { throw Refusal(.applicationCrash, failure) }
        var counts: JSONObject = [:]
        for problem in ScriptProblem.allCases {
            counts.add(problem.slug, rehearsal.incidentCounts[problem, default: 0])
        }
        let examples: [JSONObject] = rehearsal.examples.map {
            [
                "problem": $0.problem.slug, "at": $0.time,
                "script_name": $0.scriptName.map(ScriptJSON.text),
                "host_name": $0.hostName.map(ScriptJSON.text),
            ]
        }
        let coverage =
            rehearsal.isComplete
            ? MonitorJSON.json(rehearsal.coverage, of: rule, now: .absent) : nil
        return .json([
            "next_due": rehearsal.dueTimes(count: Self.dueTimeCount), "days": rehearsal.days,
            "runs": rehearsal.runCount, "scripts": rehearsal.scriptCount, "incidents": counts,
            "examples": examples, "watches": coverage, "complete": rehearsal.isComplete,
        ])
    }
}
