import HTTPWire
import Ledger
import Records

/// Routes of sinks. They are for the cluster's administrators, because a sink shows all events to others.
enum SinkRoutes {
    static let all: [Route] = [
        create, index, delete, pause, resume, update, indexSkipped, dismissSkipped, resendSkipped,
        test,
    ]

    static let create: Route = .init(
        [.post], "/v1/sinks", summary: "Create a sink, which delivers events to a receiver",
        permission: ("sinks", "create"), body: .parameters,
        parameters: createParameters, response: .json(SinkJSON.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try SinkSettings.create(&request, bytes, state)
    }

    static let index: Route = .init(
        [.get, .head], "/v1/sinks", summary: "List the sinks and how far each is behind",
        permission: ("sinks", "index"), response: .json(SinkJSON.listSchema)
    ) { request, _, state, _ throws(Refusal) in
        let sinks: [SubscriptionRow] = state.directory?.sinks ?? []
        let now = request.time.wall
        return .readLog(
            UnreadSearch(sinks) { .respond(.json(SinkJSON.list(sinks, $0, at: now, $1))) })
    }

    static let delete: Route = .init(
        [.delete], "/v1/sinks/{name}", summary: "Delete a sink", permission: ("sinks", "delete"),
        query: [name], options: .destructive, response: .json(SubscriptionResponse.deletedSchema),
        handler: withSink { row, request, bytes, _ throws(Refusal) in
            .command(
                request.command(
                    .directory(.deleteSubscription(row.id)), auditedAs: "sinks/delete",
                    subject: row.name, bytes, then: .respond(SubscriptionResponse.deleted)))
        })

    static let pause: Route = .init(
        [.post], "/v1/sinks/{name}/pause", summary: "Pause delivery to a sink",
        permission: ("sinks", "update"), query: [name], response: .json(SinkJSON.schema),
        handler: withSink { row, request, bytes, _ throws(Refusal) in
            SinkChangeRequest(.pauseSink(row.id, true), auditedAs: "sinks/pause")
                .plan(for: row.name, &request, bytes)
        })

    static let resume: Route = .init(
        [.post], "/v1/sinks/{name}/resume", summary: "Resume delivery to a sink",
        permission: ("sinks", "update"),
        query: [
            name,
            .query(
                "from", .moment, "the sequence or time to resume at; by default where it stopped"),
        ],
        response: .json(SinkJSON.schema), handler: withSink(SinkPosition.resume))

    static let update: Route = .init(
        [.post], "/v1/sinks/{name}/update", summary: "Change a sink's address, filters or options",
        permission: ("sinks", "update"), query: [name], body: .parameters,
        parameters: [address] + SubscriptionFilter.parameters + options,
        response: .json(SinkJSON.schema), handler: withSink(SinkSettings.update))

    static let indexSkipped: Route = .init(
        [.get, .head], "/v1/sinks/{name}/skipped",
        summary: "List the events that a sink has skipped",
        permission: ("sinks", "index"), query: [name], response: .json(SkippedEventsJSON.schema),
        handler: withSink { row, _, _, _ throws(Refusal) in
            .respond(.json(SkippedEventsJSON.list(row.sink?.history.skipped ?? [])))
        })

    static let dismissSkipped: Route = .init(
        [.delete], "/v1/sinks/{name}/skipped", summary: "Dismiss a sink's skipped events",
        permission: ("sinks", "update"), query: skippedRange, response: .json(SinkJSON.schema),
        handler: withSink(SinkPosition.dismissSkipped))

    static let resendSkipped: Route = .init(
        [.post], "/v1/sinks/{name}/resend", summary: "Resend a sink's skipped events",
        permission: ("sinks", "update"), query: skippedRange, response: .json(SinkJSON.schema),
        handler: withSink(SinkPosition.resendSkipped))

    static let test: Route = .init(
        [.post], "/v1/sinks/{name}/test", summary: "Send a test event to a sink's receiver",
        permission: ("sinks", "test"), query: [name], options: .unrecorded,
        response: .json(SinkTestResponse.schema),
        handler: withSink { row, _, _, _ throws(Refusal) in .trySink(row) })

    // MARK: What the routes share

    private static let name: NativeParameter = .path(
        "name", of: .sink, "the sink, as it was named at its creation")
    private static let address: RouteParameter = .optional(.address, .text(2_048, isName: true))
    private static let options: [RouteParameter] = Sink.Options.named.map {
        .optional($0.name, .flag)
    }
    private static let createParameters: [RouteParameter] =
        [.required(.name, .slug), .required(.kind, .slug), address]
        + SubscriptionFilter.parameters + [.optional(.from, .moment)] + options
    private static let skippedRange: [NativeParameter] = [
        name, .sequence("from", "the sequence at which the ranges begin"),
        .sequence("until", "the sequence to stop at, itself excluded"),
    ]

    private typealias SinkHandler =
        @Sendable (SubscriptionRow, inout Request, Span<UInt8>, GatewayState) throws(Refusal) ->
        RequestPlan

    /// Calls `handler` with the sink that the path names, or responds with 404.
    private static func withSink(_ handler: @escaping SinkHandler) -> Route.Handler {
        { request, bytes, state, _ throws(Refusal) in
            let name = String(decoding: try request.pathParameter(bytes), as: UTF8.self)
            guard let row = state.directory?.sink(name) else {
                return request.problem(404, "no-such-sink", "There is none of this name.")
            }
            return try handler(row, &request, bytes, state)
        }
    }
}
