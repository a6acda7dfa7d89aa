import Delivery
import HTTPWire
import Linux
import Records

/// Hands the events of one sink over, one attempt after the other. It waits, so it has a thread of its own.
struct SinkClient: ~Copyable {
    /// Bytes that are read of a response of a sink's receiver. The rest is ignored.
    private static let responseBytes: Int = 64 * 1_024

    private let delivery: SinkDelivery
    private let cluster: Identifier
    private let version: String
    private let client: OutboundClient
    /// The cached encoder, and the sink settings that it was made for.
    private var form: (of: Sink, form: SinkEncoder)?
    private var syslog: SyslogClient = .init()

    init(_ delivery: SinkDelivery, cluster: Identifier, version: String) {
        self.delivery = delivery
        self.cluster = cluster
        self.version = version
        client = OutboundClient(delivery.outbound)
    }

    /// `isCurrent` is asked right before each request. If it says no, nothing is sent, and the
    /// result is nil.
    mutating func deliver(
        _ rows: [UInt8], to sink: Sink, named name: String, while isCurrent: () -> Bool
    ) -> SinkOutcome? {
        var known: SinkSecret?
        do {
            let secret: SinkSecret = try delivery.secret(named: name, of: sink.kind)
            known = secret
            let address: ServiceAddress = try secret.destination(of: sink)
            if form?.of.address != sink.address || form?.of.options != sink.options {
                syslog = SyslogClient()
            }
            if form?.of != sink {
                form = (sink, SinkEncoder(sink, cluster: cluster, version: version))
            }
            let wall = Timestamp(microseconds: Clock.wallMicroseconds())
            guard var form = form?.form else { return .later("no form") }
            let request = form.request(rows, secret, at: wall)
            if sink.kind == .syslog {
                return try syslog.send(request.body, to: address, delivery, while: isCurrent)
            }
            return try post(request, of: sink.kind, to: address, form, isCurrent)
        } catch {
            let reason: String = "\(error)"
            return .later(known?.redacted(reason) ?? reason)
        }
    }

    private func post(
        _ request: SinkRequest, of kind: Sink.Kind, to address: ServiceAddress,
        _ encoder: SinkEncoder, _ isCurrent: () -> Bool
    ) throws(CurlError) -> SinkOutcome? {
        let hasAgent: Bool = request.headers.contains { $0.lowercased().hasPrefix("user-agent:") }
        let post = CurlPost(
            target: encoder.target(address),
            headers: (hasAgent ? [] : ["User-Agent: daybook/\(version)"]) + request.headers,
            body: request.body, responseLimit: Self.responseBytes)
        let timeouts = CurlTimeouts(
            sendNanoseconds: SinkScheduler.sendingNanoseconds,
            responseNanoseconds: SinkScheduler.answerNanoseconds)
        let response: OutboundClient.Response
        do throws(CurlError) {
            response = try client.post(post, to: address, timeouts: timeouts, shouldSend: isCurrent)
        } catch {
            guard error.kind == .withdrawn else { throw error }
            return nil
        }
        // OTLP reports rejected events in the body of a 200. A body without a length ends with the
        // connection, however that is closed.
        let isDelimited: Bool = response.head.headers.contains {
            $0.name == "content-length" || $0.name == "transfer-encoding"
        }
        if kind == .otlp, response.head.status == 200, response.bodyEnd == .broken, isDelimited {
            return .later("HTTP 200, but the connection failed before the end of its body")
        }
        return encoder.outcome(response.head, response.body)
    }
}
