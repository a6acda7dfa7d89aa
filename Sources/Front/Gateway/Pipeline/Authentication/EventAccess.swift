import Ledger
package import Records

// Who may do what with whose events. A request is judged here when it comes, and an answer that takes long again and
// again while it goes on, by the directory of then.

/// What a request does with events.
package enum EventUse: Equatable, Sendable {
    case append, appendWithoutAlerts, read, history, index
    /// A search or count that also sees earlier revisions.
    case indexWithHistory
    case replay(EventFilter.Resources)
    case export(EventFilter.Resources)
    /// Of all applications' audit events and administrative events.
    case completeExport
    /// Of a subscription with such a reach.
    case subscription(Reach)

    /// Whether it shows administrative events.
    private var readsAdministration: Bool {
        switch self {
        case .replay(let resources), .export(let resources): resources != .auditEvents
        case .completeExport: true
        case .append, .appendWithoutAlerts, .read, .history, .index, .indexWithHistory,
            .subscription:
            false
        }
    }

    fileprivate func permissions(whereOwnersAreKnown: Bool) -> [Route.Permission] {
        let own: Route.Permission =
            switch self {
            case .append, .appendWithoutAlerts: ("audit_events_fmp", "create")
            case .read: ("audit_events_fmp", "read")
            case .history: ("audit_events_fmp", "history")
            case .index, .indexWithHistory: ("audit_events_fmp", "index")
            case .replay: ("events", "replay")
            case .export, .completeExport: ("events", "export")
            case .subscription: ("events", "subscribe")
            }
        if self == .appendWithoutAlerts { return [own, Authorization.suppressAlerts] }
        if self == .indexWithHistory { return [own, ("audit_events_fmp", "history")] }
        guard whereOwnersAreKnown, readsAdministration else { return [own] }
        return [own, ("administration", "replay")]
    }
}

/// By what a request for events was admitted.
package struct EventAccess: Equatable, Sendable {
    package let credential: Credential
    package let use: EventUse
    package var reach: EventReach
}

extension EventAccess {
    /// Refuses if the credential may not do it.
    init(_ credential: Credential, to use: EventUse, _ state: GatewayState) throws(Refusal) {
        self.credential = credential
        self.use = use
        reach = try Self.reach(of: credential.authority, in: use, state)
    }

    /// What a response that is under way may show from now on. Refuses if the access has ended.
    package func renewedReach(
        isStale: Bool, at time: Moment, _ state: GatewayState
    ) throws(Refusal) -> EventReach {
        try Authorization.requireValid(credential.id, isStale: isStale, at: time, state)
        guard
            let authority = state.directory?.authority(
                of: credential.id, application: credential.application)
        else { throw Refusal(.invalidToken) }
        let reach: EventReach = try Self.reach(of: authority, in: use, state)
        if state.knowsOwners, let session = credential.session,
            state.directory?.user(session.user)?.records.isEmpty ?? true
        {
            throw Authorization.missingRecord(session, text: credential.text, state)
        }
        return reach
    }

    /// Whose events the authority reaches; refuses where it may not do it at all, or an administrator has
    /// withdrawn it.
    private static func reach(
        of authority: Authority, in use: EventUse, _ state: GatewayState
    ) throws(Refusal) -> EventReach {
        let permissions = use.permissions(whereOwnersAreKnown: state.knowsOwners)
        for permission in permissions {
            if state.knowsOwners { try Authorization.requireDeployed(permission, state) }
            try Authorization.authorize(authority, permission)
        }
        guard state.knowsOwners, use != .append, use != .appendWithoutAlerts else { return .all }
        let reaches = permissions.map { authority.reach($0.resource, $0.action) ?? .own }
        if use == .completeExport, reaches.contains(.own) {
            throw Refusal(
                .permissionDenied,
                "A complete export has the events of all applications, so it needs the reach `all`."
            )
        }
        if use == .indexWithHistory, reaches == [.all, .own] {
            throw Refusal(
                .permissionDenied,
                "This search shows earlier revisions of all applications' events, so "
                    + "audit_events_fmp/history needs the reach `all`.")
        }
        // The reach may shrink while a page waits for events.
        if use == .subscription(.all), reaches.contains(.own) { throw .subscriptionOfAll }
        let isBounded = use == .subscription(.own)
        return EventReach(
            auditEvents: isBounded ? .own : reaches[0], administration: reaches[reaches.count - 1],
            of: state.directory?.application(authority.application))
    }
}
