import HTTPWire
import Ledger

/// Routes for probes, scrapers and tools. None needs a token.
enum HealthRoutes {
    static let all: [Route] = [live, ready, member, host, metrics, openAPI]

    static let live: Route = .init(
        [.get, .head], "/health/live", summary: "Check that the gateway is running",
        permission: nil, access: .open, options: .lenient, response: .media("text/plain")
    ) { _, _, _, _ throws(Refusal) in .live }

    static let ready: Route = .init(
        [.get, .head], "/health/ready", summary: "Check that the gateway can serve requests",
        permission: nil, access: .open,
        query: [.query("verbose", .text, "list the reasons, even if there are none")],
        options: [.unreadyLikeSuccess, .lenient], response: .media("text/plain"),
        extraStatuses: [503]
    ) { request, _, _, _ throws(Refusal) in .ready(verbose: request.head.query != nil) }

    static let member: Route = .init(
        [.get, .head], "/health/member",
        summary: "Check that the node of this `daybook serve` votes and has caught up",
        permission: nil, access: .open, options: [.unreadyLikeSuccess, .lenient],
        response: .media("text/plain"), extraStatuses: [503]
    ) { _, _, _, _ throws(Refusal) in .member }

    static let host: Route = .init(
        [.get], "/health/host", summary: "Read this host's encrypted report to the other hosts",
        permission: nil, access: .open, options: .lenient,
        response: .media("application/octet-stream")
    ) { _, _, state, _ throws(Refusal) in
        .respond(
            Response(status: 200, contentType: "application/octet-stream", body: state.hostReport))
    }

    static let metrics: Route = .init(
        [.get, .head], "/metrics", summary: "Read the metrics in the Prometheus text format",
        permission: nil, access: .open, options: [.lenient, .optionalToken],
        response: .media("text/plain")
    ) { request, _, state, _ throws(Refusal) in
        // Anybody who registers as a client has a session, so only tokens count.
        let showsNames = request.credential != .anonymous && request.credential.session == nil
        return .readLog(
            UnreadSearch(Array(state.directory?.subscriptions ?? [])) { unread, _ in
                .metrics(unread, showsNames: showsNames)
            })
    }

    /// The document is generated once for each loop, because anybody may ask for it.
    static let openAPI: Route = .init(
        [.get, .head], "/openapi.json", summary: "Read this document", permission: nil,
        access: .open, response: .json(.object([], isOpen: true))
    ) { _, _, state, features throws(Refusal) in
        let document: [UInt8] =
            features.openAPIDocument
            ?? OpenAPIDocument.json(version: state.settings.version, routes: state.router.routes)
        features.openAPIDocument = document
        return .respond(.json(document))
    }
}
