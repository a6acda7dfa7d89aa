import Bytes
import HTTPWire
import Ledger
import Records

// Handles requests that name an application: a session acts for it, and a caller who cannot read it
// is refused.

extension Credential {
    /// The session as it acts for the `application` in the query or body of a native request.
    ///
    /// There the parameter also selects. So the session stays in the application of its login if it
    /// reaches all from there, or lacks the route's permission in the named one.
    func acting(
        on route: Route, _ incoming: IncomingRequest, _ bytes: Span<UInt8>, _ state: GatewayState
    ) -> Credential {
        guard session != nil, let (resource, action) = route.permission,
            authority.reach(resource, action) != .all,
            let slug = Self.application(namedBy: incoming, on: route, bytes),
            let there = state.directory?.authority(of: id, application: slug),
            there.permits(resource, action)
        else { return self }
        return Credential(there, session: session, text: text)
    }

    /// nil also if the request is malformed, which a later check reports.
    private static func application(
        namedBy incoming: IncomingRequest, on route: Route, _ bytes: Span<UInt8>
    ) -> String? {
        if let query = try? NativeQuery(incoming.head.query, bytes, of: route),
            query.knows("application")
        {
            return query.word("application")
        }
        var set = ParameterSet()
        guard route.body == .parameters,
            route.parameters.contains(where: { $0.name == .application }),
            (try? set.read(bytes, body: incoming.body, query: nil)) != nil,
            case .text(let range) = set[.application]
        else { return nil }
        return String(decoding: set.text[range], as: UTF8.self)
    }
}

extension EventAccess {
    /// Limits `filter` to the reach. Refuses if it asks for an application beyond that.
    func limit(_ filter: inout EventFilter) throws(Refusal) {
        try validate(filter.expression, of: filter.resources)
        filter.reach = reach
    }

    /// Refuses conditions that ask for an application beyond the reach: an empty result would say that
    /// it has no such events.
    func validate(
        _ conditions: QueryExpression, of resources: EventFilter.Resources = .auditEvents
    ) throws(Refusal) {
        let reachesAll =
            resources != .administration && reach.auditEvents == .all
            || resources != .auditEvents && reach.administration == .all
        guard !reachesAll, conditions.asksForApplication(otherThan: reach.application) else {
            return
        }
        throw .otherApplication(credential)
    }
}

extension Refusal {
    static func otherApplication(_ credential: Credential) -> Refusal {
        let start = "The request names another application, but this"
        let message =
            credential.session == nil
            ? "\(start) token reaches only its own."
            : "\(start) session reaches only \(credential.application). If you have a role in the "
                + "other one, log in there."
        return Refusal(.permissionDenied, message)
    }
}

extension QueryExpression {
    /// Whether a term that is not negated wants an application which is not `own`.
    func asksForApplication(otherThan own: [UInt8], isNegated: Bool = false) -> Bool {
        switch self {
        case .all(let operands), .any(let operands):
            operands.contains { $0.asksForApplication(otherThan: own, isNegated: isNegated) }
        case .not(let operand): operand.asksForApplication(otherThan: own, isNegated: !isNegated)
        case .term(.exact(.application, let slug)): !isNegated && !slug.isEmpty && slug != own
        case .term(.pattern(.application, let pattern)):
            !isNegated && !pattern.matches(own.span)
        case .term: false
        }
    }
}
