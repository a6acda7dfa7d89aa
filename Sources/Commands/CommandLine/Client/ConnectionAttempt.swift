import HTTPWire
import Linux

/// One address in a `ConnectionRace`.
///
/// The kernel accepts connections for a process that hangs, and a gateway may have no cluster behind it.
/// The probe, `GET /health/ready` without a token, shows both before a real request is sent.
final class ConnectionAttempt {
    enum State: Equatable {
        case connecting, probing
        case ready, unready
        case failed(HTTPFailure)
    }

    /// Bytes of the probe's response. A longer one fails the attempt.
    private static let responseLimit: Int = 256 * 1_024

    let gateway: GatewayAddress
    let deadline: UInt64
    private(set) var state: State = .connecting
    private(set) var connection: GatewayConnection?
    /// Whether anything listens at the address.
    private(set) var wasAccepted: Bool = false
    private let security: TLSContext?
    private let poller: Poller
    private let token: UInt64
    private let probe: [UInt8]
    private var sentBytes: Int = 0
    private var receivedBytes: Int = 0
    /// The state that it ends in; nil until the probe's status is known.
    private var verdict: State?

    /// `poller` reports it under `token` as long as it is pending.
    init(
        _ gateway: GatewayAddress, probes: Bool, security: TLSContext?, poller: Poller,
        token: UInt64, now: UInt64
    ) {
        self.gateway = gateway
        self.security = security
        self.poller = poller
        self.token = token
        deadline = now + HTTPClient.connectNanoseconds
        probe = HTTPRequest(target: "/health/ready").encoded(for: gateway.endpoint, token: nil)
        verdict = probes ? nil : .ready
        do { try connect() } catch { fail(error) }
    }

    var isPending: Bool { state == .connecting || state == .probing }

    /// Goes on after the poller has reported it.
    func advance() {
        guard isPending, let connection else { return }
        do {
            if state == .connecting {
                try connection.socket.connectResult()
                wasAccepted = true
                state = verdict ?? .probing
            }
            if state == .probing, try sendProbe(connection), try readResponse(connection) {
                guard connection.reader.keepsAlive else { return try connect() }
                state = verdict ?? .unready
            }
            if !isPending { try poller.remove(connection.socket.descriptor) }
        } catch {
            fail(error)
        }
    }

    func expire(now: UInt64) {
        guard isPending, now >= deadline else { return }
        fail(HTTPFailure.lost("no answer in \(HTTPClient.connectNanoseconds / 1_000_000_000) s"))
    }

    /// Gives the connection up.
    func close() {
        guard let connection else { return }
        try? poller.remove(connection.socket.descriptor)
        self.connection = nil
    }

    private func connect() throws {
        close()
        let opened = try GatewayConnection.open(to: gateway, security: security)
        try poller.register(opened.socket.descriptor, token: token, interest: .write)
        (connection, state) = (opened, .connecting)
    }

    /// True when there is nothing more to send.
    private func sendProbe(_ connection: GatewayConnection) throws -> Bool {
        while sentBytes < probe.count {
            switch try connection.socket.write(probe, from: sentBytes) {
            case .count(let count): sentBytes += count
            case .closed: throw HTTPFailure.closedEarly
            case .wouldBlock:
                let interest: Interest = connection.socket.writeAwaitsPeer ? .read : .write
                try poller.modify(connection.socket.descriptor, token: token, interest: interest)
                return false
            }
        }
        try poller.modify(connection.socket.descriptor, token: token, interest: .read)
        return true
    }

    /// True when no more of the response is needed.
    private func readResponse(_ connection: GatewayConnection) throws -> Bool {
        while receivedBytes <= Self.responseLimit {
            switch try connection.nextEvent() {
            case .head(let head):
                verdict = HTTPClient.unavailableStatuses.contains(head.status) ? .unready : .ready
                if !connection.reader.keepsAlive { return true }
            case .body: break
            case .end: return true
            case .needsBytes:
                switch try connection.socket.read(into: &connection.reader.bytes) {
                case .count(let count): receivedBytes += count
                case .wouldBlock: return false
                case .closed: throw HTTPFailure.closedEarly
                }
            }
        }
        throw HTTPFailure.tooLong(Self.responseLimit)
    }

    private func fail(_ error: any Error) {
        let reason: String
        let causes: [HTTPFailure.Cause]
        if let failure = connection?.socket.tlsFailure {
            (reason, causes) = ("TLS: \(failure)", [.tls(failure.kind)])
        } else if error is TLSFailure {
            (reason, causes) = ("TLS: \(error)", [.tls(.other)])
        } else {
            reason = (error as? SystemError)?.text ?? "\(error)"
            causes = (error as? HTTPFailure)?.causes ?? []
        }
        state = .failed(.unreachable("\(gateway.endpoint.authority): \(reason)", causes: causes))
        close()
    }
}
