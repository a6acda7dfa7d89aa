import Delivery
package import Gateway
import HTTPWire
package import Linux
import Records

/// How a gateway reaches the receivers of sinks.
package struct SinkDelivery: Sendable {
    /// Where their secrets are: a file with the name of each sink that this gateway may deliver to.
    package let secrets: String
    package let reach: SinkReach
    let security: TLSContext
    let names = AddressBook()

    package init(secrets: String, reach: SinkReach, security: TLSContext) {
        self.secrets = secrets
        self.reach = reach
        self.security = security
    }
}

/// Hands the events of one sink over, one attempt after the other. It waits, so it has a thread of its own.
struct SinkClient: ~Copyable {
    /// Bytes of an answer that are read. A longer one is no answer.
    private static let answerBytes = 64 * 1_024

    private let delivery: SinkDelivery
    private let cluster: Identifier
    private let version: String
    /// Of the sink as it was last, and a connection that its receiver keeps open.
    private var form: (of: Sink, form: SinkEncoder)?
    private var connection: OutgoingConnection?

    init(_ delivery: SinkDelivery, cluster: Identifier, version: String) {
        self.delivery = delivery
        self.cluster = cluster
        self.version = version
    }

    /// `isCurrent` is asked right before each request. If it says no, nothing is sent, and the
    /// result is nil.
    mutating func deliver(
        _ rows: [UInt8], to sink: Sink, named name: String, while isCurrent: () -> Bool
    ) -> SinkOutcome? {
        do {
            let address = try ServiceAddress(sink.address, sink.kind.schemes)
            let file = "\(delivery.secrets)/\(name)"
            let text = try SmallFile.read(file, limit: SinkSecret.fileBytes)
            let secret = try SinkSecret(String(decoding: text, as: UTF8.self), of: sink.kind)
            guard secret.host == address.host.lowercased() else {
                return .later("the file of its secret is for \(secret.host), not \(address.host)")
            }
            if form?.of != sink {
                form = (sink, SinkEncoder(sink, cluster: cluster, version: version))
                connection = nil
            }
            let wall = Timestamp(microseconds: Clock.wallMicroseconds())
            guard var form = form?.form else { return .later("no form") }
            let request = form.request(rows, secret, at: wall)
            if sink.kind == .syslog { return try log(request.body, to: address, isCurrent) }
            return try post(request, to: address, form, isCurrent)
        } catch {
            connection = nil
            return .later(OutgoingConnection.Failure.reason(error))
        }
    }

    private func opened(_ address: ServiceAddress) throws -> OutgoingConnection {
        try OutgoingConnection.open(
            address, by: address.isSecure ? delivery.security : nil, delivery.names,
            until: Clock.monotonicNanoseconds() + SinkScheduler.sendingNanoseconds
        ) { found in
            let (high, low) = found.number
            return delivery.reach.refusal(
                of: ClientAddress(high: high, low: low), host: address.host,
                isSecure: address.isSecure)
        }
    }

    private mutating func post(
        _ request: SinkRequest, to address: ServiceAddress, _ form: SinkEncoder,
        _ isCurrent: () -> Bool
    ) throws -> SinkOutcome? {
        let lines =
            [
                "POST \(form.target(address)) HTTP/1.1", "Host: \(address.named)",
                "User-Agent: daybook/\(version)", "Content-Length: \(request.body.count)",
            ] + request.headers
        let bytes = Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8) + request.body
        guard isCurrent() else { return nil }
        if let kept = connection.take() {
            // Its receiver may have closed it meanwhile. Then nothing was lost, and ids tell what comes twice.
            if let outcome = try? exchange(bytes, on: kept, form) { return outcome }
        }
        let fresh: OutgoingConnection = try opened(address)
        guard isCurrent() else {
            connection = consume fresh
            return nil
        }
        return try exchange(bytes, on: fresh, form)
    }

    private mutating func exchange(
        _ bytes: [UInt8], on connection: consuming OutgoingConnection, _ form: SinkEncoder
    ) throws -> SinkOutcome {
        connection.deadline = Clock.monotonicNanoseconds() + SinkScheduler.sendingNanoseconds
        try connection.send(bytes)
        connection.deadline = Clock.monotonicNanoseconds() + SinkScheduler.answerNanoseconds
        let response = try connection.response(limit: Self.answerBytes)
        if connection.isReusable {
            self.connection = consume connection
        } else {
            connection.close()
        }
        return form.outcome(response.head, response.body)
    }

    /// Syslog has no answers. But who receives it ends a connection only after reading it to its end (RFC 5425 section
    /// 4.4), so each attempt has one of its own, and its end is the answer.
    private func log(
        _ messages: [UInt8], to address: ServiceAddress, _ isCurrent: () -> Bool
    ) throws -> SinkOutcome? {
        var connection = try opened(address)
        guard isCurrent() else { return nil }
        try connection.send(messages)
        connection.deadline = Clock.monotonicNanoseconds() + SinkScheduler.answerNanoseconds
        try connection.finish()
        return .taken
    }
}
