import Gateway
import HTTPWire
import Linux

/// Connects to a host's ports, and blocks. Its requests have no readable secret, so any
/// certificate will do for them.
struct PortProbe: Sendable {
    struct Reply: Sendable {
        var head: HTTPResponseHead = .init()
        var body: [UInt8] = []
        var chain: PresentedChain?
    }

    static let path: String = "/health/host"
    static let timeoutNanoseconds: UInt64 = 3_000_000_000
    /// A longer response fails the probe.
    private static let responseBytes: Int = 1_024 * 1_024

    /// The name that a client would ask for.
    let name: String
    let trusts: [TLSContext]

    /// Gets the host's report, or posts `enrolling` to the `EnrolmentRoute`.
    func ask(_ address: SocketAddress, enrolling body: [UInt8]? = nil) -> Result<Reply, NodeFailure>
    {
        let target = body == nil ? "GET \(Self.path)" : "POST \(EnrolmentRoute.path)"
        let head =
            "\(target) HTTP/1.1\r\nHost: \(name)\r\nConnection: close\r\n"
            + (body.map { "Content-Length: \($0.count)\r\n" } ?? "") + "\r\n"
        return Result { try exchange(Array(head.utf8) + (body ?? []), with: address) }.mapError {
            NodeFailure(($0 as? SystemError)?.text ?? "\($0)")
        }
    }

    /// Whether a node takes a new connection. Open links outlast a new firewall rule or authority.
    func isAccepted(byNodeAt address: SocketAddress, _ security: PeerSecurity) -> Bool {
        let deadline = Clock.monotonicNanoseconds() + Self.timeoutNanoseconds
        do {
            let socket = try security.connecting(StreamSocket.connect(to: address))
            let poller = try awaitConnection(socket, until: deadline)
            // One byte drives the handshake and is no frame, so the node logs nothing.
            while try socket.write([0]) == .wouldBlock { try wait(poller, until: deadline) }
            defer { _ = try? socket.shutdownWrite() }
            return socket.isReady
        } catch { return false }
    }

    private func awaitConnection(_ socket: borrowing StreamSocket, until deadline: UInt64) throws
        -> Poller
    {
        let poller = try Poller()
        try poller.register(socket.descriptor, token: 0, interest: .write)
        try wait(poller, until: deadline)
        try socket.connectResult()
        // The request fits into the socket's buffer, so a write only waits for the handshake.
        try poller.modify(socket.descriptor, token: 0, interest: .read)
        return poller
    }

    private func exchange(_ request: [UInt8], with address: SocketAddress) throws -> Reply {
        let deadline = Clock.monotonicNanoseconds() + Self.timeoutNanoseconds
        let socket = try StreamSocket.connect(to: address).connecting(by: .inspecting(), to: name)
        let poller = try awaitConnection(socket, until: deadline)
        var (reader, reply, moved) = (HTTPResponseReader(), Reply(), 0)
        while moved < Self.responseBytes {
            switch try reader.next() {
            case .head(let head): reply.head = head
            case .body(let range): reply.body += reader.bytes[range]
            case .end:
                reply.chain = socket.presentedChain(for: name, trusts: trusts)
                return reply
            case .needsBytes:
                switch try moved < request.count
                    ? socket.write(request, from: moved) : socket.read(into: &reader.bytes)
                {
                case .count(let count): moved += count
                case .wouldBlock: try wait(poller, until: deadline)
                case .closed:
                    throw NodeFailure(
                        socket.tlsFailure.map { "TLS: \($0)" } ?? "the connection was closed")
                }
            }
        }
        throw NodeFailure("the response is too long")
    }

    private func wait(_ poller: Poller, until deadline: UInt64) throws {
        var ready: [Readiness] = []
        while ready.isEmpty {
            let now = Clock.monotonicNanoseconds()
            guard now < deadline else {
                throw NodeFailure("timed out after \(Self.timeoutNanoseconds / 1_000_000_000) s")
            }
            try poller.wait(timeoutNanoseconds: deadline - now, into: &ready)
        }
    }
}
