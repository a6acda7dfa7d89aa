import JSON
import Ledger
import Records

/// Logging in and out, and looking at sessions.
enum SessionRoutes {
    static let all: [Route] = [create, read, delete, index]

    static let create: Route = .init(
        compatible: "sessions", "create", summary: "Log in with a password", access: .open,
        body: .sensitive,
        parameters: [
            .required(.email, .email), .required(.password, .password),
            .required(.application, .slug), .optional(.redirectURL, .text(2_048, isName: true)),
            .optional(.view, .view), .optional(.applicationView, .view),
            .optional(.sessionView, .view), .optional(.rememberMe, .flag),
        ], options: .lenient, data: SessionJSON.schema
    ) { request, _, state, features throws(Refusal) in
        try Login.plan(&request, state, &features.rateLimits)
    }

    static let read: Route = .init(
        compatible: "sessions", "read", summary: "Get the current session, or another by its id",
        access: .anySession, parameters: [.optional(.id, .id)], options: .grantable,
        data: SessionJSON.schema
    ) { request, _, state, _ throws(Refusal) in
        let session: SessionRow = try namedSession(&request, state)
        let credential: Credential = request.credential
        let isOwn: Bool = session.id == credential.id
        let object = SessionJSON.json(
            session, text: isOwn ? credential.text : [],
            application: isOwn ? credential.application : "", isFull: true, state)
        return DirectoryPlan.found(object, request, state)
    }

    static let delete: Route = .init(
        compatible: "sessions", "delete", summary: "Log out, or end another session",
        access: .anySession, parameters: [.optional(.id, .id)],
        options: [.grantable, .destructive, .lenient], data: CommandResponse.changedSchema
    ) { request, bytes, state, _ throws(Refusal) in
        let session: SessionRow = try namedSession(&request, state)
        var command: CommandPlan = DirectoryPlan.command(
            .directory(.deleteSession(session.id)), subject: session.id.description,
            details: ["user": session.user.description], &request, bytes, state
        )
        // The views would show a session that has ended.
        if session.id == request.credential.id { command.views = Views() }
        return .command(command)
    }

    static let index: Route = DirectoryIndex<SessionRow>(
        attributes: [
            .init("id") { $0.id.description },
            .init("user_id") { $0.user.description },
            .init("application") { $0.application },
            .init("created_at") { RFC3339.text($0.createdAt) },
            .init("used_at") { RFC3339.text($0.usedAt) },
        ],
        visible: { reader, state in
            let seesAll: Bool = reader.mayAdminister && reader.permits("sessions", "index")
            let own: [SessionRow.Group] = reader.user.map { [.user($0)] } ?? []
            return RowSelection(
                (state.directory ?? Directory()).sessionTable, in: seesAll ? nil : own)
        },
        json: { session, state in
            SessionJSON.json(
                session, text: [], application: session.application, isFull: false, state)
        }
    ).route("sessions", summary: "List sessions", options: .sessionsSeeOwn, row: SessionJSON.schema)

    /// The session that `id` names, or else the request's own. Another user's needs the route's
    /// permission, and so does learning that an id is unknown.
    private static func namedSession(
        _ request: inout Request, _ state: GatewayState
    ) throws(Refusal) -> SessionRow {
        let credential: Credential = request.credential
        let id: String? = request.parameters.text(.id)
        request.parameters.readViews()
        try request.parameters.validate()
        guard let id else {
            guard let own = credential.session else {
                throw Refusal(.permissionDenied, "The token is no session; name one by `id`.")
            }
            return state.directory?.session(own.id) ?? own
        }
        let named: SessionRow? = TokenID(Array(id.utf8).span).flatMap {
            state.directory?.session($0)
        }
        let isOwn: Bool = credential.authority.user.map { $0 == named?.user } ?? false
        if let permission = request.route.permission, !isOwn {
            try Authorization.authorize(credential.authority, permission)
        }
        guard let named else {
            throw Refusal.judging([ParameterFault("id", .unknownID, "the id of a session")])
        }
        return named
    }
}
