import HTTPWire
import Linux

/// One request for a host's report. It has no secret, so it accepts any certificate. It blocks.
struct WebProbe: Sendable {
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

    func ask(_ address: SocketAddress) -> Result<Reply, NodeFailure> {
        Result { try exchange(with: address) }.mapError {
            NodeFailure(($0 as? SystemError)?.text ?? "\($0)")
        }
    }

    private func exchange(with address: SocketAddress) throws -> Reply {
        let deadline = Clock.monotonicNanoseconds() + Self.timeoutNanoseconds
        let socket = try StreamSocket.connect(to: address).connecting(by: .inspecting(), to: name)
        let poller = try Poller()
        try poller.register(socket.descriptor, token: 0, interest: .write)
        try wait(poller, until: deadline)
        try socket.connectResult()
        // The request fits into the socket's buffer, so a write only waits for the handshake.
        try poller.modify(socket.descriptor, token: 0, interest: .read)
        let request = Array(
            "GET \(Self.path) HTTP/1.1\r\nHost: \(address)\r\nConnection: close\r\n\r\n".utf8)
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
