import HTTPWire
import Ledger
import Records

/// Routes of subscriptions: the log remembers which events a reader has acknowledged.
enum SubscriptionRoutes {
    static let all: [Route] = [create, index, delete, reset, read, acknowledge, indexAll]

    static let create: Route = .init(
        [.post], "/v1/subscriptions",
        summary: "Create a subscription, which remembers a reader's position",
        permission: ("events", "subscribe"), body: .parameters,
        parameters: [.required(.name, .slug)] + SubscriptionFilter.parameters + [
            .optional(.from, .moment), .optional(.removals, .flag),
        ], response: .json(SubscriptionJSON.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try SubscriptionCreation.plan(&request, bytes, state)
    }

    static let index: Route = .init(
        [.get, .head], "/v1/subscriptions", summary: "List the application's subscriptions",
        permission: ("events", "subscribe"), response: .json(SubscriptionJSON.listSchema)
    ) { request, _, state, _ throws(Refusal) in
        let application: String = request.credential.application
        let rows: [SubscriptionRow] =
            state.directory?.subscriptionTable.rows(in: .application(application)) ?? []
        let reach = try request.reach(state)
        let reached = rows.filter { reach.covers(.subscription($0)) }
        return list(reached, logEnd: nil, at: request.time.wall)
    }

    static let delete: Route = .init(
        [.delete], "/v1/subscriptions/{name}", summary: "Delete a subscription",
        permission: ("events", "subscribe"),
        query: [name, application],
        response: .json(SubscriptionResponse.deletedSchema),
        handler: withSubscription { row, request, bytes, _, _ throws(Refusal) in
            .command(
                request.command(
                    .directory(.deleteSubscription(row.id)), auditedAs: "subscriptions/delete",
                    subject: row.name, bytes, then: .respond(SubscriptionResponse.deleted)))
        })

    static let reset: Route = .init(
        [.post], "/v1/subscriptions/{name}/reset",
        summary: "Move a subscription to a sequence or a time", permission: ("events", "subscribe"),
        query: [name, application], body: .parameters,
        parameters: [.required(.from, .moment), .optional(.dryRun, .flag)],
        response: .json(SubscriptionReset.schema),
        handler: withSubscription { row, request, bytes, state, _ throws(Refusal) in
            try SubscriptionReset.plan(row, &request, bytes, state)
        })

    static let read: Route = .init(
        [.get], "/v1/subscriptions/{name}/events", summary: "Read a subscription's next events",
        permission: ("events", "subscribe"),
        query: [
            name, .query("lease", .text, "the lease of the previous page, to continue reading"),
            .query(
                "limit", .number(UInt64(EventPage.largestSize)),
                "the most events to return; 1000 by default"),
            .query("wait", .number(EventPage.longestWait), "seconds to wait if there is no event"),
        ], options: .givesWay, response: .json(EventPage.schema),
        handler: withSubscription(confirmsAbsence: true) {
            row, request, _, state, uses throws(Refusal) in
            try SubscriptionReading.read(row, request, state, &uses)
        })

    static let acknowledge: Route = .init(
        [.post], "/v1/subscriptions/{name}/acknowledge",
        summary: "Acknowledge a subscription's events through a sequence",
        permission: ("events", "subscribe"), query: [name], body: .parameters,
        parameters: [
            .required(.sequence, .integer), .required(.lease, .slug),
            .optional(.generation, .integer),
        ],
        options: [.unrecorded, .givesWay], response: .json(SubscriptionJSON.schema),
        handler: withSubscription(SubscriptionReading.acknowledge))

    /// Sorted by application and name. Sinks have their own list.
    static let indexAll: Route = .init(
        [.get, .head], "/v1/cluster/subscriptions",
        summary: "List all subscriptions and how far each is behind",
        permission: ("cluster", "subscriptions"), response: .json(SubscriptionJSON.listSchema)
    ) { request, _, state, _ throws(Refusal) in
        let reach = try request.reach(state)
        var rows: [SubscriptionRow] = (state.directory?.subscriptions ?? []).filter {
            $0.sink == nil && reach.covers(.subscription($0))
        }
        rows.sort { ($0.application, $0.name) < ($1.application, $1.name) }
        return list(rows, logEnd: state.logEnd, at: request.time.wall)
    }

    // MARK: What the routes share

    private static let name: NativeParameter = .path(
        "name", of: .subscription, "the subscription, as it was named at its creation")
    private static let application: NativeParameter = .query(
        "application", .text, "its application, if that is not the token's")

    private static func list(_ rows: [SubscriptionRow], logEnd: Sequence?, at time: Timestamp)
        -> RequestPlan
    {
        .readLog(
            UnreadSearch(rows) { unread, _ in
                .respond(.json(SubscriptionJSON.list(rows, unread, logEnd: logEnd, at: time)))
            })
    }

    /// Makes the request act for its parameter `application`, which needs `cluster/subscriptions`.
    static func actForNamedApplication(_ request: inout Request, _ state: GatewayState)
        throws(Refusal)
    {
        guard request.query.knows("application"), let slug = request.query.word("application"),
            slug != request.credential.application
        else { return }
        try Authorization.authorize(request.credential, for: indexAll)
        request.credential = try Authorization.acting(request.credential, for: slug, state)
        try Authorization.authorize(request.credential, for: request.route)
    }

    private typealias SubscriptionHandler =
        @Sendable (
            SubscriptionRow, inout Request, Span<UInt8>, GatewayState, inout WaitingSubscriptionUses
        ) throws(Refusal) -> RequestPlan

    /// Calls `handler` with the subscription that the path names, or responds with 404.
    /// `confirmsAbsence`: the leader is asked first, because a reader empties its copy after a 404.
    private static func withSubscription(
        confirmsAbsence: Bool = false, _ handler: @escaping SubscriptionHandler
    ) -> Route.Handler {
        { request, bytes, state, features throws(Refusal) in
            let name = String(decoding: try request.pathParameter(bytes), as: UTF8.self)
            guard let row = state.directory?.subscription(name, of: request.credential.application)
            else {
                if confirmsAbsence, !request.memo.isDirectoryCurrent {
                    return .readLog(DirectoryCheck())
                }
                return request.problem(404, "no-such-subscription", "There is none of this name.")
            }
            return try handler(row, &request, bytes, state, &features.subscriptionUses)
        }
    }
}
