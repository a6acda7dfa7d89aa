import Bytes
import ExportFormat
import HTTPWire
import JSON
import Ledger
import Records

/// Routes of monitors. An application's `*` lacks their permissions, because a monitor sends what it
/// finds to others.
enum MonitorRoutes {
    static let all: [Route] =
        [
            create, index, read, delete, update, MuteRoutes.mute, MuteRoutes.unmute,
            MuteRoutes.removeQuietTime, test, preview,
        ]

    static let create: Route = .init(
        [.post], "/v1/monitors", summary: "Create a monitor, which watches the runs of scripts",
        permission: ("monitors", "create"), body: .parameters,
        parameters: [.required(.name, .slug)] + MonitorRequest.parameters,
        response: .json(MonitorJSON.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        let definition: MonitorDefinition = try MonitorRequest.definition(
            replacing: nil, &request, bytes, state)
        return plan(
            .create(definition), of: definition.name, auditedAs: "monitors/create",
            details: MonitorJSON.json(definition), &request, bytes)
    }

    static let index: Route = .init(
        [.get, .head], "/v1/monitors", summary: "List the monitors",
        permission: ("monitors", "index"), response: .json(MonitorJSON.listSchema)
    ) { request, _, state, _ throws(Refusal) in
        let caller = try request.reach(state)
        return .respond(.json(MonitorJSON(at: request.time.wall, state).list(for: caller)))
    }

    static let read: Route = .init(
        [.get, .head], "/v1/monitors/{name}", summary: "Get a monitor",
        permission: ("monitors", "index"), query: [name], response: .json(MonitorJSON.schema),
        handler: withMonitor { row, request, _, state throws(Refusal) in
            .respond(MonitorResponse.current(row, at: request.time.wall, state))
        })

    /// The leader looks the name up, so that a repeated request with its key gets the first result.
    static let delete: Route = .init(
        [.delete], "/v1/monitors/{name}", summary: "Delete a monitor and close its incidents",
        permission: ("monitors", "delete"), query: [name], options: .destructive,
        response: .json(SubscriptionResponse.deletedSchema)
    ) { request, bytes, state, _ throws(Refusal) in
        let name = String(decoding: try request.pathParameter(bytes), as: UTF8.self)
        guard ChatTarget.isName(name) else { return .respond(MonitorResponse.notFound(request.id)) }
        return .command(
            request.command(
                .directory(.monitor(.delete(name: name))), auditedAs: "monitors/delete",
                subject: name, bytes, then: .respond(SubscriptionResponse.deleted)))
    }

    static let update: Route = .init(
        [.post], "/v1/monitors/{name}/update", summary: "Change some settings of a monitor",
        permission: ("monitors", "update"), query: [name], body: .parameters,
        parameters: [.optional(.name, .slug)] + MonitorRequest.parameters,
        response: .json(MonitorJSON.schema),
        handler: withMonitor { row, request, bytes, state throws(Refusal) in
            let definition: MonitorDefinition = try MonitorRequest.definition(
                replacing: row.definition, &request, bytes, state)
            return plan(
                .update(definition), of: row.name, auditedAs: "monitors/update",
                details: MonitorJSON.json(definition), &request, bytes)
        })

    static let test: Route = .init(
        [.post], "/v1/monitors/{name}/test",
        summary: "Queue a test message for each of a monitor's targets",
        permission: ("monitors", "update"),
        query: [
            name,
            .query("wait", .flag, "wait up to 20 s for the first attempts, and add `results`"),
        ],
        response: .json(MonitorTrial.schema),
        handler: withMonitor { row, request, bytes, state throws(Refusal) in
            let targets: [String] = row.definition.delivery.targets
            guard !targets.isEmpty else {
                return request.problem(409, "no-targets", "This monitor has no targets to notify.")
            }
            var faults: [ParameterFault] = []
            let waits = request.query.flag("wait", &faults)
            guard faults.isEmpty else { throw Refusal.judging(faults) }
            return .command(
                request.command(
                    .directory(.monitor(.test(name: row.name))), auditedAs: "monitors/test",
                    subject: row.name, bytes,
                    then: waits
                        ? .awaitTrial(MonitorTrial(row, state))
                        : .respond(MonitorResponse.queued(targets))))
        })

    static let preview: Route = .init(
        [.post], "/v1/monitor-previews",
        summary: "Show a monitor's next due times, and what it would have found in the past",
        permission: ("monitors", "create"),
        query: [.query("monitor", .text, "start from this monitor, and find only `watches`")],
        body: .parameters, parameters: [.optional(.name, .slug)] + MonitorRequest.parameters,
        options: .unrecorded, response: .json(MonitorPreview.schema), extraStatuses: [404]
    ) { request, bytes, state, _ throws(Refusal) in
        let name = request.query.word("monitor")
        let stored = name.flatMap { state.directory?.monitors.monitor(named: $0) }
        guard name == nil || stored != nil else {
            return .respond(MonitorResponse.notFound(request.id))
        }
        if let stored { try request.reach(state).require(.monitor(stored.definition.rule)) }
        let rule: MonitorRule = try MonitorRequest.definition(
            replacing: stored?.definition, &request, bytes, state
        ).rule
        var filter = EventFilter()
        filter.reach = EventReach(
            auditEvents: rule.reach, administration: rule.reach,
            of: state.directory?.application(rule.application))
        return .readLog(
            SearchRun(
                try MonitorPreview(rule, stored: stored, now: request.time.wall, state), filter,
                .timeLimited, try EventAccess(request.credential, to: .index, state),
                surface: .native, views: Views(), now: request.time.now))
    }

    // MARK: What the routes share

    static let name: NativeParameter = .path(
        "name", of: .monitor, "the monitor, as it was named at its creation")

    typealias MonitorHandler =
        @Sendable (MonitorRow, inout Request, Span<UInt8>, GatewayState) throws(Refusal) ->
        RequestPlan

    /// Calls `handler` with the monitor that the path names, or responds with 404.
    static func withMonitor(_ handler: @escaping MonitorHandler) -> Route.Handler {
        { request, bytes, state, _ throws(Refusal) in
            let name = String(decoding: try request.pathParameter(bytes), as: UTF8.self)
            guard let row = state.directory?.monitors.monitor(named: name) else {
                return .respond(MonitorResponse.notFound(request.id))
            }
            return try handler(row, &request, bytes, state)
        }
    }

    /// Sends the command, then responds with the monitor.
    static func plan(
        _ change: MonitorChange, of name: String, auditedAs action: String,
        details: JSONObject = [:], _ request: inout Request, _ bytes: Span<UInt8>
    ) -> RequestPlan {
        let reveal: CommandPlan.Reveal = .monitor(name, at: request.time.wall)
        return .command(
            request.command(
                .directory(.monitor(change)), auditedAs: action, subject: name, details: details,
                bytes, reveal: reveal))
    }
}

extension IndexRequest {
    /// The request for a report that responds with what it has after a minute.
    fileprivate static var timeLimited: IndexRequest {
        var request = IndexRequest()
        request.seconds = 60
        return request
    }
}
