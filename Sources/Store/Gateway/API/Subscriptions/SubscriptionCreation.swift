import Ledger
import Records

/// The request for a new subscription. Sinks read their name and start the same way.
enum SubscriptionCreation {
    /// Creating the same subscription again changes nothing, so the request is safe to repeat.
    static func plan(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        try request.readBody(bytes)
        let credential: Credential = request.credential
        let name: String = name(&request.parameters)
        let existing: SubscriptionRow? = state.directory?.subscription(
            name, of: credential.application)
        if let existing { try request.reach(state).require(.subscription(existing)) }
        let filter = SubscriptionFilter(
            &request, bytes, application: credential.application, existing: existing, state)
        let start = StartParameter(inBodyOf: &request, bytes, state)
        let from: Sequence? = start.sequence
        let wantsRemovals = request.parameters.flag(.removals) ?? false
        if let existing, !filter.isThat(of: existing) || existing.wantsRemovals != wantsRemovals {
            request.parameters.fault(.name, .conflict, "there is another one of this name")
        }
        try request.parameters.validateInDeclaredOrder()
        if let search = start.search { return search }
        if let existing {
            let hint = StartHint.text(existing: existing, from: from)
            return .subscription(name, of: credential.application, hint: hint)
        }
        if let check = PositionCheck.plan(for: from, parameter: "from", state) { return check }
        let row = SubscriptionRow(
            name: name, application: credential.application,
            reach: credential.authority.reach("events", "subscribe") ?? .own,
            filters: filter.filters, term: filter.term, query: filter.query,
            maker: String(decoding: credential.writtenBy, as: UTF8.self),
            position: from ?? .greatest, pagesHaveRemovals: wantsRemovals)
        if let wanted = try? SubscriptionFilter.filter(of: row, state) {
            try EventAccess(credential, to: .subscription(row.reach), state).validate(
                wanted.expression)
        }
        let hint = start.position?.hint ?? StartHint.text(new: row, now: request.time.wall, state)
        return .command(
            request.command(
                .directory(.createSubscription(row)), auditedAs: "subscriptions/create",
                subject: name, details: SubscriptionJSON.conditions(of: row), bytes,
                then: .subscription(name, of: row.application, hint: hint)))
    }

    static func name(_ parameters: inout ParameterReader) -> String {
        let name: String = parameters.text(.name) ?? ""
        let isValid: Bool = name.utf8.allSatisfy { byte in
            (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte) || byte == 0x2D
        }
        if !isValid {
            parameters.fault(.name, .notAllowed, "lower-case letters, digits and hyphens")
        }
        return name
    }
}
