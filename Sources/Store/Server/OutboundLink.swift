import Ledger
import Linux
import PeerWire
import Records

/// A connection to a node that this process opens, and opens again when it is lost.
///
/// A node sends its own messages to a peer on it; what the peer sends comes on the connection that
/// the peer opens. A gateway sends requests on it and gets the answers back.
final class OutboundLink {
    enum State {
        case waiting(until: Instant)
        case connecting(FrameConnection)
        case greeting(FrameConnection)
        case open(FrameConnection)
    }

    /// Bytes that wait for one node. Beyond it frames are dropped, as a network may.
    static let queueBytes = 32 * 1_024 * 1_024
    static let firstBackoffNanoseconds: UInt64 = 20_000_000
    static let longestBackoffNanoseconds: UInt64 = 1_000_000_000

    let peer: NodeID
    /// Changes only for a link inside this process, which does not use it.
    var address: String
    let security: PeerSecurity
    var state: State
    private var backoffNanoseconds = OutboundLink.firstBackoffNanoseconds
    /// How long connecting may take; then it is tried anew.
    static let connectingNanoseconds: UInt64 = 2_000_000_000
    /// How long it may take together with TLS and the greeting: several round trips on a line whose
    /// queue may be full.
    static let openingNanoseconds: UInt64 = 6_000_000_000
    /// When the attempt to connect began.
    var attemptedAt = Instant.zero
    /// Set if the node is in this process.
    private let inProcessPort: InProcessPort?
    var isInProcess: Bool { inProcessPort != nil }
    /// The directory as the node told it last, until it is taken over.
    var directory: Directory?
    /// What has come of one that is longer than a frame.
    var directoryBytes: [UInt8] = []
    /// When the last frame came; for links whose other side is never silent for long.
    var heardAt = Instant.zero
    /// What the node said of itself.
    var welcome: Handshake?
    /// Which of the peer's addresses is tried next.
    private var turn = 0
    /// Why this attempt fails, where it is known.
    private var cause: String?
    private var absence = Absence()
    /// What the peer refused with, so that it is said once and not at every attempt.
    var lastRefusal: String?
    /// The end of the last attempt; nil while the link is open. `isRefusal`: a program answered,
    /// but TLS or the greeting failed.
    private(set) var failure: (reason: String, isRefusal: Bool)?

    init(peer: NodeID, address: String, security: PeerSecurity, inProcessPort: InProcessPort? = nil)
    {
        self.inProcessPort = inProcessPort?.node == peer ? inProcessPort : nil
        self.peer = peer
        self.address = address
        self.security = security
        state = .waiting(until: .zero)
    }

    /// The peer's protocol, if the last attempt failed because this release no longer speaks it.
    var retiredProtocol: UInt64? {
        failure.flatMap { HandshakeRefusal.retiredProtocol(in: $0.reason) }
    }

    /// When something is due that no readiness tells.
    var nextAttempt: Instant {
        if case .waiting(let until) = state { return until }
        return openingDeadline ?? .never
    }

    /// The connection of an attempt that is to be given up; nil when there is none.
    func overdueToken(now: Instant) -> UInt64? {
        guard let openingDeadline, openingDeadline <= now else { return nil }
        return anyConnection?.token
    }

    /// Whether it is time to connect.
    func isDue(now: Instant) -> Bool {
        if case .waiting(let until) = state { until <= now } else { false }
    }

    /// Ends the pause before the next attempt, because the peer is known to run.
    func hasten(now: Instant) {
        if case .waiting = state { state = .waiting(until: now) }
    }

    /// The open connection, if messages can be sent.
    var connection: FrameConnection? {
        if case .open(let connection) = state { connection } else { nil }
    }

    /// The connection in whatever state.
    var anyConnection: FrameConnection? {
        switch state {
        case .waiting: nil
        case .connecting(let connection), .greeting(let connection), .open(let connection):
            connection
        }
    }

    /// When an attempt that is neither open nor over is given up; nil when there is none.
    var openingDeadline: Instant? {
        switch state {
        case .waiting, .open: nil
        case .connecting:
            isInProcess ? nil : attemptedAt.advanced(byNanoseconds: Self.connectingNanoseconds)
        case .greeting:
            isInProcess ? nil : attemptedAt.advanced(byNanoseconds: Self.openingNanoseconds)
        }
    }

    /// Begins to connect to one of the peer's addresses; backs off when that fails at once, may not be
    /// tried, or its name is still looked up.
    func connect(
        by names: AddressBook, token: @autoclosure () -> UInt64, poller: Poller, now: Instant
    ) {
        attemptedAt = now
        cause = "its name is being looked up"
        do {
            if let inProcessPort {
                cause = nil
                state = .connecting(try inProcessPort.connect(token: token(), poller: poller))
                return
            }
            let addresses = try names.addresses(of: address)
            guard !addresses.isEmpty else { return backOff(now: now) }
            cause = nil
            let place = turn % addresses.count
            turn = place + 1
            // A member that was added later may be on another host.
            try security.check(addresses[place])
            let socket = try security.connecting(try StreamSocket.connect(to: addresses[place]))
            state = .connecting(
                try FrameConnection(
                    socket: socket, token: token(), isConnecting: true, poller: poller))
        } catch {
            cause = "\(error)"
            backOff(now: now)
        }
    }

    /// Says hello once the attempt to connect is decided. False when the connection is over.
    func greet(_ connection: FrameConnection, _ own: Handshake, _ poller: Poller) -> Bool {
        do { try connection.socket.connectResult() } catch {
            cause = error.text
            return false
        }
        state = .greeting(connection)
        connection.queue { output in
            Frame.append(.hello, to: &output) { own.append(to: &$0) }
        }
        return connection.flush(poller)
    }

    /// Why who answered on `connection` is not the peer; nil when it is.
    func objection(
        to welcome: Handshake, on connection: FrameConnection, _ own: Handshake
    ) -> String? {
        if let reason = own.objection(to: welcome) { return reason }
        guard welcome.node == peer else {
            return "\(welcome.node.map { "node \($0)" } ?? "no node") answers there"
        }
        return isInProcess ? nil : security.objection(connection.socket, to: welcome)
    }

    /// Remembers why the peer refuses. False when that is known already.
    func remember(refusal reason: String) -> Bool {
        cause = reason
        defer { lastRefusal = reason }
        return lastRefusal != reason
    }

    func opened(_ connection: FrameConnection) {
        state = .open(connection)
        // The address that answered is tried first again.
        turn = max(turn - 1, 0)
        directoryBytes = []
        backoffNanoseconds = Self.firstBackoffNanoseconds
        lastRefusal = nil
        cause = nil
        failure = nil
        absence.end()
    }

    /// Waits before the next attempt, twice as long each time up to a bound.
    func backOff(now: Instant) {
        let reason = cause ?? likelyCause
        absence.note(reason, now: now)
        failure = (reason, false)
        if case .greeting(let connection) = state {
            failure = (reason, cause != nil || connection.socket.tlsFailure != nil)
        }
        welcome = nil
        state = .waiting(until: now.advanced(byNanoseconds: backoffNanoseconds))
        backoffNanoseconds = min(backoffNanoseconds * 2, Self.longestBackoffNanoseconds)
    }

    /// What an attempt fails of about which nobody has said anything.
    private var likelyCause: String {
        switch state {
        case .waiting, .connecting: return "no answer"
        case .open: return "the connection was lost"
        case .greeting(let connection):
            if let failure = connection.socket.tlsFailure { return PeerSecurity.explained(failure) }
            let hint = if case .mutual = security { "" } else { " (it may require TLS)" }
            return "it does not answer the handshake\(hint)"
        }
    }

    /// Says in the log, once in a while, that the peer is not reached, where, since when and why.
    func reportAbsence(to log: ServerLog, now: Instant) {
        guard let (nanoseconds, reason) = absence.report(now: now) else { return }
        let since = Clock.wallMicroseconds() - Int64(nanoseconds / 1_000)
        log.write(
            .warning, "does not reach a node",
            [
                ("node", "\(peer)"), ("address", address),
                ("since", RFC3339.text(Timestamp(microseconds: since))), ("why", reason),
            ])
    }
}
