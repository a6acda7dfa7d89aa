import Ledger
package import Records

// Who may do what with whose events. A request is judged here when it comes, and an answer that takes long again and
// again while it goes on, by the directory of then.

/// What a request does with events.
package enum EventUse: Equatable, Sendable {
    case append, read, history, index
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
        case .append, .read, .history, .index, .subscription: false
        }
    }

    fileprivate func permissions(whereOwnersAreKnown: Bool) -> [Route.Permission] {
        let own: Route.Permission =
            switch self {
            case .append: ("audit_events_fmp", "create")
            case .read: ("audit_events_fmp", "read")
            case .history: ("audit_events_fmp", "history")
            case .index: ("audit_events_fmp", "index")
            case .replay: ("events", "replay")
            case .export, .completeExport: ("events", "export")
            case .subscription: ("events", "subscribe")
            }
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

extension GatewayCore {
    /// Whether the log's rules give events owners. Before, whoever may read sees everything.
    var knowsOwners: Bool { directory?.knowsOwners ?? false }

    func access(_ credential: Credential, to use: EventUse) throws(Refusal) -> EventAccess {
        EventAccess(
            credential: credential, use: use, reach: try reach(of: credential.authority, in: use))
    }

    /// Whose events the authority reaches; refuses where it may not do it at all, or an administrator has
    /// withdrawn it.
    private func reach(
        of authority: Authority, in use: EventUse
    ) throws(Refusal) -> EventReach {
        let permissions = use.permissions(whereOwnersAreKnown: knowsOwners)
        for permission in permissions {
            if knowsOwners { try judgeDeployment(permission) }
            try authorize(authority, permission)
        }
        guard knowsOwners, use != .append else { return .all }
        let reaches = permissions.map { authority.reach($0.resource, $0.action) ?? .own }
        if use == .completeExport, reaches.contains(.own) {
            throw Refusal(
                .permissionDenied,
                "A complete export has the events of all applications, so it needs the reach `all`."
            )
        }
        if use == .subscription(.all), reaches.contains(.own) {
            throw Refusal(
                .permissionDenied,
                "This subscription has the events of all applications, so its readers need the "
                    + "reach `all`. With the reach `own` they would skip events unseen.")
        }
        let isBounded = use == .subscription(.own)
        return EventReach(
            auditEvents: isBounded ? .own : reaches[0], administration: reaches[reaches.count - 1],
            of: directory?.application(authority.application))
    }

    /// What an answer that goes on may show from now on. Refuses when what it was admitted by is gone.
    package mutating func renewedReach(
        of access: EventAccess, isStale: Bool, at moment: Moment
    ) throws(Refusal) -> EventReach {
        let credential = access.credential
        try judgeStanding(of: credential.id, isStale: isStale, at: moment)
        guard
            let authority = directory?.authority(
                of: credential.id, application: credential.application)
        else { throw Refusal(.invalidToken) }
        let reach = try reach(of: authority, in: access.use)
        if knowsOwners, let session = credential.session,
            directory?.user(session.user)?.records.isEmpty ?? true
        {
            throw withoutRecord(session, text: credential.text)
        }
        return reach
    }

    /// What a read of one event asks for. Whoever may not see its history sees an older revision no more by its
    /// number than with all others.
    func readAdmission(
        _ credential: Credential, of uniqueID: [UInt8], revision: Revision?, history: Bool,
        on surface: Route.Surface, stale: Bool = false, after: Sequence? = nil, views: Views
    ) throws(Refusal) -> ReadAdmission {
        let isOfHistory = history && (knowsOwners || surface == .compatible)
        var access = try access(credential, to: isOfHistory ? .history : .read)
        var objection: Refusal?
        if revision != nil, knowsOwners {
            do throws(Refusal) {
                access = try self.access(credential, to: .history)
            } catch {
                objection = error
            }
        }
        return ReadAdmission(
            access: access, uniqueID: uniqueID, revision: revision, history: history,
            objectionToOlder: objection, surface: surface, stale: stale, after: after,
            views: views)
    }
}
