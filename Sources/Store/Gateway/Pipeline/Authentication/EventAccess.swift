import Ledger
package import Records

// Access control for events. A request is checked on arrival, and a long response is rechecked
// repeatedly against the current tokens and permissions.

/// The operation that a request performs on events.
package enum EventUse: Equatable, Sendable {
    case append, appendWithoutAlerts, read, history, index
    /// A search or count that also sees earlier revisions.
    case indexWithHistory
    case replay(EventFilter.Resources)
    case export(EventFilter.Resources)
    /// An export of all applications' audit events and administrative events.
    case completeExport
    /// A read from a subscription, which covers either one application's events or all events.
    case subscription(Reach)

    /// Whether the operation shows administrative events.
    private var readsAdministration: Bool {
        switch self {
        case .replay(let resources), .export(let resources): resources != .auditEvents
        case .completeExport: true
        case .append, .appendWithoutAlerts, .read, .history, .index, .indexWithHistory,
            .subscription:
            false
        }
    }

    fileprivate var permissions: [Route.Permission] {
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
        guard readsAdministration else { return [own] }
        return [own, ("administration", "replay")]
    }
}

/// An authorized request for events: its credential, its operation and the events it may see.
package struct EventAccess: Equatable, Sendable {
    package let credential: Credential
    package let use: EventUse
    package var reach: EventReach
}

extension EventAccess {
    /// Throws if the credential does not permit `use`.
    init(_ credential: Credential, to use: EventUse, _ state: GatewayState) throws(Refusal) {
        self.credential = credential
        self.use = use
        reach = try Self.reach(of: credential.authority, in: use, state)
    }

    /// Rechecks access during a response, and returns which events the client may see now. Throws
    /// if the client has lost access.
    package func renewedReach(
        isStale: Bool, at time: Moment, _ state: GatewayState
    ) throws(Refusal) -> EventReach {
        try Authorization.requireValid(credential.id, isStale: isStale, at: time, state)
        guard
            let authority = state.directory?.authority(
                of: credential.id, application: credential.application)
        else { throw Refusal(.invalidToken) }
        let reach: EventReach = try Self.reach(of: authority, in: use, state)
        if let session = credential.session,
            state.directory?.user(session.user)?.records.isEmpty ?? true
        {
            throw Authorization.missingRecord(session, text: credential.text, state)
        }
        return reach
    }

    /// The events that `authority` may access. Throws if it lacks a permission for `use`, or an
    /// administrator has withdrawn the route.
    private static func reach(
        of authority: Authority, in use: EventUse, _ state: GatewayState
    ) throws(Refusal) -> EventReach {
        let permissions = use.permissions
        for permission in permissions {
            try Authorization.requireDeployed(permission, state)
            try Authorization.authorize(authority, permission)
        }
        if use == .read, authority.readsOnlyOwnEvents {
            return try ownEvents(of: authority, state)
        }
        guard use != .append, use != .appendWithoutAlerts else { return .all }
        let reaches = permissions.map { authority.reach($0.resource, $0.action) ?? .own }
        if use == .completeExport, reaches.contains(.own) {
            throw Refusal(
                .permissionDenied,
                "A complete export has the events of all applications, so it needs the scope `all`."
            )
        }
        if use == .indexWithHistory, reaches == [.all, .own] {
            throw Refusal(
                .permissionDenied,
                "This search shows earlier revisions of all applications' events, so "
                    + "audit_events_fmp/history needs the scope `all`.")
        }
        // The client may lose access to other applications while its request waits for events.
        if use == .subscription(.all), reaches.contains(.own) { throw .subscriptionOfAll }
        let isBounded = use == .subscription(.own)
        return EventReach(
            auditEvents: isBounded ? .own : reaches[0], administration: reaches[reaches.count - 1],
            of: state.directory?.application(authority.application))
    }

    private static func ownEvents(
        of authority: Authority, _ state: GatewayState
    ) throws(Refusal) -> EventReach {
        guard let user = authority.user else { throw Refusal(.permissionDenied) }
        guard state.logRules.limitsClients else {
            throw Refusal(
                unfinishedUpgrade: "\(Permission.readOwn) needs `daybook upgrade finish` first.")
        }
        let scope: Reach = authority.reaching.contains(Permission.readOwn) ? .all : .own
        var reach = EventReach(
            auditEvents: scope, administration: scope,
            of: state.directory?.application(authority.application))
        reach.owner = user
        return reach
    }
}
