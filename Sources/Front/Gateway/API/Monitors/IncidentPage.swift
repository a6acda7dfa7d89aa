import JSON
import Ledger
import Monitoring
import PeerWire
import Records

/// Some incidents, with the runs that they name. Incidents hold only sequences, so a run that was
/// removed, or is beyond the reader's reach, is left out.
struct IncidentPage: SliceReport {
    static let schema: Schema = .object([
        .required("incidents", .array(incidentSchema)), .required("open", .integer()),
        .optional("next", .integer()), .optional("damaged", .flag),
    ])

    private static let incidentSchema: Schema = .object([
        .required("id", .integer()), .required("monitor", .text()),
        .required("problem", .words(ScriptProblem.allCases.map(\.slug))),
        .required("state", .words(["open", "closed"])), .required("opened_at", .time),
        .optional("closed_at", .time),
        .optional("ending", .words(IncidentEnding.allCases.map(\.slug))),
        .optional("notified_at", .time), .optional("due_at", .time), .optional("count", .integer()),
        .optional("usual_seconds", .number), .optional("limit_seconds", .number),
        .optional("recent_seconds", .number), .optional("run", RunJSON.schema),
        .optional("closing_run", RunJSON.schema),
    ])

    private let incidents: [Incident]
    private let hasMore: Bool
    private let openCount: Int
    private var runs: RunLookup

    /// `openCount`: of all pages.
    init(_ incidents: [Incident], hasMore: Bool, openCount: Int) {
        self.incidents = incidents
        self.hasMore = hasMore
        self.openCount = openCount
        runs = RunLookup(
            incidents.compactMap { $0.cause.run } + incidents.compactMap { $0.closure?.run })
    }

    var isOver: Bool { runs.isOver }
    var skipsDamage: Bool { true }
    var heldBytes: Int { runs.heldBytes + incidents.count * MemoryLayout<Incident>.stride }

    func question(_ filter: EventFilter) -> SliceRequest { runs.question(reach: filter.reach) }

    mutating func take(_ slice: Slice, end: Sequence) { runs.take(slice) }

    /// It has no deadline: a page names at most 2,000 runs.
    mutating func stop() {}

    func response(to search: SearchRun, requestID: String) throws(Refusal) -> Response {
        if let failure = runs.failure { throw Refusal(.applicationCrash, failure) }
        return .json(json)
    }

    /// With the runs that were read so far.
    var json: [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.name("incidents", to: &output)
        var array = JSONArrayWriter(to: &output)
        for incident in incidents {
            array.element(to: &output)
            append(incident, to: &output)
        }
        array.close(to: &output)
        object.member("open", UInt64(openCount), to: &output)
        if runs.hasGaps { object.member("damaged", true, to: &output) }
        if hasMore, let last = incidents.last { object.member("next", last.id, to: &output) }
        object.close(to: &output)
        return output
    }

    private func append(_ incident: Incident, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        let cause: IncidentCause = incident.cause
        object.member("id", incident.id, to: &output)
        object.member("monitor", incident.monitorName, to: &output)
        object.member("problem", incident.key.problem.slug, to: &output)
        object.member("state", incident.closure == nil ? "open" : "closed", to: &output)
        let times: [(StaticString, Timestamp?)] = [
            ("opened_at", incident.openedAt), ("closed_at", incident.closure?.time),
            ("notified_at", incident.announcedAt), ("due_at", cause.dueAt),
        ]
        for case (let name, let time?) in times {
            object.member(name, RFC3339.text(time), to: &output)
        }
        if let closure = incident.closure {
            object.member("ending", closure.ending.slug, to: &output)
        }
        if cause.count > 0 { object.member("count", UInt64(cause.count), to: &output) }
        let durations: [(StaticString, UInt64)] = [
            ("usual_seconds", cause.usualMicroseconds), ("limit_seconds", cause.limitMicroseconds),
            ("recent_seconds", cause.recentMicroseconds),
        ]
        for (name, microseconds) in durations where microseconds > 0 {
            object.duration(name, microseconds, to: &output)
        }
        let named: [(StaticString, Sequence?)] = [
            ("run", cause.run), ("closing_run", incident.closure?.run),
        ]
        for case (let name, let sequence?) in named {
            guard let run = runs[sequence] else { continue }
            object.name(name, to: &output)
            RunJSON.append(run, to: &output)
        }
        object.close(to: &output)
    }
}
