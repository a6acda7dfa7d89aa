import JSON
import Ledger
package import Records

/// Permission checks for credentials. Each throws a `Refusal` on failure.
package enum Authorization {
    static func requireDeployed(_ permission: Route.Permission?, _ state: GatewayState)
        throws(Refusal)
    {
        guard state.hasWithdrawn, let (resource, action) = permission,
            let directory = state.directory
        else { return }
        if directory.withdrawnServices.contains(resource) { throw Refusal(.serviceNotFound) }
        if directory.withdrawnRoutes.contains("\(resource)/\(action)") {
            throw Refusal(.routeNotFound)
        }
    }

    /// Rechecks a token or session, and throws if it has expired or been revoked. Unless `isStale`,
    /// also throws if no leader was heard recently, because a revocation could have been missed.
    package static func requireValid(
        _ id: TokenID, isStale: Bool, at time: Moment, _ state: GatewayState
    ) throws(Refusal) {
        if !isStale, state.isSilent(at: time.now) { throw .silence }
        switch state.directory?.standing(of: id, at: time.wall) {
        case .expired:
            throw state.directory?.token(id)?.expiresAt.map(Refusal.tokenExpired)
                ?? Refusal(.sessionExpired)
        case .usable: break
        case .unknown, nil: throw Refusal(.invalidToken)
        }
    }

    /// Throws if a ping key is used on a non-ping route, or any other token on a ping route.
    static func requireKind(_ credential: Credential, for route: Route) throws(Refusal) {
        if (credential.authority.kind == .ping) != (route.access == .pingKey) { throw .wrongRoute }
    }

    /// Throws if the session's user has no registration record, unless the route accepts any
    /// session.
    static func requireRecord(
        _ credential: Credential, for route: Route, _ state: GatewayState
    ) throws(Refusal) {
        guard let session = credential.session, route.access != .anySession else { return }
        if state.directory?.user(session.user)?.records.isEmpty ?? true {
            throw missingRecord(session, text: credential.text, state)
        }
    }

    /// The error for a user without a registration record. It says either that an administrator has
    /// blocked the user, or that the user must first register with this session.
    static func missingRecord(_ session: SessionRow, text: [UInt8], _ state: GatewayState)
        -> Refusal
    {
        if let directory = state.directory, let user = directory.user(session.user),
            directory.keepsOut(user)
        {
            return .keptOut
        }
        var refusal = Refusal(.clientRequired)
        refusal.redirect = state.settings.clientRegistrationURL
        refusal.session =
            SessionJSON.json(
                session, text: text, application: "", isFull: false, state
            ).jsonBytes
        return refusal
    }

    /// Returns `slug` if that application exists, and throws otherwise. The error names the
    /// existing applications only if `reader` has permission to list them.
    static func application(
        _ slug: String, for reader: Authority?, _ state: GatewayState
    ) throws(Refusal) -> String {
        guard state.directory?.application(slug) == nil else { return slug }
        let known: String = state.directory?.applications.map(\.slug).joined(separator: ", ") ?? ""
        let mayList = reader.map { (try? authorize($0, ("applications", "index"))) != nil } ?? false
        throw .unknownApplication(.unrecognized, mayList ? known : "an application's slug")
    }

    /// The credential, scoped to the application that a request names.
    static func acting(
        _ credential: Credential, for name: String, _ state: GatewayState
    ) throws(Refusal) -> Credential {
        let slug = try application(name, for: credential.authority, state)
        try require(credential, mayActFor: slug)
        guard let authority = state.directory?.authority(of: credential.id, application: slug)
        else { throw Refusal(.invalidToken) }
        return Credential(authority, session: credential.session, text: credential.text)
    }

    /// Throws if an application's token tries to act for a different application.
    static func require(_ credential: Credential, mayActFor slug: String) throws(Refusal) {
        guard !credential.authority.mayAdminister, slug != credential.application else {
            return
        }
        throw Refusal(
            .permissionDenied,
            "The token belongs to \(credential.application) and cannot act for \(slug).")
    }

    /// Refuses a credential without the route's permission, unless the handler decides that itself.
    static func authorize(_ credential: Credential, for route: Route) throws(Refusal) {
        guard route.access == .credential, let permission = route.permission else { return }
        if route.options.contains(.sessionsSeeOwn), credential.session != nil { return }
        try authorize(credential.authority, permission)
    }

    /// Throws unless `authority` has the permission. An application's token can use only event
    /// permissions, whatever it was granted; erasing events is not one of them.
    static func authorize(
        _ authority: Authority, _ permission: Route.Permission
    ) throws(Refusal) {
        let isOfEvents = Permission.isOfEvents(permission.resource, permission.action)
        guard isOfEvents || authority.mayAdminister else {
            throw Refusal(
                .permissionDenied,
                "Only an administrator's token or a session may have "
                    + "\(permission.resource)/\(permission.action).")
        }
        guard authority.permits(permission.resource, permission.action) else {
            if permission == readEvent, authority.readsOnlyOwnEvents { return }
            let name = "\(permission.resource)/\(permission.action)"
            throw Refusal(
                .permissionDenied,
                authority.user != nil && authority.permissions.isEmpty
                    && !authority.application.isEmpty
                    ? "The user has no role in \(authority.application) that allows \(name)."
                    : "The token does not hold \(name).")
        }
        if ObjectReach.needsAll(permission.resource),
            authority.reach(permission.resource, permission.action) != .all
        {
            throw Refusal(
                .permissionDenied,
                "\(permission.resource)/\(permission.action) concerns the events of all "
                    + "applications, so the role needs the scope `all`.")
        }
        // An application's token needs this permission by name. If `*` sufficed, an application's
        // administrator, who can grant `*`, could suppress the cluster's alerts.
        guard permission == suppressAlerts, !authority.mayAdminister,
            !authority.permissions.contains("events/suppress_alerts")
        else { return }
        throw Refusal(
            .permissionDenied, "An application's token must hold events/suppress_alerts by name.")
    }

    static let readEvent: Route.Permission = ("audit_events_fmp", "read")
    static let suppressAlerts: Route.Permission = ("events", "suppress_alerts")
}

extension Refusal {
    static let silence: Refusal = .init(
        .notReady, "No leader was heard for more than 10 seconds.")
    /// The refusal for a user who needs an administrator to grant access.
    static let keptOut: Refusal = .init(
        .permissionDenied, "This user has no access. Ask an administrator for it.")

    static let wrongRoute: Refusal = .init(
        .invalidToken, "This is a ping key, which works only in the URL /ping/KEY/SLUG.")

    static func tokenExpired(_ time: Timestamp) -> Refusal {
        Refusal(.invalidToken, "The token expired at \(RFC3339.text(time)).")
    }

    static func unknownApplication(_ kind: ParameterFault.Kind, _ detail: String) -> Refusal {
        Refusal(.invalidParam, faults: [ParameterFault("application", kind, detail)])
    }
}
