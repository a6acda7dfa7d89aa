import Gateway
import HTTPWire
package import Linux
import PeerWire
import Records

/// A node's own `/health` and `/metrics`. They have a thread of their own, which answers also while the node
/// starts, repairs its files or hangs, and whose clients cannot hold up the log.
package final class NodeMonitor: Sendable {
    private let condition = Locked(NodeCondition())
    private let server: SimpleServer
    private let security: PeerSecurity
    private let version: String

    /// Listens until the process ends.
    package init(
        listen address: String, web: TLSContext?, of node: NodeConfiguration, version: String
    ) throws {
        server = try SimpleServer(listen: address, names: node.names, web: web, bodyLimit: nil)
        security = node.security
        self.version = version
        try server.start(name: "monitor") { [self] in
            answer($0.method, $0.path, now: NodeServer.now)
        }
    }

    package func renew(_ context: TLSContext) { server.web.withLock { $0 = context } }

    func note(_ status: NodeStatus, now: Instant) {
        condition.withLock { $0.note(status, now: now) }
    }

    func note(absence: String) { condition.withLock { $0.absence = absence } }

    private func answer(_ method: HTTPMethod, _ path: String, now: Instant) -> Response {
        guard method == .get || method == .head else {
            return Response(405, "only GET and HEAD", headers: [("Allow", "GET, HEAD")])
        }
        let condition = condition.withLock { $0 }
        switch path {
        case "/health/live": return Response(200, "live")
        case "/health", "/health/ready":
            let troubles = condition.troubles(now: now)
            return troubles.isEmpty ? Response(200, "ready") : Response(503, "not ready", troubles)
        case "/metrics":
            var body = condition.metrics(
                version: version, residentBytes: Process.residentBytes,
                processorNanoseconds: Process.processorNanoseconds, now: now)
            let certificates =
                (server.web.withLock { $0 }?.certificates ?? []) + security.certificates
            [CertificateRow](certificates).appendMetric(to: &body)
            return Response(metrics: body)
        default: return Response(404, "a node serves /health and /metrics; gateways serve the rest")
        }
    }
}
