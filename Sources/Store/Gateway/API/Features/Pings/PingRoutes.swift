import Bytes
import HTTPWire
import Records

/// Reports of runs in the slug form of Healthchecks' pinging API.
enum PingRoutes {
    static let all: [Route] = [ping]

    static let ping: Route = .init(
        [.get, .head, .post], "/ping/{ping}", summary: "Report a run with a ping key",
        permission: nil, access: .pingKey,
        query: [
            .path(
                "ping", of: .unowned,
                "KEY/SLUG, and then nothing, /start, /fail, /log or an exit code"),
            .query("host", .text, "where the job runs; by default the key's name"),
            .query("rid", .text, "joins the pings of one run, and must be new for each run"),
            .query("create", .text, "has no effect: every slug is accepted"),
        ], body: .output, options: [.restOfPath, .recordsEvents, .lenient],
        response: .media("text/plain"),
        extraStatuses: [403, 404]
    ) { request, bytes, state, _ throws(Refusal) in
        try Authorization.requireDeployed(EventRoutes.create.permission, state)
        let ping = try Ping(&request, bytes, state)
        return .readLog(PingExchange(ping, by: request.credential, state))
    }

    /// The key in a path that matches the route.
    static func key(in head: HTTPHead, _ bytes: Span<UInt8>) -> [UInt8] {
        Array(bytes.copy(ping.path.parameter(in: head.path)).prefix { $0 != UInt8(ascii: "/") })
    }

    /// Clients such as runitor read the header to decide how much output they send.
    static let accepted: Response = .init(
        status: 200, contentType: "text/plain; charset=utf-8", body: Array("OK".utf8),
        headers: [("Ping-Body-Limit", "\(GatewayLimits.pingOutputBytes)")])

    /// Healthchecks has 404 for this, and a 401 would ask for a header that no ping has.
    static func unknownKey(_ requestID: String) -> Response {
        .problem(
            404, "not-found",
            "The ping key is unknown, revoked or expired. The URL is /ping/KEY/SLUG, with a KEY "
                + "from `daybook token create --ping`; other tokens do not work here.", requestID)
    }
}
