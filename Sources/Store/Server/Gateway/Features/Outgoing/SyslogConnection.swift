import Delivery
import HTTPWire
import Linux

/// Why a batch does not count as delivered. It never quotes the peer, which may be somebody else's.
struct SyslogError: Error, CustomStringConvertible {
    let description: String
}

/// One connection to a syslog server. It blocks, so it is used on the sink's thread.
///
/// Deadlines are in nanoseconds of the monotonic clock.
struct SyslogConnection: ~Copyable {
    private let socket: StreamSocket
    private let poller: Poller
    private let isSecure: Bool

    /// Connects to the first allowed address that responds. Each has an equal part of the time.
    static func open(
        _ service: ServiceAddress, _ delivery: SinkDelivery, until deadline: UInt64
    ) throws -> SyslogConnection {
        if let reason = OutboundSettings.ban.withLock({ $0 }) {
            throw SyslogError(description: reason)
        }
        let found: [SocketAddress] = try delivery.names.waitForAddresses(
            of: service.authority, nanoseconds: remaining(until: deadline))
        func refusal(_ address: SocketAddress) -> String? {
            let (high, low) = address.number
            return delivery.reach.refusal(
                of: ClientAddress(high: high, low: low), host: service.host,
                isSecure: service.isSecure)
        }
        let allowed: [SocketAddress] = found.filter { refusal($0) == nil }
        guard let last = allowed.last else {
            throw SyslogError(
                description: found.first.flatMap(refusal) ?? "\(service.host) has no address")
        }
        for (index, address) in allowed.dropLast().enumerated() {
            let share: UInt64 = remaining(until: deadline) / UInt64(allowed.count - index)
            do {
                return try open(
                    address, of: service, delivery, until: Clock.monotonicNanoseconds() + share)
            } catch { continue }
        }
        return try open(last, of: service, delivery, until: deadline)
    }

    private static func open(
        _ address: SocketAddress, of service: ServiceAddress, _ delivery: SinkDelivery,
        until deadline: UInt64
    ) throws -> SyslogConnection {
        let connection = SyslogConnection(
            socket: try socket(to: address, of: service, delivery), poller: try Poller(),
            isSecure: service.isSecure)
        try connection.poller.register(connection.socket.descriptor, token: 0, interest: .write)
        guard try connection.wait(for: .write, until: deadline) else {
            throw SyslogError(description: "no connection in time")
        }
        try connection.socket.connectResult()
        return connection
    }

    private static func socket(
        to address: SocketAddress, of service: ServiceAddress, _ delivery: SinkDelivery
    ) throws -> StreamSocket {
        let socket: StreamSocket = try StreamSocket.connect(to: address)
        guard service.isSecure else { return socket }
        return try socket.connecting(
            by: delivery.security
                ?? .client(authority: delivery.outbound.authorityFile, besideSystem: true),
            to: delivery.certificateName(of: service.host))
    }

    /// Hands all bytes to the kernel.
    func send(_ bytes: [UInt8], until deadline: UInt64) throws {
        var offset: Int = 0
        while offset < bytes.count {
            switch try socket.write(bytes, from: offset) {
            case .count(let count): offset += count
            case .wouldBlock:
                guard try wait(for: socket.writeAwaitsPeer ? .read : .write, until: deadline) else {
                    throw SyslogError(
                        description: socket.isReady
                            ? "the receiver did not read in time"
                            : "no TLS handshake in time: does this port use TLS?")
                }
            case .closed:
                // Anything that the peer sent before closing, such as a TLS alert, is the better
                // reason.
                if socket.tlsFailure == nil { _ = try hasClosed() }
                throw closedEarly
            }
        }
    }

    /// Keeps the connection open. Throws if the peer sends anything or closes it meanwhile.
    func expectSilence(until deadline: UInt64) throws {
        repeat {
            if try hasClosed() { throw closedEarly }
        } while try wait(for: .read, until: deadline)
    }

    /// Closes this side, and waits until the peer has acknowledged every byte and closed too.
    func finish(until deadline: UInt64) throws {
        guard try socket.shutdownWrite() else { throw closedEarly }
        let timeout = SyslogError(
            description: "the receiver did not close the connection in time")
        guard try wait(for: [], until: deadline) else {
            _ = try hasClosed()
            throw timeout
        }
        // The peer may have closed while bytes were on their way. No event tells of their
        // acknowledgement, so this polls.
        try poller.remove(socket.descriptor)
        var ready: [Readiness] = []
        while try !socket.hasEndedInOrder() {
            guard Clock.monotonicNanoseconds() < deadline else { throw timeout }
            try poller.wait(timeoutNanoseconds: 2_000_000, into: &ready)
        }
        _ = try hasClosed()
        if socket.tlsFailure != nil { throw closedEarly }
    }

    /// Whether the peer has closed its side. Throws if it has sent bytes.
    private func hasClosed() throws -> Bool {
        var bytes: [UInt8] = []
        switch try socket.read(into: &bytes, limit: 1) {
        case .wouldBlock: return false
        case .closed: return true
        case .count:
            throw SyslogError(
                description: "the receiver sent a response, which syslog servers never do: "
                    + "check the port" + (isSecure ? "" : ", and whether it needs tls://"))
        }
    }

    private var closedEarly: SyslogError {
        if let failure = socket.tlsFailure {
            let isTLS: Bool = socket.isReady || failure.kind.isAboutCertificate
            return SyslogError(
                description: "TLS: \(failure)" + (isTLS ? "" : ": does this port use TLS?"))
        }
        return SyslogError(
            description: "the receiver closed the connection first: check its framing, and "
                + (isSecure
                    ? "whether it uses TLS or needs a client certificate"
                    : "whether it needs tls://"))
    }

    /// False if the deadline came first.
    private func wait(for interest: Interest, until deadline: UInt64) throws -> Bool {
        try poller.modify(socket.descriptor, token: 0, interest: interest)
        var ready: [Readiness] = []
        while case let timeout = Self.remaining(until: deadline), timeout > 0 {
            try poller.wait(timeoutNanoseconds: timeout, into: &ready)
            if !ready.isEmpty { return true }
        }
        return false
    }

    private static func remaining(until deadline: UInt64) -> UInt64 {
        deadline - min(deadline, Clock.monotonicNanoseconds())
    }
}
