package import Records
import Times

/// Options in a bulk request's query string, which apply to all its events.
package struct BulkOptions: Equatable, Sendable {
    /// Replaces the applications' date order for these events. Records store the resulting moments.
    package var dateOrder: TimeConventions.DateOrder?
    /// Replaces the applications' time zone for these events.
    private(set) var timeZone: String?
    private(set) var correction: TimeCorrection = []
    private(set) var arrival: Timestamp = .absent
    /// Whether the events raise no alert and open no incident.
    package var suppressesAlerts: Bool = false
    /// Whether the events get a `RecoveredMark`.
    private(set) var areRecovered: Bool = false

    private static let corrections: [(word: String, value: TimeCorrection)] = [
        ("date_order", .dateOrder), ("time_zone", .timeZone), ("both", [.dateOrder, .timeZone]),
    ]

    static let parameters: [NativeParameter] = [
        .query(
            "date_order", .words(TimeConventions.DateOrder.allCases.map(\.slug)),
            "how to read dates such as 02/11/2026 in this request; the application's order by default"
        ),
        .query(
            "time_zone", .text,
            "the zone of times without an offset in this request; the application's by default"),
        .query(
            "correct", .words(corrections.map(\.word)),
            "a duplicate becomes a new revision if this makes its time another moment than is stored"
        ),
        .query(
            "alerts", .flag,
            "false: the events raise no alert and open no incident; needs events/suppress_alerts"),
        .query(
            "recovered", .flag,
            "a revision replaces the current one only if that is not above its expected_revision, and is otherwise recorded as not current"
        ),
    ]

    package init(dateOrder: TimeConventions.DateOrder? = nil) { self.dateOrder = dateOrder }

    init(_ request: borrowing Request, _ state: GatewayState) throws(Refusal) {
        var faults: [ParameterFault] = []
        arrival = request.time.wall
        if let slug = request.query.word("date_order") {
            dateOrder = TimeConventions.DateOrder.allCases.first { $0.slug == slug }
            if dateOrder == nil {
                faults.append(ParameterFault("date_order", .unrecognized, "mdy, dmy or ymd"))
            }
        }
        timeZone = request.query.word("time_zone")
        if let timeZone, !state.zones.contains(timeZone) {
            let hint: String = state.zones.nearest(to: timeZone).map { ", such as \($0)" } ?? ""
            faults.append(
                ParameterFault("time_zone", .unrecognized, "a name of the tz database\(hint)"))
        }
        if let word = request.query.word("correct") {
            if let found = Self.corrections.first(where: { $0.word == word }) {
                correction = state.logRules.correctsTimes ? found.value : []
            } else {
                faults.append(
                    ParameterFault("correct", .unrecognized, "date_order, time_zone or both"))
            }
        }
        suppressesAlerts =
            request.query.word("alerts") != nil && !request.query.flag("alerts", &faults)
        areRecovered = request.query.flag("recovered", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        guard !areRecovered || state.logRules.placesRecoveredRevisions else {
            throw Refusal(
                unfinishedUpgrade: "Recovered revisions need `daybook upgrade finish` first.")
        }
        guard suppressesAlerts else { return }
        try Authorization.authorize(request.credential.authority, Authorization.suppressAlerts)
    }

    /// Older gateways ignore these parameters, so clients look for this confirmation.
    package var headers: [(StaticString, String)] {
        var headers: [(StaticString, String)] = []
        if let dateOrder { headers.append(("Daybook-Date-Order", dateOrder.slug)) }
        if let timeZone { headers.append(("Daybook-Time-Zone", timeZone)) }
        if !correction.isEmpty { headers.append(("Daybook-Corrects", "true")) }
        if suppressesAlerts { headers.append(("Daybook-Alerts", "false")) }
        headers.append(("Daybook-Receipts", "current"))
        return headers
    }
}
