import Bytes
import Compression
package import HTTPWire
package import Linux

/// Why there is no whole response.
package enum HTTPFailure: Error, Equatable, CustomStringConvertible {
    /// The cause of a failed connection, for callers that give advice.
    package enum Cause: Equatable, Sendable {
        case tls(TLSSessionFailure.Kind)
        /// The peer closed or reset the connection.
        case closed
        /// The peer's bytes are not an HTTP response.
        case notHTTP
    }

    /// No connection came about: nothing was sent.
    case unreachable(String, causes: [Cause] = [])
    /// The connection ended, or nothing moved on it in time: the request may have been carried out.
    case lost(String, cause: Cause? = nil)
    case malformed(HTTPResponseDefect)
    /// A body of more bytes than the caller takes.
    case tooLong(Int)

    static let closedEarly: HTTPFailure = .lost(
        "the connection was closed before an answer came", cause: .closed)

    init(_ error: SystemError) {
        self = .lost("\(error)", cause: error.isReset ? .closed : nil)
    }

    /// The known causes: at most one for each attempt to connect.
    package var causes: [Cause] {
        switch self {
        case .unreachable(_, let causes): causes
        case .lost(_, let cause): cause.map { [$0] } ?? []
        case .malformed: [.notHTTP]
        case .tooLong: []
        }
    }

    package var description: String {
        switch self {
        case .unreachable(let reason, _), .lost(let reason, _): reason
        case .malformed(let defect):
            "the server sent no HTTP response that can be parsed (\(defect))"
        case .tooLong(let limit): "the response is larger than \(limit) bytes"
        }
    }

    package static let addressHint: String = ". --to sets its address"

    /// How a command ends that does not try again.
    package var failure: CommandFailure {
        guard case .unreachable(let reason, _) = self else {
            return CommandFailure(.notReady, description)
        }
        return CommandFailure(.notReady, "cannot reach Daybook (\(reason))" + Self.addressHint)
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
package final class HTTPClient {
    /// Time to connect to a gateway. The next one is then tried.
    static let connectNanoseconds: UInt64 = 5_000_000_000
    /// Silence of a gateway after which the next one is tried. Reports and streams allow more.
    package static let idleNanoseconds: UInt64 = 30_000_000_000
    static let readBytes = 256 * 1_024
    /// Statuses after which another gateway may do better.
    static let unavailableStatuses: ClosedRange<Int> = 502...504
    static let cancellationToken: UInt64 = 1

    private var gateways: GatewayChoice
    /// The log that requests are for; nil until a gateway has named one.
    package var log: LogName?
    /// The flags of the command line, by which refusals name parameters.
    package var givenFlags: Set<String> = []
    private let token: String?
    private let poller: Poller
    private var ready: [Readiness] = []
    /// Whether the present one said that it cannot serve: the next connection goes to another.
    private var turnsAway = false
    /// Whether the last exchange ended in a way that another gateway may not share.
    package private(set) var isWorthAnother = false
    private var connection: GatewayConnection?

    /// Addresses that it can turn to; at least one.
    var addressCount: Int { gateways.count }

    /// `endpoints`: at least one.
    package init(
        _ endpoints: [Endpoint], token: String?, security: TLSContext? = nil
    ) throws(SystemError) {
        precondition(!endpoints.isEmpty, "a client without a gateway")
        gateways = GatewayChoice(endpoints, security: security)
        self.token = token
        poller = try Poller()
    }

    /// The settings that another thread needs to make a client of the same gateway and log.
    package struct Template: Sendable {
        fileprivate let gateways: GatewayChoice
        fileprivate let log: LogName?
        fileprivate let token: String?
    }

    package var template: Template { Template(gateways: gateways, log: log, token: token) }

    /// All waits fail from the moment when `cancellation` is signalled.
    package init(_ template: Template, cancellation: borrowing Wakeup) throws(SystemError) {
        gateways = template.gateways
        log = template.log
        token = template.token
        poller = try Poller()
        try poller.register(cancellation.descriptor, token: Self.cancellationToken, interest: .read)
    }

    deinit { _ = try? connection?.socket.shutdownWrite() }

    // MARK: Exchanges

    /// Sends the request and returns the head of its answer; `readBody` gives the rest.
    package func send(
        _ request: HTTPRequest, idleNanoseconds: UInt64 = idleNanoseconds
    ) throws(HTTPFailure) -> HTTPResponseHead {
        if connection?.isInBody == true { drop() }
        isWorthAnother = false
        var request = request
        if let log { request.headers.append(("Daybook-Log", log.description)) }
        // A kept connection may have been closed meanwhile, which says nothing of the service.
        var isReused = connection != nil
        var attempts = 1
        while true {
            do throws(HTTPFailure) {
                let head = try sendOnce(request, idleNanoseconds)
                // A gateway without a cluster may still have the genesis from before a restore.
                if log == nil, (200..<300).contains(head.status) { log = LogName(head) }
                // Another gateway may reach the cluster that this one does not.
                turnsAway = Self.unavailableStatuses.contains(head.status)
                isWorthAnother = turnsAway
                return head
            } catch {
                // Without a connection all of them were tried.
                let isLost = if case .lost = error { connection != nil } else { false }
                let isOneOfMany = connection != nil && attempts < addressCount
                drop()
                if isReused, isLost {
                    isReused = false
                } else if isOneOfMany {
                    attempts += 1
                    gateways.passOver()
                } else {
                    throw error
                }
            }
        }
    }

    /// Appends the next bytes of the body, waiting for them; false at its end.
    package func readBody(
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
    package func collectBody(limit: Int) throws(HTTPFailure) -> [UInt8] {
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
    package func drop() {
        _ = try? connection?.socket.shutdownWrite()
        connection = nil
        if turnsAway { gateways.passOver() }
        turnsAway = false
    }

    /// Lets go of the connection; the next one goes to another gateway.
    package func turnToNext() {
        turnsAway = true
        drop()
    }

    /// Waits without doing anything; the connection is given up.
    package func pause(nanoseconds: UInt64) {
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

    private func sendOnce(
        _ request: HTTPRequest, _ idleNanoseconds: UInt64
    ) throws(HTTPFailure) -> HTTPResponseHead {
        let connection =
            if let kept = self.connection { kept } else { try gateways.connect(with: poller) }
        self.connection = connection
        var request = request
        // On one host, compression costs more time than it saves.
        if !connection.gateway.address.isLoopback {
            request.headers.append(("Accept-Encoding", "zstd"))
        }
        let bytes = request.encoded(for: connection.endpoint, token: token)
        var offset = 0
        while true {
            switch try connection.nextEvent() {
            case .head(let head):
                // An answer may come before the request is sent whole: a refusal.
                connection.isCutShort = offset < bytes.count
                connection.isInBody = true
                let isCompressed: Bool = head.value("content-encoding")?.lowercased() == "zstd"
                connection.decoder = isCompressed ? ZstandardDecoder() : nil
                return head
            case .needsBytes: break
            case .body, .end: preconditionFailure("a body without its head")
            }
            if offset < bytes.count {
                offset += try transmit(bytes, offset, connection, idleNanoseconds)
            } else if try !receive(connection, idleNanoseconds) {
                throw .closedEarly
            }
        }
    }

    private func readBody(
        of connection: GatewayConnection, into body: inout [UInt8], _ idleNanoseconds: UInt64
    ) throws(HTTPFailure) -> Bool {
        reading: while true {
            // A little at a time, so that the caller's limits apply before memory is taken.
            do throws(CompressionDefect) {
                if try connection.decoder?.read(limit: Self.readBytes, into: &body) == true {
                    return true
                }
            } catch { throw .lost("the compressed response is damaged") }
            switch try connection.nextEvent() {
            case .needsBytes:
                guard try receive(connection, idleNanoseconds) else { break reading }
            case .body(let range):
                guard let decoder = connection.decoder else {
                    body.append(contentsOf: connection.reader.bytes[range])
                    return true
                }
                decoder.append(connection.reader.bytes[range])
            case .end: break reading
            case .head: preconditionFailure("a head inside a body")
            }
        }
        // A proxy may end a broken response in order.
        guard connection.decoder.take()?.isAtEnd != false else {
            throw .lost("the compressed response was cut short", cause: .closed)
        }
        return false
    }

    /// Sends what the kernel takes, once it takes something; reads nothing. Returns the count, 0
    /// when an answer can be read first.
    private func transmit(
        _ bytes: [UInt8], _ offset: Int, _ connection: GatewayConnection, _ idleNanoseconds: UInt64
    ) throws(HTTPFailure) -> Int {
        do throws(SystemError) {
            switch try connection.socket.write(bytes, from: offset) {
            case .count(let count): return count
            case .closed, .wouldBlock: break
            }
        } catch {
            throw HTTPFailure(error)
        }
        // TLS says what it has to say first, and reads the answer to that by itself.
        if connection.socket.writeAwaitsPeer {
            _ = try wait(connection, .read, idleNanoseconds)
            return 0
        }
        let readiness = try wait(connection, [.read, .write], idleNanoseconds)
        if readiness.isReadable, try !receive(connection, idleNanoseconds) {
            throw .lost(
                "the connection was closed while the request was being sent", cause: .closed)
        }
        return 0
    }

    /// Reads what has come, once something has. False at a stream's end that ends a response.
    private func receive(
        _ connection: GatewayConnection, _ idleNanoseconds: UInt64
    ) throws(HTTPFailure) -> Bool {
        // A buffer that is emptied after each read would never grow.
        connection.reader.bytes.reserveCapacity(Self.readBytes)
        while true {
            var transfer = Transfer.wouldBlock
            do throws(SystemError) {
                transfer = try connection.socket.read(
                    into: &connection.reader.bytes, limit: Self.readBytes)
            } catch {
                throw HTTPFailure(error)
            }
            switch transfer {
            case .count: return true
            case .wouldBlock: _ = try wait(connection, .read, idleNanoseconds)
            case .closed:
                if let failure = connection.socket.tlsFailure {
                    throw .unreachable(
                        "\(connection.endpoint.authority): TLS: \(failure)",
                        causes: [.tls(failure.kind)])
                }
                // A response without chunks or length is whole only if its connection ends in order.
                let isBroken: Bool = connection.isInBody && connection.socket.wasReset
                guard !isBroken, (try? connection.reader.endOfStream()) != nil else {
                    throw .lost(
                        "the connection was closed in the middle of an answer", cause: .closed)
                }
                return false
            }
        }
    }

    private func wait(
        _ connection: GatewayConnection, _ interest: Interest, _ nanoseconds: UInt64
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
            throw HTTPFailure(error)
        }
        if isCancelled { throw .lost("cancelled") }
        let seconds: UInt64 = nanoseconds / 1_000_000_000
        throw isInHandshake
            ? .unreachable("\(connection.endpoint.authority): no answer in \(seconds) s")
            : .lost("timed out after \(seconds) s without data")
    }
}
