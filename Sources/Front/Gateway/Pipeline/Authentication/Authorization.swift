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

    /// Refuses a credential that was accepted earlier, if it has expired or been revoked, or if the
    /// directory is too old to tell.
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

    /// Ping keys work only for pings, and no other token does.
    static func requireKind(_ credential: Credential, for route: Route) throws(Refusal) {
        if (credential.authority.kind == .ping) != (route.access == .pingKey) { throw .wrongRoute }
    }

    /// Refuses a session whose user has no record, if the route needs one.
    static func requireRecord(
        _ credential: Credential, for route: Route, _ state: GatewayState
    ) throws(Refusal) {
        guard let session = credential.session, route.access != .anySession else { return }
        if state.directory?.user(session.user)?.records.isEmpty ?? true {
            throw missingRecord(session, text: credential.text, state)
        }
    }

    /// The refusal for a user without a record: either the user must register first, which the
    /// session allows, or an administrator has blocked the user.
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
        refusal.session = SessionJSON.object(
            session, text: text, application: "", isFull: false, state)
        return refusal
    }

    /// Returns `slug` if that application exists, and throws otherwise. Only a `reader` who may
    /// list them is told which exist.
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

    /// An application's token acts only for its own application.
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

    /// Requires a permission. An application's token is limited to event permissions, whatever it
    /// holds. Erasing counts as administration.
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
            throw Refusal(
                .permissionDenied,
                "The token does not hold \(permission.resource)/\(permission.action).")
        }
        if ObjectReach.needsAll(permission.resource),
            authority.reach(permission.resource, permission.action) != .all
        {
            throw Refusal(
                .permissionDenied,
                "\(permission.resource)/\(permission.action) concerns the events of all "
                    + "applications, so the role needs the reach `all`.")
        }
        // An application's administrator can give a token `*`, but must not silence the cluster.
        guard permission == suppressAlerts, !authority.mayAdminister,
            !authority.permissions.contains("events/suppress_alerts")
        else { return }
        throw Refusal(
            .permissionDenied, "An application's token must hold events/suppress_alerts by name.")
    }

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
