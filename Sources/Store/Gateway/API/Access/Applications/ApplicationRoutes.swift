import JSON
import Ledger
import Records

/// The administration of applications.
enum ApplicationRoutes {
    static let all: [Route] = [create, read, index, update, delete]

    /// The application, unless it was deleted before the response.
    private static let changed: Schema = .either([
        ApplicationJSON.schema, CommandResponse.changedSchema,
    ])

    static let create: Route = .init(
        compatible: "applications", "create", summary: "Create an application",
        parameters: [
            .required(.slug, .slug), .optional(.name, .name), .optional(.roles, .texts),
            .optional(.timeZone, .slug), .optional(.dateOrder, .slug),
        ], data: changed
    ) { request, bytes, state, _ throws(Refusal) in
        let maker: Authority = request.credential.authority
        let slug: String = AccessParameters.slug(&request.parameters) ?? ""
        let name: String = NewNames.name(.name, &request.parameters) ?? slug
        let roles: [RoleRow] = ApplicationParameters.initialRoles(
            of: slug, maker: maker, &request.parameters, bytes, state)
        var times: TimeConventions = state.conventions(of: "")
        times.timeZone =
            ApplicationParameters.timeZone(&request.parameters, state) ?? times.timeZone
        times.dateOrder =
            ApplicationParameters.dateOrder(&request.parameters) ?? times.dateOrder
        request.parameters.readViews()
        try request.parameters.validate()
        var settings = ApplicationChange(slug: slug)
        settings.name = name
        settings.timeZone = times.timeZone
        settings.dateOrder = times.dateOrder
        let command = DirectoryPlan.command(
            .directory(.createApplication(slug: slug, name: name, roles: roles, times: times)),
            subject: slug, &request, bytes, state)
        return creation(
            command, of: slug, roles: roles,
            details: ApplicationJSON.details(of: settings, from: nil),
            by: request.credential, state)
    }

    static let read: Route = .init(
        compatible: "applications", "read", summary: "Get an application",
        parameters: [.required(.slug, .slug)], data: ApplicationJSON.schema
    ) { request, _, state, _ throws(Refusal) in
        let slug: String = ApplicationParameters.existingSlug(&request.parameters, state)
        request.parameters.readViews()
        try request.parameters.validate()
        guard let row = state.directory?.application(slug) else { throw Refusal(.applicationCrash) }
        return DirectoryPlan.found(ApplicationJSON.json(row), request, state)
    }

    static let index: Route = DirectoryIndex<ApplicationRow>(
        attributes: [.init("slug") { $0.slug }, .init("name") { $0.name }],
        rows: { _, state in state.directory?.applications ?? [] },
        json: { application, _ in ApplicationJSON.json(application) }
    ).route("applications", summary: "List applications", row: ApplicationJSON.schema)

    static let update: Route = .init(
        compatible: "applications", "update",
        summary: "Change an application's name, time zone or date order",
        parameters: [
            .required(.slug, .slug), .optional(.name, .name), .optional(.timeZone, .slug),
            .optional(.dateOrder, .slug),
        ], data: changed
    ) { request, bytes, state, _ throws(Refusal) in
        let slug: String = ApplicationParameters.existingSlug(&request.parameters, state)
        var settings = ApplicationChange(slug: slug)
        let old: ApplicationRow? = state.directory?.application(slug)
        settings.name = NewNames.name(.name, stored: old?.name, &request.parameters)
        settings.timeZone = ApplicationParameters.timeZone(&request.parameters, state)
        settings.dateOrder = ApplicationParameters.dateOrder(&request.parameters)
        var change: DirectoryChange = .updateApplication(settings)
        if !hasTimeSettings(request.parameters.set) {
            if request.parameters.set[.name] == .absent {
                request.parameters.fault(.name, .missing, "the new name, time_zone or date_order")
            }
            // A change of the name alone has a command of its own.
            let name: String = settings.name ?? slug
            settings.name = name
            change = .renameApplication(slug: slug, name: name)
        }
        request.parameters.readViews()
        try request.parameters.validate()
        return .command(
            DirectoryPlan.command(
                .directory(change), subject: slug,
                details: ApplicationJSON.details(of: settings, from: old),
                reveal: .application(slug, WidenedAccess()), &request, bytes, state))
    }

    static let delete: Route = .init(
        compatible: "applications", "delete", summary: "Delete an application",
        parameters: [.required(.slug, .slug)], options: .destructive,
        data: CommandResponse.changedSchema
    ) { request, bytes, state, _ throws(Refusal) in
        let slug: String = ApplicationParameters.existingSlug(&request.parameters, state)
        request.parameters.readViews()
        try request.parameters.validate()
        let deletion = RequestPlan.command(
            DirectoryPlan.command(
                .directory(.deleteApplication(slug: slug)), subject: slug, &request, bytes, state))
        return .readLog(
            SlugSearch(slug: slug, wanted: [.auditEvents]) { found throws(Refusal) in
                guard !found.isEmpty else { return deletion }
                let detail =
                    "it has events, which a new application of this name would get. Keep it and "
                    + "revoke its tokens, or delete it when its events have expired or are erased"
                throw Refusal.judging([ParameterFault("id", .notAllowed, detail)])
            })
    }

    /// `command` with a response and a record that say what the new application opens, and to whom.
    private static func creation(
        _ command: CommandPlan, of slug: String, roles: [RoleRow], details: JSONObject,
        by credential: Credential, _ state: GatewayState
    ) -> RequestPlan {
        let directory = state.directory ?? Directory()
        let gains = directory.gains(from: roles, areNew: true)
        let plan: @Sendable ([WidenedAccess.Inheritance]) -> RequestPlan = { inherits in
            let access = WidenedAccess(gains: gains, inherits: inherits)
            var command = command
            command.record = AuditRecord.encode(
                "applications/create", slug, access.added(to: details), by: credential)
            command.reveal = .application(slug, access)
            return .command(command)
        }
        guard directory.hasDeletedApplications, directory.application(slug) == nil else {
            return plan([])
        }
        let hasTokens = RowSelection(directory.tokenTable, in: [.application(slug)]).count > 0
        return .readLog(
            SlugSearch(slug: slug, wanted: [.auditEvents, .administration]) { found in
                plan(
                    found.map { $0 == .auditEvents ? .events : .administrativeEvents }
                        + (hasTokens ? [.revokedTokens] : []))
            })
    }

    private static func hasTimeSettings(_ set: ParameterSet) -> Bool {
        [ParameterName.timeZone, .dateOrder].contains { set[$0] != .absent && !set.isEmpty($0) }
    }
}
