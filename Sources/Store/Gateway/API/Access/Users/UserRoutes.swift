import Ledger
import Records

/// The administration of users, and what users do for themselves.
enum UserRoutes {
    static let all: [Route] = [registerClient, changePassword, create, read, index, update, delete]

    static let registerClient: Route = .init(
        compatible: "users", "client_register", summary: "Register the session's user as a client",
        access: .anySession, body: .sensitive,
        parameters: [
            .required(.firstName, .name), .required(.lastName, .name), .optional(.phone, .slug),
            .optional(.companyName, .name),
        ], options: .lenient, data: UserJSON.schema,
        selfServiceCheck: { credential, state throws(Refusal) in
            try ClientRegistration.check(credential, state)
        },
        handler: { request, bytes, state, _ throws(Refusal) in
            try ClientRegistration.plan(&request, bytes, state)
        })

    static let changePassword: Route = .init(
        compatible: "users", "change_password",
        summary: "Change your own password and end all your sessions", access: .anySession,
        body: .sensitive,
        parameters: [.required(.password, .password), .required(.newPassword, .password)],
        data: UserJSON.schema,
        selfServiceCheck: { credential, state throws(Refusal) in
            _ = try PasswordRenewal.user(of: credential, state)
        },
        handler: { request, bytes, state, features throws(Refusal) in
            try PasswordRenewal.plan(&request, bytes, state, &features.rateLimits)
        })

    static let create: Route = .init(
        compatible: "users", "create", summary: "Create a user",
        parameters: [.required(.email, .email)] + UserParameters.declared, data: UserJSON.schema
    ) { request, bytes, state, _ throws(Refusal) in
        let id = UserID(request.entropy().id)
        let given = UserParameters(of: id, &request.parameters, bytes, state)
        try request.parameters.validate()
        return given.plan(.createUser(given.newUser()), &request, bytes, state)
    }

    static let read: Route = .init(
        compatible: "users", "read", summary: "Get a user by id or email address",
        parameters: [.optional(.id, .id), .optional(.email, .email)], data: UserJSON.schema
    ) { request, _, state, _ throws(Refusal) in
        let id: String? = request.parameters.text(.id)
        let email: String? = request.parameters.text(.email)
        if id == nil, email == nil { request.parameters.fault(.id, .missing, "an id, or an email") }
        request.parameters.readViews()
        try request.parameters.validate()
        let found: UserRow? =
            if let id { user(named: id, state) } else {
                email.flatMap { state.directory?.user(email: $0) }
            }
        guard let found, DirectoryScope.mayRead(found, as: request.credential.authority, state)
        else {
            throw Refusal.judging([
                ParameterFault(id == nil ? "email" : "id", .unknownID, "no such user")
            ])
        }
        return DirectoryPlan.found(UserJSON.json(found, state), request, state)
    }

    static let index: Route = DirectoryIndex<UserRow>(
        attributes: [
            .init("id") { $0.id.description },
            .init("email") { $0.email },
            .init("first_name") { $0.firstName },
            .init("last_name") { $0.lastName },
            .init("company_name") { $0.companyName },
            .init("records") { $0.records.slugs.joined(separator: ",") },
            .init("roles") { user in
                let names: [String] = user.roles.map { "\($0.application)/\($0.role)" }
                return names.joined(separator: ",")
            },
            .init("created_at") { RFC3339.text($0.createdAt) },
            .init("updated_at") { RFC3339.text($0.updatedAt) },
        ],
        visible: { reader, state in
            DirectoryScope(of: reader, "users", state).users(in: state.directory ?? Directory())
        },
        json: { user, state in UserJSON.json(user, state) }
    ).route("users", summary: "List users", row: UserJSON.schema)

    static let update: Route = .init(
        compatible: "users", "update", summary: "Update a user",
        parameters: [.required(.id, .id), .optional(.email, .email)] + UserParameters.declared
            + [
                .optional(.assignedRolesOnly, .flag),
                .optional(.ssoSubject, .text(ProviderIdentity.subjectBytes, isName: true)),
                .optional(.stopAtLockout, .flag),
            ],
        data: .either([
            UserJSON.schema, .object([.required("id", .text()), AccessReportJSON.member]),
            AccessReportJSON.outcomeSchema,
        ])
    ) { request, bytes, state, _ throws(Refusal) in
        let id: UserID = userID(&request.parameters, state)
        var given = UserParameters(of: id, &request.parameters, bytes, state)
        given.readAssignedRolesOnly(&request.parameters)
        try given.readSubject(&request, state)
        let stops = request.parameters.flag(.stopAtLockout) ?? false
        let isSelfService =
            given.change.onlyStopsRemembering(request.credential.authority.user)
            && given.password == nil && request.parameters.faults.isEmpty
        if !isSelfService { try Authorization.authorize(request.credential, for: request.route) }
        try validateAllowingUnknownUser(request.parameters)
        guard given.password == nil || id != request.credential.authority.user else {
            throw Refusal(
                .permissionDenied,
                "One's own password is changed by users/change_password, which takes the present one."
            )
        }
        return given.plan(.updateUser(given.change), stopsAtLockout: stops, &request, bytes, state)
    }

    static let delete: Route = .init(
        compatible: "users", "delete", summary: "Delete a user", parameters: [.required(.id, .id)],
        options: .destructive,
        data: .object([
            .required("changed", .constant(true)), MadeTokens.member, AccessReportJSON.member,
        ])
    ) { request, bytes, state, _ throws(Refusal) in
        let id: UserID = userID(&request.parameters, state)
        request.parameters.readViews()
        try validateAllowingUnknownUser(request.parameters)
        let command = DirectoryPlan.command(
            .directory(.deleteUser(id)), subject: id.description, &request, bytes, state)
        return DirectoryPlan.reporting(command, request, state)
    }

    /// Whether the request may be one that needs no permission: users turn their own `remember_me` off.
    static func authorizesInHandler(
        _ route: Route, _ credential: Credential, _ parameters: ParameterSet
    ) -> Bool {
        credential.session != nil && route.label == update.label
            && parameters[.rememberMe] != .absent
    }

    /// The user with this id or email address.
    private static func user(named text: String, _ state: GatewayState) -> UserRow? {
        if text.contains("@") { return state.directory?.user(email: text) }
        return UserID(Array(text.utf8).span).flatMap { state.directory?.user($0) }
    }

    /// The id of the user that `id` names. After an error it is an id that no known user has.
    private static func userID(_ parameters: inout ParameterReader, _ state: GatewayState) -> UserID
    {
        guard let text = parameters.text(.id) else { return UserID(0) }
        if let found = user(named: text, state) { return found.id }
        parameters.fault(.id, .unknownID, "a user's id or e-mail address")
        return UserID(Array(text.utf8).span) ?? UserID(0)
    }

    /// Leaves an unknown user to the leader if that is the only error. The request may repeat one that
    /// deleted the user or changed the address, and must then get the first response.
    private static func validateAllowingUnknownUser(_ parameters: ParameterReader) throws(Refusal) {
        let faults: [ParameterFault] = parameters.faults
        if faults.count == 1, faults[0].parameter == "id", faults[0].kind == .unknownID { return }
        try parameters.validate()
    }
}
