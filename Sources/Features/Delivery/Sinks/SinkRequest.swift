import Bytes
package import HTTPWire
package import Records

/// The HTTP request that delivers a batch of events.
package struct SinkRequest: Equatable, Sendable {
    /// Lines of the head, without those about the body's length.
    package var headers: [String]
    package var body: [UInt8]
}

/// Rows as one kind of receiver takes them, and what its answers mean. One is used for a sink again and again.
package struct SinkEncoder: Sendable {
    /// Events in one request of a sink.
    package static let eventLimit = 500

    private let sink: Sink
    private let cluster: Identifier
    private let version: String
    private var events: CloudEventWriter
    private var facts = EventFacts()
    private var requestedAt: Timestamp = .absent

    /// `cluster`: as others may know it.
    package init(_ sink: Sink, cluster: Identifier, version: String) {
        self.sink = sink
        self.cluster = cluster
        self.version = version
        events = CloudEventWriter(cluster: cluster)
    }

    /// How many events go into one request.
    package static func eventLimit(_ sink: Sink) -> Int {
        switch sink.kind {
        case .webhook, .json: sink.options.contains(.batches) ? eventLimit : 1
        case .slack, .teams, .ntfy: ChatEntry.limit
        case .pagerduty: 1
        case .splunk, .otlp, .syslog: eventLimit
        }
    }

    /// Path and query of its requests.
    package func target(_ address: ServiceAddress) -> String {
        guard ["", "/"].contains(address.target) else { return address.target }
        return switch sink.kind {
        case .webhook, .syslog, .slack, .teams, .json, .ntfy, .pagerduty: "/"
        case .splunk: "/services/collector/event"
        case .otlp: "/v1/logs"
        }
    }

    /// `rows`: each ended by a line feed, at least one. `time`: of this attempt.
    package mutating func request(
        _ rows: [UInt8], _ secret: SinkSecret, at time: Timestamp
    ) -> SinkRequest {
        requestedAt = time
        var rows = rows
        if sink.options.contains(.withoutNotes) { rows = facts.withoutNotes(rows.span) }
        if [.splunk, .syslog, .json].contains(sink.kind) { rows = withLogName(rows.span) }
        let lines = Self.lines(of: rows.span)
        switch sink.kind {
        case .webhook:
            return WebhookEncoder.request(
                rows.span, lines, &events, secret, isBatch: sink.options.contains(.batches),
                cluster: cluster, at: time)
        case .slack, .teams, .ntfy, .pagerduty:
            return ChatEncoder.request(
                rows.span, lines, &facts, kind: sink.kind, secret, cluster: cluster)
        case .json:
            return ChatEncoder.request(
                rows.span, lines, secret, isBatch: sink.options.contains(.batches),
                cluster: cluster, at: time)
        case .splunk: return SplunkEncoder.request(rows.span, lines, &facts, secret)
        case .otlp:
            return OTLPEncoder.request(
                rows.span, lines, &facts, secret, version: version, logName: "\(cluster)")
        case .syslog:
            let body: [UInt8] = SyslogEncoder.messages(
                rows.span, lines, &facts, endWithNewline: sink.options.contains(.newlineFraming))
            return SinkRequest(headers: [], body: body)
        }
    }

    /// The rows with the member `daybook_log`: a sequence is unique only within its log. It is not
    /// called `log`, which is an object in Elastic's schema.
    private func withLogName(_ rows: Span<UInt8>) -> [UInt8] {
        let member: [UInt8] = Array(",\"daybook_log\":\"\(cluster)\"".utf8)
        var output: [UInt8] = []
        for line in Self.lines(of: rows) {
            output.append(rows.extracting(line))
            if line.count > 2, output.last == UInt8(ascii: "}") {
                output.insert(contentsOf: member, at: output.count - 1)
            }
            output.append(0x0A)
        }
        return output
    }

    /// Interprets the response to the latest request. `body` may be truncated.
    package func outcome(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome {
        outcomeByKind(head, body).waiting(forDateIn: head, at: requestedAt)
    }

    private func outcomeByKind(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome {
        switch sink.kind {
        case .webhook, .syslog: SinkOutcome(head)
        case .slack, .teams, .json, .ntfy, .pagerduty:
            ChatEncoder.outcome(head, body, kind: sink.kind)
        case .splunk: SplunkEncoder.outcome(head, body)
        case .otlp: OTLPEncoder.outcome(head, body)
        }
    }

    /// Where the rows are, without their line feeds.
    static func lines(of rows: Span<UInt8>) -> [Range<Int>] {
        var lines: [Range<Int>] = []
        var start = 0
        while start < rows.count {
            let end = rows.lineFeed(from: start, end: rows.count)
            lines.append(start..<end)
            start = end + 1
        }
        return lines
    }
}
