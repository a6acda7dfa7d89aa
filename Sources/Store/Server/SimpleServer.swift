package import Gateway
package import HTTPWire
package import Linux
import Records

/// An HTTP server on a thread of its own, for responses that are ready at once.
package final class SimpleServer: Sendable {
    package struct Request: Sendable {
        package let method: HTTPMethod
        package let path: String
        /// nil if it is too long, or the server reads no bodies.
        package let body: [UInt8]?
        package let peer: ClientAddress
    }

    fileprivate final class Port: Sendable {
        let socket: ListeningSocket

        init(_ socket: consuming ListeningSocket) { self.socket = socket }
    }

    /// The TLS context for new connections; nil for plain HTTP.
    let web: Locked<TLSContext?>
    fileprivate let bodyLimit: Int?
    fileprivate let stopRequest: Wakeup
    /// The thread takes it, so the port is free when that ends.
    private let port: Locked<Port?>
    private let task: Locked<BackgroundTask<Void>?> = .init(nil)

    package init(listen address: String, names: AddressBook, web: TLSContext?, bodyLimit: Int?)
        throws
    {
        port = Locked(Port(try Listener.bind(address, by: names, hasTLS: web != nil)))
        (self.web, self.bodyLimit) = (Locked(web), bodyLimit)
        stopRequest = try Wakeup()
    }

    package func start(name: String, _ handler: @escaping @Sendable (Request) -> Response) throws {
        let started = try BackgroundTask(name: name) { [self] in
            guard let port = port.withLock({ $0.take() }) else { return }
            do {
                var loop = try SimpleLoop(self, port, handler)
                while try loop.turn() {}
            } catch {
                ServerLog(source: name).write(.error, "ends", [("why", "\(error)")])
            }
        }
        task.withLock { $0 = started }
    }

    /// The port is free on return.
    package func stop() {
        stopRequest.signal()
        task.withLock { $0 }?.result()
    }
}

private struct SimpleLoop {
    /// Connections at once. One more closes the oldest.
    private static let connectionLimit: Int = 64
    private static let stopToken: UInt64 = .max

    private let server: SimpleServer
    private let port: SimpleServer.Port
    private let handler: (SimpleServer.Request) -> Response
    private let poller: Poller
    private var connections: [ClientConnection] = []
    /// 0 is the listener's.
    private var lastToken: UInt64 = 0
    private var date: HTTPDate = .init()

    init(
        _ server: SimpleServer, _ port: SimpleServer.Port,
        _ handler: @escaping (SimpleServer.Request) -> Response
    ) throws {
        (self.server, self.port, self.handler) = (server, port, handler)
        poller = try Poller()
        try poller.register(port.socket.descriptor, token: 0, interest: .read)
        try poller.register(server.stopRequest.descriptor, token: Self.stopToken, interest: .read)
    }

    /// False once the server is told to stop.
    mutating func turn() throws -> Bool {
        var ready: [Readiness] = []
        try poller.wait(timeoutNanoseconds: 1_000_000_000, into: &ready)
        guard !ready.contains(where: { $0.token == Self.stopToken }) else { return false }
        let now = NodeServer.now
        date.advance(to: NodeServer.wall)
        connections = connections.filter { connection in
            guard !connection.isOverdue(now: now) else { return false }
            guard let event = ready.first(where: { $0.token == connection.token }) else {
                return true
            }
            return (try? serve(connection, now: now)) == true && !event.isHangUp
        }
        guard ready.contains(where: { $0.token == 0 }) else { return true }
        do { try accept(now: now) } catch {
            // Without descriptors the listener stays ready.
            try poller.modify(port.socket.descriptor, token: 0, interest: [])
            try poller.wait(timeoutNanoseconds: Listener.pauseNanoseconds, into: &ready)
            try poller.modify(port.socket.descriptor, token: 0, interest: .read)
        }
        return true
    }

    private mutating func accept(now: Instant) throws {
        guard var socket = try port.socket.accept() else { return }
        if let web = server.web.withLock({ $0 }) { socket = try socket.accepting(by: web) }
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
            switch (connection.http.advance(now: now.nanoseconds), server.bodyLimit) {
            case (.head, let limit?): connection.http.admitBody(limit: limit, now: now.nanoseconds)
            case (.head, nil), (.bodyTooLarge, _): respond(on: connection, body: nil, now: now)
            case (.request, _):
                respond(
                    on: connection, body: Array(connection.http.bytes[connection.http.body]),
                    now: now)
            default: return try connection.flush(poller, now: now)
            }
        }
        return false
    }

    private func respond(on connection: ClientConnection, body: [UInt8]?, now: Instant) {
        let head = connection.http.head
        let path = String(decoding: connection.http.bytes[head.path], as: UTF8.self)
        let response = handler(
            SimpleServer.Request(method: head.method, path: path, body: body, peer: connection.peer)
        )
        connection.http.respond(
            status: response.status, contentType: response.contentType,
            extraHeaders: response.headers, body: response.body.span, now: now.nanoseconds)
    }
}
