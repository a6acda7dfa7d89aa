package import Records

/// Options in a bulk request's query string, which apply to all its events.
package struct BulkOptions: Equatable, Sendable {
    /// Replaces the applications' date order for these events. Records store the resulting moments.
    package var dateOrder: TimeConventions.DateOrder?
    /// Whether the events raise no alert and open no incident.
    package var suppressesAlerts: Bool = false
    /// Whether receipts say if their revision is not current, or compacted.
    private var marksReceipts: Bool = false

    static let parameters: [NativeParameter] = [
        .query(
            "date_order", .words(TimeConventions.DateOrder.allCases.map(\.slug)),
            "how to read dates such as 02/11/2026 in this request; the application's order by default"
        ),
        .query(
            "alerts", .flag,
            "false: the events raise no alert and open no incident; needs events/suppress_alerts"),
    ]

    package init(dateOrder: TimeConventions.DateOrder? = nil) { self.dateOrder = dateOrder }

    init(_ request: borrowing Request, _ state: GatewayState) throws(Refusal) {
        var faults: [ParameterFault] = []
        marksReceipts = state.logRules >= .v6
        if let slug = request.query.word("date_order") {
            dateOrder = TimeConventions.DateOrder.allCases.first { $0.slug == slug }
            if dateOrder == nil {
                faults.append(ParameterFault("date_order", .unrecognized, "mdy, dmy or ymd"))
            }
        }
        suppressesAlerts =
            request.query.word("alerts") != nil && !request.query.flag("alerts", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        guard suppressesAlerts else { return }
        guard state.logRules >= .v4 else {
            throw Refusal(
                unfinishedUpgrade: "Events without alerts need `daybook upgrade finish` first.")
        }
        try Authorization.authorize(request.credential.authority, Authorization.suppressAlerts)
    }

    /// Older gateways ignore these parameters, so clients look for this confirmation.
    package var headers: [(StaticString, String)] {
        var headers: [(StaticString, String)] = []
        if let dateOrder { headers.append(("Daybook-Date-Order", dateOrder.slug)) }
        if suppressesAlerts { headers.append(("Daybook-Alerts", "false")) }
        if marksReceipts { headers.append(("Daybook-Receipts", "current")) }
        return headers
    }
}
