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
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        let dueTimes: [Timestamp] = rehearsal.dueTimes(count: Self.dueTimeCount)
        object.member("next_due", dueTimes.map { RFC3339.text($0) }, to: &body)
        object.member("days", UInt64(rehearsal.days), to: &body)
        object.member("runs", UInt64(rehearsal.runCount), to: &body)
        object.member("scripts", UInt64(rehearsal.scriptCount), to: &body)
        object.name("incidents", to: &body)
        var counts = JSONObjectWriter(to: &body)
        for problem in ScriptProblem.allCases {
            counts.name(problem.slug, to: &body)
            JSONWriter.append(UInt64(rehearsal.incidentCounts[problem] ?? 0), to: &body)
        }
        counts.close(to: &body)
        object.name("examples", to: &body)
        appendExamples(to: &body)
        if rehearsal.isComplete {
            MonitorJSON.append(rehearsal.coverage, of: rule, now: .absent, in: &object, to: &body)
        }
        object.member("complete", rehearsal.isComplete, to: &body)
        object.close(to: &body)
        return .json(body)
    }

    private func appendExamples(to body: inout [UInt8]) {
        var array = JSONArrayWriter(to: &body)
        for example in rehearsal.examples {
            array.element(to: &body)
            var object = JSONObjectWriter(to: &body)
            object.member("problem", example.problem.slug, to: &body)
            object.member("at", RFC3339.text(example.time), to: &body)
            if let name = example.scriptName {
                object.member("script_name", String(decoding: name, as: UTF8.self), to: &body)
            }
            if let name = example.hostName {
                object.member("host_name", String(decoding: name, as: UTF8.self), to: &body)
            }
            object.close(to: &body)
        }
        array.close(to: &body)
    }
}
