import Delivery
import Gateway
import HTTPWire
import Linux

/// A connection to a service outside the cluster. It waits, so it is used on a thread of its own.
struct OutgoingConnection: ~Copyable {
    struct Failure: Error {
        let reason: String

        init(_ reason: String) { self.reason = reason }

        /// What people are told of any error on the way.
        static func reason(_ error: any Error) -> String {
            (error as? Failure)?.reason ?? "\(error)"
        }
    }

    struct Response {
        let head: HTTPResponseHead
        let body: [UInt8]
    }

    private let socket: StreamSocket
    private let poller: Poller
    private var input: [UInt8] = []
    private var ready: [Readiness] = []
    private var reader = HTTPResponseReader()
    /// By the clock that only runs on: nothing waits longer.
    var deadline: UInt64

    /// Connects to the first address of the service that answers; each has an equal part of the time. `refusal`: why
    /// an address is not for this.
    static func open(
        _ address: ServiceAddress, by security: TLSContext?, _ names: AddressBook,
        until deadline: UInt64, refusal: (SocketAddress) -> String? = { _ in nil }
    ) throws -> OutgoingConnection {
        let left = { deadline - min(deadline, Clock.monotonicNanoseconds()) }
        let found = try names.waitForAddresses(of: address.authority, nanoseconds: left())
        let addresses = found.filter { refusal($0) == nil }
        guard let last = addresses.last else {
            throw Failure(found.first.flatMap(refusal) ?? "\(address.host) has no address")
        }
        for (place, next) in addresses.dropLast().enumerated() {
            let end = deadline - left() + left() / UInt64(addresses.count - place)
            do {
                return try open(next, of: address, security, until: end, then: deadline)
            } catch { continue }
        }
        return try open(last, of: address, security, until: deadline, then: deadline)
    }

    private static func open(
        _ address: SocketAddress, of service: ServiceAddress, _ security: TLSContext?,
        until end: UInt64, then deadline: UInt64
    ) throws -> OutgoingConnection {
        var connection = OutgoingConnection(
            try socket(to: address, of: service, security), try Poller(), deadline: deadline)
        try connection.poller.register(
            connection.socket.descriptor, token: 0, interest: .write)
        try connection.wait("connection", until: end)
        try connection.socket.connectResult()
        return connection
    }

    private static func socket(
        to address: SocketAddress, of service: ServiceAddress, _ security: TLSContext?
    ) throws -> StreamSocket {
        let socket = try StreamSocket.connect(to: address)
        guard let security else { return socket }
        return try socket.connecting(by: security, to: service.host)
    }

    private init(_ socket: consuming StreamSocket, _ poller: Poller, deadline: UInt64) {
        self.socket = socket
        self.poller = poller
        self.deadline = deadline
    }

    /// Whether another request can follow on it, as far as is known.
    var isReusable: Bool { reader.keepsAlive && reader.isIdle }

    /// Waits until the socket is ready, or the time is over.
    private mutating func wait(_ what: String, until end: UInt64? = nil) throws {
        let end = end ?? deadline
        while case let now = Clock.monotonicNanoseconds(), now < end {
            try poller.wait(timeoutNanoseconds: end - now, into: &ready)
            if !ready.isEmpty { return }
        }
        throw Failure("no \(what) in time")
    }

    /// A peer that sends without end never makes this side wait.
    private func checkDeadline() throws {
        guard Clock.monotonicNanoseconds() < deadline else { throw Failure("no answer in time") }
    }

    private func closed(_ when: String) -> Failure {
        if let reason = socket.tlsFailure { return Failure("TLS: \(reason)") }
        return Failure("the connection was closed \(when)")
    }

    /// Sends all of it.
    mutating func send(_ bytes: [UInt8]) throws {
        var offset = 0
        while offset < bytes.count {
            switch try socket.write(bytes, from: offset) {
            case .count(let count): offset += count
            case .wouldBlock:
                let interest: Interest = socket.writeAwaitsPeer ? .read : .write
                try poller.modify(socket.descriptor, token: 0, interest: interest)
                try wait("chance to send")
            case .closed: throw closed("before all was sent")
            }
        }
    }

    /// The answer to a request; one of more than `limit` bytes is a failure.
    mutating func response(limit: Int) throws -> Response {
        var head = HTTPResponseHead()
        var body: [UInt8] = []
        try poller.modify(socket.descriptor, token: 0, interest: .read)
        while true {
            switch try reader.next() {
            case .head(let found): head = found
            case .body(let range):
                body.append(contentsOf: reader.bytes[range])
                guard body.count <= limit else {
                    throw Failure("an answer of more than \(limit) bytes")
                }
            case .end: return Response(head: head, body: body)
            case .needsBytes:
                switch try socket.read(into: &reader.bytes, limit: 65_536) {
                case .count: try checkDeadline()
                case .wouldBlock: try wait("answer")
                case .closed:
                    guard socket.tlsFailure == nil, !reader.isIdle || head.status > 0,
                        try reader.endOfStream()
                    else { throw closed("before an answer came") }
                    return Response(head: head, body: body)
                }
            }
        }
    }

    /// The next line that was received, without its end; one of more than 4,096 bytes is a failure.
    mutating func line() throws -> [UInt8] {
        try poller.modify(socket.descriptor, token: 0, interest: .read)
        while true {
            if let end = input.firstIndex(of: 0x0A) {
                let line = Array(input[..<end])
                input.removeSubrange(...end)
                return line.last == 0x0D ? line.dropLast() : line
            }
            guard input.count <= 4_096 else { throw Failure("a line without an end") }
            switch try socket.read(into: &input, limit: 4_096) {
            case .count: try checkDeadline()
            case .wouldBlock: try wait("answer")
            case .closed: throw closed("before an answer came")
            }
        }
    }

    /// Goes on by TLS. What came before that in the clear counts no more.
    consuming func secured(
        by context: TLSContext, as name: String
    ) throws -> OutgoingConnection {
        let (poller, deadline) = (poller, deadline)
        return OutgoingConnection(
            try socket.connecting(by: context, to: name), poller, deadline: deadline)
    }

    /// Says that nothing more comes, and waits until the peer has read everything and closes, too.
    mutating func finish() throws {
        guard try socket.shutdownWrite() else { throw closed("before all was read") }
        try poller.modify(socket.descriptor, token: 0, interest: [])
        try wait("end of the connection")
        // The peer may have closed while bytes were on their way. No event tells of their acknowledgement.
        try poller.remove(socket.descriptor)
        while try !socket.hasEndedInOrder() {
            guard Clock.monotonicNanoseconds() < deadline else {
                throw closed("before all was read")
            }
            try poller.wait(timeoutNanoseconds: 2_000_000, into: &ready)
        }
        while case .count = try socket.read(into: &input, limit: 65_536) { input.removeAll() }
        if socket.tlsFailure != nil { throw closed("too early") }
    }

    func close() { _ = try? socket.shutdownWrite() }
}
