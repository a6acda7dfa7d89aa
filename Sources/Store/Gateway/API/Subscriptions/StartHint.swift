import Records

/// Says that a subscription or sink does not begin where its creator probably expects.
enum StartHint {
    /// Creating it again never moves it, so that a program can send the same request at every start.
    static func text(existing row: SubscriptionRow, from: Sequence?) -> String? {
        guard let from, from != row.position else { return nil }
        let remedy =
            row.sink == nil
            ? "run `daybook subscription reset \(row.name) --from \(from)`"
            : "run `daybook sink resume \(row.name) --from \(from)`"
        return "it exists already, and stays at sequence \(row.position). To move it, \(remedy)"
    }

    /// nil unless the row begins at the end of the log although its conditions name a past time.
    static func text(new row: SubscriptionRow, now: Timestamp, _ state: GatewayState) -> String? {
        guard row.position == .greatest, let filter = try? SubscriptionFilter.filter(of: row, state)
        else { return nil }
        let includesPast = filter.expression.terms.contains { term in
            switch term {
            case .started(let times), .recorded(let times): times.lowerBound < now
            default: false
            }
        }
        guard includesPast else { return nil }
        let remedy =
            row.sink == nil
            ? "run `daybook subscription reset \(row.name) --from 0`"
            : "run `daybook sink resume \(row.name) --from 0`"
        return "it gets only events that are recorded from now on. For earlier ones, \(remedy)"
    }
}
