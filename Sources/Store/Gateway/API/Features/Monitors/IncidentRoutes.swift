import HTTPWire
import Ledger
import Records

/// The route that lists what monitors have found.
enum IncidentRoutes {
    /// Incidents of one response: by default, and at most.
    static let standardCount: UInt64 = 100
    static let largestCount: UInt64 = 1_000

    static let all: [Route] = [index]

    static let index: Route = .init(
        [.get, .head], "/v1/incidents", summary: "List the incidents of monitors, newest first",
        permission: ("monitors", "index"),
        query: [
            .query("state", .words(states), "which incidents; open by default"),
            .query("monitor", .text, "only those of the monitor with this name"),
            .query("limit", .number(largestCount), "incidents in the response; 100 by default"),
            .sequence("before", "only those with a smaller id: `next` of the previous page"),
        ], response: .json(IncidentPage.schema)
    ) { request, _, state, _ throws(Refusal) in
        let caller = try request.reach(state)
        let book = state.directory?.monitors ?? MonitorBook()
        guard let page = try page(request.query, book, for: caller) else {
            return .respond(MonitorResponse.notFound(request.id))
        }
        // A reader who may not search events gets the incidents without their runs.
        guard !page.isOver, let access = try? EventAccess(request.credential, to: .index, state)
        else { return .respond(.json(page.json)) }
        return .readLog(SearchRun(page, access, now: request.time.now))
    }

    private static let states: [String] = ["open", "closed", "all"]

    /// nil if `monitor` names neither a monitor nor one that has left incidents behind: a misspelled
    /// name must not look like a monitor without problems.
    private static func page(
        _ query: NativeQuery, _ book: MonitorBook, for caller: ObjectReach
    ) throws(Refusal) -> IncidentPage? {
        var faults: [ParameterFault] = []
        let wanted: String = query.word("state") ?? "open"
        if !states.contains(wanted) {
            faults.append(ParameterFault("state", .unrecognized, states.joined(separator: ", ")))
        }
        let limit: UInt64 = query.sequence("limit", &faults)?.value ?? standardCount
        if !(1...largestCount).contains(limit) {
            faults.append(ParameterFault("limit", .notAllowed, "1 to \(largestCount)"))
        }
        let before: UInt64 = query.sequence("before", &faults)?.value ?? .max
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let name: String? = query.word("monitor")
        if let row = name.flatMap(book.monitor(named:)) {
            try caller.require(.monitor(row.definition.rule))
        }
        func isShown(_ incident: Incident) -> Bool {
            (name == nil || incident.monitorName == name) && caller.covers(.incident(incident))
        }
        let open: [Incident] = book.incidents.open.filter(isShown)
        let closed: [Incident] = book.incidents.closed.filter(isShown)
        if let name, closed.isEmpty, book.monitor(named: name) == nil { return nil }
        var found: [Incident] = wanted == "closed" ? [] : open
        if wanted != "open" { found += closed }
        found = found.filter { $0.id < before }.sorted { $0.id > $1.id }
        return IncidentPage(
            Array(found.prefix(Int(limit))), hasMore: found.count > limit, openCount: open.count)
    }
}
