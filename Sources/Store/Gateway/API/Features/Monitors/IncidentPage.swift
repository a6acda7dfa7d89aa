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

    private static let incidentSchema: Schema = .named(
        "Incident",
        .object([
            .required("id", .integer()), .required("monitor", .text()),
            .required("problem", .words(ScriptProblem.allCases.map(\.slug))),
            .required("state", .words(["open", "closed"])), .required("opened_at", .time),
            .optional("closed_at", .time),
            .optional("ending", .words(IncidentEnding.allCases.map(\.slug))),
            .optional("notified_at", .time), .optional("due_at", .time),
            .optional("count", .integer()),
            .optional("usual_seconds", .number), .optional("limit_seconds", .number),
            .optional("recent_seconds", .number), .optional("run", RunJSON.schema),
            .optional("closing_run", RunJSON.schema),
        ]))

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
    var json: JSONObject {
        [
            "incidents": incidents.map { json($0) }, "open": openCount,
            "damaged": runs.hasGaps ? true : nil, "next": hasMore ? incidents.last?.id : nil,
        ]
    }

    private func json(_ incident: Incident) -> JSONObject {
        let (cause, closure) = (incident.cause, incident.closure)
        return [
            "id": incident.id, "monitor": incident.monitorName,
            "problem": incident.key.problem.slug, "state": closure == nil ? "open" : "closed",
            "opened_at": incident.openedAt, "closed_at": closure?.time,
            "notified_at": incident.announcedAt, "due_at": cause.dueAt,
            "ending": closure?.ending.slug, "count": cause.count > 0 ? cause.count : nil,
            "usual_seconds": ScriptJSON.duration(unlessZero: cause.usualMicroseconds),
            "limit_seconds": ScriptJSON.duration(unlessZero: cause.limitMicroseconds),
            "recent_seconds": ScriptJSON.duration(unlessZero: cause.recentMicroseconds),
            "run": json(run: cause.run), "closing_run": json(run: closure?.run),
        ]
    }

    private func json(run sequence: Sequence?) -> JSONObject? {
        sequence.flatMap { runs[$0] }.map { RunJSON.json($0) }
    }
}
