import Gateway
import HTTPWire
package import Linux
import PeerWire
import Records

/// A node's own `/health` and `/metrics`. They have a thread of their own, which answers also while the node
/// starts, repairs its files or hangs, and whose clients cannot hold up the log.
package final class NodeMonitor: Sendable {
    private let condition = Locked(NodeCondition())
    /// The TLS context for new connections; nil for plain HTTP.
    fileprivate let web: Locked<TLSContext?>
    fileprivate let socket: ListeningSocket
    private let security: PeerSecurity
    private let version: String

    /// Listens until the process ends.
    package init(
        listen address: String, web: TLSContext?, of node: NodeConfiguration, version: String
    ) throws {
        socket = try Listener.bind(address, by: node.names, hasTLS: web != nil)
        self.web = Locked(web)
        security = node.security
        self.version = version
        let thread = try Thread.start(name: "monitor") { [self] in
            do {
                var loop = try MonitorLoop(self)
                while true { try loop.turn() }
            } catch {
                ServerLog(source: "monitor").write(.error, "ends", [("why", "\(error)")])
            }
        }
        _ = consume thread
    }

    package func renew(_ context: TLSContext) { web.withLock { $0 = context } }

    func note(_ status: NodeStatus, now: Instant) {
        condition.withLock { $0.note(status, now: now) }
    }

    func note(absence: String) { condition.withLock { $0.absence = absence } }

    fileprivate func answer(_ method: HTTPMethod, _ path: String, now: Instant) -> Response {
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
            let certificates = (web.withLock { $0 }?.certificates ?? []) + security.certificates
            [CertificateRow](certificates).appendMetric(to: &body)
            return Response(metrics: body)
        default: return Response(404, "a node serves /health and /metrics; gateways serve the rest")
        }
    }
}

private struct MonitorLoop {
    /// Connections at once. One more closes the oldest.
    private static let connectionLimit = 64

    private let monitor: NodeMonitor
    private let poller: Poller
    private var connections: [ClientConnection] = []
    /// 0 is the listener's.
    private var lastToken: UInt64 = 0
    private var date = HTTPDate()

    init(_ monitor: NodeMonitor) throws {
        self.monitor = monitor
        poller = try Poller()
        try poller.register(monitor.socket.descriptor, token: 0, interest: .read)
    }

    mutating func turn() throws {
        var ready: [Readiness] = []
        try poller.wait(timeoutNanoseconds: 1_000_000_000, into: &ready)
        let now = NodeServer.now
        date.advance(to: NodeServer.wall)
        connections = connections.filter { connection in
            guard !connection.isOverdue(now: now) else { return false }
            guard let event = ready.first(where: { $0.token == connection.token }) else {
                return true
            }
            return (try? serve(connection, now: now)) == true && !event.isHangUp
        }
        guard ready.contains(where: { $0.token == 0 }) else { return }
        do { try accept(now: now) } catch {
            // Without descriptors the listener stays ready.
            try poller.modify(monitor.socket.descriptor, token: 0, interest: [])
            try poller.wait(timeoutNanoseconds: Listener.pauseNanoseconds, into: &ready)
            try poller.modify(monitor.socket.descriptor, token: 0, interest: .read)
        }
    }

    private mutating func accept(now: Instant) throws {
        guard var socket = try monitor.socket.accept() else { return }
        if let web = monitor.web.withLock({ $0 }) { socket = try socket.accepting(by: web) }
        if connections.count == Self.connectionLimit { connections.removeFirst() }
        lastToken += 1
        connections.append(
            try ClientConnection(
                socket: socket, slot: 0, token: lastToken, poller: poller, now: now))
    }

    /// False when the connection is over.
    private func serve(_ connection: ClientConnection, now: Instant) throws -> Bool {
        if connection.http.wantsBytes {
            // Room for a whole record of TLS: the poller would not tell of a rest.
            var input: [UInt8] = []
            input.reserveCapacity(16_384)
            switch try connection.socket.read(into: &input) {
            case .count: connection.http.receive(input.span, now: now.nanoseconds)
            case .wouldBlock: break
            case .closed: connection.http.receiveEnd()
            }
        }
        connection.http.date = date.text
        while try connection.flush(poller, now: now) {
            guard connection.http.advance(now: now.nanoseconds) == .head else {
                return try connection.flush(poller, now: now)
            }
            let head = connection.http.head
            let path = String(decoding: connection.http.bytes[head.path], as: UTF8.self)
            let answer = monitor.answer(head.method, path, now: now)
            connection.http.respond(
                status: answer.status, contentType: answer.contentType,
                extraHeaders: answer.headers, body: answer.body.span, now: now.nanoseconds)
        }
        return false
    }
}
