import HTTPWire
import Ledger
import Records
import Times

/// Routes that report which scripts failed, did not run, hang or got slower.
enum ScriptRoutes {
    static let all: [Route] = [list, detail, dismissals]

    /// After so long a response has what was read, and `complete` is false.
    private static let seconds: UInt64 = 60
    /// Rows of a page of scripts, and of dismissals. More is `invalid-param`.
    private static let rowLimit: UInt64 = 10_000
    private static let dismissalLimit: UInt64 = 1_000

    private static let zone: NativeParameter = .query(
        "time_zone", .text, "the zone of the days; by default that of the reader's application")

    static let list: Route = .init(
        [.get, .head], "/v1/scripts", summary: "List scripts with their runs and problems",
        permission: ("audit_events_fmp", "index"),
        query: [
            .query("search", .text, "part of the name of the script, its file or one of its hosts"),
            .query("application", .text, "only the scripts of this application"),
            .query(
                "problem", .words(ScriptProblem.allCases.map(\.slug)),
                "only scripts that have this problem now"),
            zone,
            .query("days", .number(ScriptDays.limit), "days to count, with today; 14 by default"),
            .query(
                "limit", .number(rowLimit), "rows: 100 by default; for prometheus 10000"),
            .sequence("offset", "rows to skip: the `next_offset` of the previous page"),
            .query(
                "format", .words(["json", "prometheus"]),
                "json by default, or metrics for Prometheus"),
        ], response: .json(ScriptList.schema) + .media("text/plain")
    ) { request, _, state, _ throws(Refusal) in
        .readLog(try listSearch(request, state))
    }

    static let detail: Route = .init(
        [.get, .head], "/v1/scripts/detail",
        summary: "Show one script's days, hosts, failures and recent runs",
        permission: ("audit_events_fmp", "index"),
        query: [
            .query(
                "application", .text,
                "the slug of the script's application; leave it out if its events have none"),
            .query("file_name", .text, "the file that contains the script, byte for byte"),
            .query("script_name", .text, "the script to show, byte for byte; required"), zone,
            .query("days", .number(ScriptDays.limit), "days to count, with today; 70 by default"),
        ], response: .json(ScriptPage.schema), extraStatuses: [404]
    ) { request, _, state, _ throws(Refusal) in
        .readLog(try detailSearch(request, state))
    }

    static let dismissals: Route = .init(
        [.get, .head], "/v1/scripts/dismissals",
        summary: "List the dismissals and retirements in force, newest first",
        permission: ("audit_events_fmp", "index"),
        query: [
            .query("application", .text, "only those of this application"),
            .query("limit", .number(dismissalLimit), "rows: 100 by default"),
            .sequence("offset", "rows to skip: the `next_offset` of the previous page"),
        ], response: .json(DismissalList.schema)
    ) { request, _, state, _ throws(Refusal) in
        var faults: [ParameterFault] = []
        let view = DismissalList(
            state.directory?.monitors ?? MonitorBook(),
            offset: Int(request.query.sequence("offset", &faults)?.value ?? 0),
            limit: number("limit", upTo: dismissalLimit, request.query, &faults) ?? 100)
        let today = ScriptDays(count: 1, through: request.time.wall, zoneName: "UTC", zone: .utc)
        var filter = EventFilter()
        let application = text("application", Limits.applicationBytes, request.query, &faults)
        if !application.isEmpty { filter.values = [AttributeValue(.application, application)] }
        return .readLog(try search(view, today, filter, faults, request, state))
    }

    private static func listSearch(
        _ request: Request, _ state: GatewayState
    ) throws(Refusal) -> SearchRun {
        let query: NativeQuery = request.query
        var faults: [ParameterFault] = []
        var options = ScriptList.Options()
        let term: [UInt8] = text("search", GatewayLimits.searchTermBytes, query, &faults)
        if !term.isEmpty {
            options.search = TextCondition(term: String(decoding: term, as: UTF8.self), in: .all)
        }
        var filter = EventFilter()
        let application: [UInt8] = text("application", Limits.applicationBytes, query, &faults)
        if !application.isEmpty { filter.values = [AttributeValue(.application, application)] }
        if let name = query.word("problem") {
            options.problem = ScriptProblem.allCases.first { $0.slug == name }
            let names: String = ScriptProblem.allCases.map(\.slug).joined(separator: ", ")
            if options.problem == nil {
                faults.append(ParameterFault("problem", .unrecognized, names))
            }
        }
        let days: ScriptDays = days(of: request, standard: 14, state, &faults)
        switch query.word("format") {
        case nil, "json": break
        case "prometheus": options.isMetrics = true
        default: faults.append(ParameterFault("format", .unrecognized, "json or prometheus"))
        }
        options.limit =
            number("limit", upTo: rowLimit, query, &faults)
            ?? (options.isMetrics ? Int(rowLimit) : 100)
        options.offset = Int(query.sequence("offset", &faults)?.value ?? 0)
        return try search(ScriptList(options), days, filter, faults, request, state)
    }

    private static func detailSearch(
        _ request: Request, _ state: GatewayState
    ) throws(Refusal) -> SearchRun {
        let query: NativeQuery = request.query
        var faults: [ParameterFault] = []
        var filter = EventFilter()
        let application: [UInt8] = text("application", Limits.applicationBytes, query, &faults)
        filter.values = [AttributeValue(.application, application)]
        filter.fileName = text("file_name", Limits.longStringBytes, query, &faults)
        filter.scriptName = text("script_name", Limits.longStringBytes, query, &faults)
        if query.text("script_name") == nil {
            faults.append(ParameterFault("script_name", .missing, "the name of a script"))
        }
        let days: ScriptDays = days(of: request, standard: 70, state, &faults)
        return try search(ScriptPage(), days, filter, faults, request, state)
    }

    private static func search(
        _ view: some ScriptView, _ days: ScriptDays, _ filter: EventFilter,
        _ faults: [ParameterFault], _ request: Request, _ state: GatewayState
    ) throws(Refusal) -> SearchRun {
        let access = try EventAccess(request.credential, to: .index, state)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        var filter: EventFilter = filter
        try access.limit(&filter)
        var wanted = IndexRequest()
        wanted.seconds = seconds
        let context = ScriptContext(
            now: request.time.wall, days: days, zones: state.zones, directory: state.directory,
            patternless: state.patternless)
        return SearchRun(
            ScriptReport(view, context), filter, wanted, access, surface: .native,
            views: Views(), now: request.time.now)
    }

    // MARK: Parameters

    private static func days(
        of request: Request, standard: Int, _ state: GatewayState, _ faults: inout [ParameterFault]
    ) -> ScriptDays {
        let count: Int? = number("days", upTo: ScriptDays.limit, request.query, &faults)
        let name: String =
            request.query.word("time_zone")
            ?? state.conventions(of: request.credential.application).timeZone
        if !state.zones.contains(name) {
            let hint: String = state.zones.nearest(to: name).map { ", such as \($0)" } ?? ""
            faults.append(
                ParameterFault("time_zone", .unrecognized, "a name of the tz database\(hint)"))
        }
        return ScriptDays(
            count: count ?? standard, through: request.time.wall, zoneName: name,
            zone: state.zones[name] ?? .utc)
    }

    /// Empty if it is absent or too long.
    private static func text(
        _ name: StaticString, _ limit: Int, _ query: NativeQuery, _ faults: inout [ParameterFault]
    ) -> [UInt8] {
        let value: [UInt8] = query.text(name) ?? []
        guard value.count > limit else { return value }
        faults.append(ParameterFault("\(name)", .tooLong, "\(limit) bytes of UTF-8 at most"))
        return []
    }

    private static func number(
        _ name: StaticString, upTo limit: UInt64, _ query: NativeQuery,
        _ faults: inout [ParameterFault]
    ) -> Int? {
        guard let value = query.sequence(name, &faults)?.value else { return nil }
        guard !(1...limit).contains(value) else { return Int(value) }
        faults.append(ParameterFault("\(name)", .notAllowed, "1 to \(limit)"))
        return nil
    }
}
