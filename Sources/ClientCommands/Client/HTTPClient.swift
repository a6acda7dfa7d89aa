import Bytes
import HTTPWire
import Linux
import Synchronization

/// Why there is no whole response.
enum HTTPFailure: Error, Equatable, CustomStringConvertible {
    /// No connection came about: nothing was sent.
    case unreachable(String)
    /// The connection ended, or nothing moved on it in time: the request may have been carried out.
    case lost(String)
    case malformed(HTTPResponseDefect)
    /// A body of more bytes than the caller takes.
    case tooLong(Int)

    var description: String {
        switch self {
        case .unreachable(let reason), .lost(let reason): reason
        case .malformed(let defect):
            "the server sent no HTTP response that can be parsed (\(defect))"
        case .tooLong(let limit): "the response is larger than \(limit) bytes"
        }
    }

    /// How a command ends that does not try again.
    var failure: CommandFailure {
        guard case .unreachable(let reason) = self else {
            return CommandFailure(.notReady, description)
        }
        return CommandFailure(.notReady, "cannot reach Daybook (\(reason)). --to sets its address")
    }
}

/// A client that waits for its answers: one connection, kept for the next request where it may be.
///
/// It may know several gateways of one cluster. The one that answered last is asked first; when it is gone
/// or has no cluster behind it, the next one is.
///
/// It stays with one log. Requests carry the `Daybook-Log` of the first successful response, so a
/// cluster that is restored in between refuses them.
///
/// Each wait has an end: `connectNanoseconds` for a connection and for the gateway's first sign of
/// life on it, `idleNanoseconds` for the next byte in either direction.
final class HTTPClient {
    static let connectNanoseconds: UInt64 = 5_000_000_000
    static let idleNanoseconds: UInt64 = 30_000_000_000
    static let readBytes = 256 * 1_024

    /// Gateways that let a request of this process time out. Its later clients try them last.
    private static let hung: Mutex<[Endpoint]> = Mutex([])
    private static let cancellationToken: UInt64 = 1

    let endpoints: [Endpoint]
    /// The same, in the order in which they are tried.
    private let order: [Endpoint]
    /// The log that requests are for; nil until a gateway has named one.
    var log: LogName?
    /// The flags of the command line, by which refusals name parameters.
    var givenFlags: Set<String> = []
    private let token: String?
    /// Of HTTPS; nil where all of them speak plain HTTP.
    private let security: TLSContext?
    private let poller: Poller
    private var ready: [Readiness] = []
    private let names: AddressBook
    /// Which of the endpoints' addresses is tried first: the one that answered last.
    private var turn = 0
    /// Whether the present one said that it cannot serve: the next connection goes to another.
    private var turnsAway = false
    /// Whether the last exchange ended in a way that another gateway may not share.
    private(set) var isWorthAnother = false
    private var connection: Connection?

    /// A connection and what was read of it.
    private final class Connection {
        let socket: StreamSocket
        let endpoint: Endpoint
        var reader = HTTPResponseReader()
        /// Whether a response has begun and is not over.
        var isInBody = false
        /// Whether the request was answered before it was sent whole.
        var isCutShort = false

        init(_ socket: consuming StreamSocket, to endpoint: Endpoint) {
            self.socket = socket
            self.endpoint = endpoint
        }
    }

    /// `endpoints`: at least one.
    init(
        _ endpoints: [Endpoint], token: String?, security: TLSContext? = nil
    ) throws(SystemError) {
        precondition(!endpoints.isEmpty, "a client without a gateway")
        self.endpoints = endpoints
        self.token = token
        self.security = security
        let hung: [Endpoint] = Self.hung.withLock { $0 }
        order = endpoints.filter { !hung.contains($0) } + endpoints.filter(hung.contains)
        names = AddressBook()
        poller = try Poller()
    }

    /// What another thread needs to make a client of the same gateway and log.
    struct Template: Sendable {
        fileprivate let order: [Endpoint]
        fileprivate let turn: Int
        fileprivate let log: LogName?
        fileprivate let token: String?
        fileprivate let security: TLSContext?
        fileprivate let names: AddressBook
    }

    var template: Template {
        Template(order: order, turn: turn, log: log, token: token, security: security, names: names)
    }

    /// All waits fail from the moment when `cancellation` is signalled.
    init(_ template: Template, cancellation: borrowing Wakeup) throws(SystemError) {
        endpoints = template.order
        order = template.order
        turn = template.turn
        log = template.log
        token = template.token
        security = template.security
        names = template.names
        poller = try Poller()
        try poller.register(cancellation.descriptor, token: Self.cancellationToken, interest: .read)
    }

    deinit { _ = try? connection?.socket.shutdownWrite() }

    // MARK: Exchanges

    /// Sends the request and returns the head of its answer; `readBody` gives the rest.
    func send(
        _ request: HTTPRequest, idleNanoseconds: UInt64 = idleNanoseconds
    ) throws(HTTPFailure) -> HTTPResponseHead {
        if connection?.isInBody == true { drop() }
        isWorthAnother = false
        var request = request
        if let log { request.headers.append(("Daybook-Log", log.description)) }
        // A kept connection may have been closed meanwhile, which says nothing of the service.
        var isReused = connection != nil
        var others = endpoints.count - 1
        while true {
            do throws(HTTPFailure) {
                if connection == nil, others > 0 { try awaitSignOfLife() }
                let head = try sendOnce(request, token: token, idleNanoseconds)
                // A gateway without a cluster may still have the genesis from before a restore.
                if log == nil, (200..<300).contains(head.status) { log = LogName(head) }
                // Another gateway may reach the cluster that this one does not.
                turnsAway = (502...504).contains(head.status)
                isWorthAnother = turnsAway
                return head
            } catch {
                // Without a connection all of them were tried.
                let isLost = if case .lost = error { connection != nil } else { false }
                let isOneOfMany = connection != nil && others > 0
                drop()
                if isReused, isLost {
                    isReused = false
                } else if isOneOfMany {
                    others -= 1
                    turn += 1
                } else {
                    throw error
                }
            }
        }
    }

    /// Appends the next bytes of the body, waiting for them; false at its end.
    func readBody(
        into body: inout [UInt8], idleNanoseconds: UInt64 = idleNanoseconds
    ) throws(HTTPFailure) -> Bool {
        guard let connection, connection.isInBody else { return false }
        do throws(HTTPFailure) {
            let isMore = try readBody(of: connection, into: &body, idleNanoseconds)
            if !isMore {
                connection.isInBody = false
                if !connection.reader.keepsAlive || connection.isCutShort { drop() }
            }
            return isMore
        } catch {
            // A gateway breaks a stream off when it has lost the leader.
            turnToNext()
            isWorthAnother = true
            throw error
        }
    }

    /// The whole body. A longer one than `limit` is a failure.
    func collectBody(limit: Int) throws(HTTPFailure) -> [UInt8] {
        var body: [UInt8] = []
        while try readBody(into: &body) {
            guard body.count <= limit else {
                drop()
                throw .tooLong(limit)
            }
        }
        return body
    }

    /// Lets go of the connection, with whatever is still to come on it.
    func drop() {
        _ = try? connection?.socket.shutdownWrite()
        connection = nil
        if turnsAway { turn += 1 }
        turnsAway = false
    }

    /// Lets go of the connection; the next one goes to another gateway.
    func turnToNext() {
        turnsAway = true
        drop()
    }

    /// Waits without doing anything; the connection is given up.
    func pause(nanoseconds: UInt64) {
        drop()
        let end = Clock.monotonicNanoseconds() + nanoseconds
        while case let now = Clock.monotonicNanoseconds(), now < end, !isCancelled {
            do throws(SystemError) {
                try poller.wait(timeoutNanoseconds: end - now, into: &ready)
            } catch {
                preconditionFailure("\(error)")
            }
        }
    }

    // MARK: Bytes

    private var isCancelled: Bool { ready.contains { $0.token == Self.cancellationToken } }

    /// The kernel accepts connections for a process that hangs. With TLS the handshake shows that;
    /// in plain HTTP any response to this request does, before one is sent that changes something.
    private func awaitSignOfLife() throws(HTTPFailure) {
        let connection: Connection = try connected()
        guard !connection.endpoint.isSecure else { return }
        _ = try sendOnce(HTTPRequest(target: "/health/live"), token: nil, Self.connectNanoseconds)
        var body: [UInt8] = []
        while try readBody(of: connection, into: &body, Self.connectNanoseconds) {
            guard body.count <= Self.readBytes else { throw .tooLong(Self.readBytes) }
        }
        connection.isInBody = false
        if !connection.reader.keepsAlive { drop() }
    }

    private func sendOnce(
        _ request: HTTPRequest, token: String?, _ idleNanoseconds: UInt64
    ) throws(HTTPFailure) -> HTTPResponseHead {
        let connection = try connected()
        let bytes = request.encoded(for: connection.endpoint, token: token)
        var offset = 0
        while true {
            switch try next(connection) {
            case .head(let head):
                // An answer may come before the request is sent whole: a refusal.
                connection.isCutShort = offset < bytes.count
                connection.isInBody = true
                return head
            case .needsBytes: break
            case .body, .end: preconditionFailure("a body without its head")
            }
            if offset < bytes.count {
                offset += try transmit(bytes, offset, connection, idleNanoseconds)
            } else if try !receive(connection, idleNanoseconds) {
                throw .lost("the connection was closed before an answer came")
            }
        }
    }

    private func readBody(
        of connection: Connection, into body: inout [UInt8], _ idleNanoseconds: UInt64
    ) throws(HTTPFailure) -> Bool {
        while true {
            switch try next(connection) {
            case .needsBytes:
                guard try receive(connection, idleNanoseconds) else { return false }
            case .body(let range):
                body.append(contentsOf: connection.reader.bytes[range])
                return true
            case .end: return false
            case .head: preconditionFailure("a head inside a body")
            }
        }
    }

    private func next(_ connection: Connection) throws(HTTPFailure) -> HTTPResponseReader.Event {
        do throws(HTTPResponseDefect) {
            return try connection.reader.next()
        } catch {
            throw .malformed(error)
        }
    }

    /// Sends what the kernel takes, once it takes something; reads nothing. Returns the count, 0
    /// when an answer can be read first.
    private func transmit(
        _ bytes: [UInt8], _ offset: Int, _ connection: Connection, _ idleNanoseconds: UInt64
    ) throws(HTTPFailure) -> Int {
        do throws(SystemError) {
            switch try connection.socket.write(bytes, from: offset) {
            case .count(let count): return count
            case .closed, .wouldBlock: break
            }
        } catch {
            throw .lost("\(error)")
        }
        // TLS says what it has to say first, and reads the answer to that by itself.
        if connection.socket.writeAwaitsPeer {
            _ = try wait(connection, .read, idleNanoseconds)
            return 0
        }
        let readiness = try wait(connection, [.read, .write], idleNanoseconds)
        if readiness.isReadable, try !receive(connection, idleNanoseconds) {
            throw .lost("the connection was closed while the request was being sent")
        }
        return 0
    }

    /// Reads what has come, once something has. False at a stream's end that ends a response.
    private func receive(
        _ connection: Connection, _ idleNanoseconds: UInt64
    ) throws(HTTPFailure) -> Bool {
        while true {
            var transfer = Transfer.wouldBlock
            do throws(SystemError) {
                transfer = try connection.socket.read(
                    into: &connection.reader.bytes, limit: Self.readBytes)
            } catch {
                throw .lost("\(error)")
            }
            switch transfer {
            case .count: return true
            case .wouldBlock: _ = try wait(connection, .read, idleNanoseconds)
            case .closed:
                if let failure = connection.socket.tlsFailure {
                    throw .unreachable("\(connection.endpoint.authority): TLS: \(failure)")
                }
                do throws(HTTPResponseDefect) {
                    _ = try connection.reader.endOfStream()
                    return false
                } catch {
                    throw .lost("the connection was closed in the middle of an answer")
                }
            }
        }
    }

    private func wait(
        _ connection: Connection, _ interest: Interest, _ nanoseconds: UInt64
    ) throws(HTTPFailure) -> Readiness {
        let isInHandshake: Bool = !connection.socket.isReady
        let nanoseconds: UInt64 =
            isInHandshake ? min(nanoseconds, Self.connectNanoseconds) : nanoseconds
        do throws(SystemError) {
            try poller.modify(connection.socket.descriptor, token: 0, interest: interest)
            var timeout = IdleTimeout(nanoseconds: nanoseconds)
            while let next = timeout.nextWait(
                unacknowledgedBytes: connection.socket.unacknowledgedBytes,
                now: Clock.monotonicNanoseconds())
            {
                try poller.wait(timeoutNanoseconds: next, into: &ready)
                if isCancelled { break }
                if let first = ready.first { return first }
            }
        } catch {
            throw .lost("\(error)")
        }
        if isCancelled { throw .lost("cancelled") }
        noteHung(connection.endpoint)
        let seconds: UInt64 = nanoseconds / 1_000_000_000
        throw isInHandshake
            ? .unreachable("\(connection.endpoint.authority): no answer in \(seconds) s")
            : .lost("timed out after \(seconds) s without data")
    }

    private func noteHung(_ endpoint: Endpoint) {
        Self.hung.withLock { if !$0.contains(endpoint) { $0.append(endpoint) } }
    }

    // MARK: Connecting

    /// One address of one endpoint.
    private typealias Place = (endpoint: Endpoint, address: SocketAddress)

    /// The connection that is there, or one to the first place in turn that takes it.
    private func connected() throws(HTTPFailure) -> Connection {
        if let connection { return connection }
        let places = try resolved()
        var reasons: [String] = []
        for _ in places {
            do throws(HTTPFailure) {
                return try connected(to: places[turn % places.count])
            } catch {
                if !reasons.contains(error.description) { reasons.append(error.description) }
                turn += 1
            }
        }
        throw .unreachable(reasons.joined(separator: "; "))
    }

    private func connected(to place: Place) throws(HTTPFailure) -> Connection {
        let made = try opened(place)
        do throws(SystemError) {
            try poller.register(made.socket.descriptor, token: 0, interest: .write)
            if try becomesWritable() {
                try made.socket.connectResult()
                connection = made
                return made
            }
        } catch {
            throw .unreachable("\(place.endpoint.authority): \(error.text)")
        }
        noteHung(place.endpoint)
        throw .unreachable(
            "\(place.endpoint.authority): no answer in "
                + "\(Self.connectNanoseconds / 1_000_000_000) s")
    }

    private func opened(_ place: Place) throws(HTTPFailure) -> Connection {
        let socket: StreamSocket
        do throws(SystemError) {
            socket = try StreamSocket.connect(to: place.address)
        } catch {
            throw .unreachable("\(place.endpoint.authority): \(error.text)")
        }
        do throws(TLSFailure) {
            let pinned = try place.endpoint.fingerprint.map(TLSContext.client(pinning:))
            guard place.endpoint.isSecure, let security = pinned ?? security else {
                return Connection(socket, to: place.endpoint)
            }
            return Connection(
                try socket.connecting(by: security, to: place.endpoint.host), to: place.endpoint)
        } catch {
            throw .unreachable("\(place.endpoint.authority): TLS: \(error)")
        }
    }

    private func becomesWritable() throws(SystemError) -> Bool {
        let end = Clock.monotonicNanoseconds() + Self.connectNanoseconds
        while case let now = Clock.monotonicNanoseconds(), now < end {
            try poller.wait(timeoutNanoseconds: end - now, into: &ready)
            if !ready.isEmpty { return true }
        }
        return false
    }

    /// All places in order; those whose name nobody knows are left out, unless there are no others.
    private func resolved() throws(HTTPFailure) -> [Place] {
        var places: [Place] = []
        var failure: AddressError?
        for known in order {
            guard let endpoint = known.current else {
                throw .unreachable("the server on this host has stopped; --to names another")
            }
            do throws(AddressError) {
                places += try names.waitForAddresses(
                    of: endpoint.authority, nanoseconds: Self.connectNanoseconds
                ).map { (endpoint, $0) }
            } catch {
                failure = error
            }
        }
        if places.isEmpty, let failure { throw .unreachable("\(failure)") }
        return places
    }
}
