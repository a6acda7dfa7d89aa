package import Bytes

// Receivers outside the cluster that gateways hand events to, from `LogRules.v3` on. A sink is a subscription that
// gateways read themselves; docs/reference/record-format.md has the tables.

/// Where the events of a subscription go, and whether they do.
package struct Sink: Equatable, Sendable {
    package enum Kind: UInt8, CaseIterable, Sendable {
        /// CloudEvents, signed as Standard Webhooks say.
        case webhook = 1
        /// Splunk's HTTP Event Collector.
        case splunk = 2
        /// OpenTelemetry's logs in protobuf.
        case otlp = 3
        case syslog = 4
        /// These have no address: their URL is in the secret file. From `LogRules.v4` on.
        case slack = 5
        case teams = 6
        /// Rows as they are.
        case json = 7

        package var slug: String { "\(self)" }
    }

    package struct Options: OptionSet, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        /// A webhook takes several events in one request, which its receiver must expect.
        package static let batches = Options(rawValue: 1)
        package static let withoutNotes = Options(rawValue: 2)
        /// Administrative events, too.
        package static let administration = Options(rawValue: 4)
        /// Syslog messages end with a line feed and have no length in front. From `LogRules.v4` on.
        package static let newlineFraming = Options(rawValue: 8)
    }

    /// Of the subscription. No application can have this slug, so applications never meet a sink.
    package static let application = ":sinks"

    package let kind: Kind
    package let address: String
    package let options: Options
    /// How often it was resumed. What gateways say of an earlier time counts no more.
    package var round: UInt32 = 0
    /// Why nothing is delivered until somebody resumes it; nil: it is delivered.
    package var pause: String?
    /// Why its receiver has taken nothing for long; nil: it has.
    package var trouble: String?

    package init(_ kind: Kind, address: String, options: Options = []) {
        self.kind = kind
        self.address = address
        self.options = options
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard let kind = Kind(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.kind = kind
        address = try cursor.text(bytes)
        options = Options(rawValue: try cursor.integer(bytes))
        round = try cursor.integer(bytes)
        pause = try cursor.flag(bytes) ? try cursor.text(bytes) : nil
        trouble = try cursor.flag(bytes) ? try cursor.text(bytes) : nil
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(kind.rawValue)
        bytes.append(counted: address)
        bytes.append(options.rawValue)
        bytes.append(littleEndian: round)
        for text in [pause, trouble] {
            bytes.append(text == nil ? 0 : 1)
            if let text { bytes.append(counted: text) }
        }
    }
}

/// What a gateway says about a sink that it delivers to. Each is harmless when it comes twice or late.
package struct SinkReport: Equatable, Sendable {
    package enum News: Equatable, Sendable {
        /// Its receiver has taken nothing for long.
        case failing(String)
        /// Its receiver takes events again.
        case recovered
        /// Its receiver will never take this event: it is passed over.
        case refused(Sequence, String)
        /// Somebody has to look: nothing more is delivered.
        case paused(String)
        /// The gateway leaves it to others. Everything in front of this sequence was taken.
        case released(Sequence)
    }

    package let sink: SubscriptionID
    /// The gateway.
    package let reader: Identifier
    /// As `Sink.round`.
    package let round: UInt32
    package let news: News

    /// Cuts a reason to `MailReport.reasonBytes`.
    package init(sink: SubscriptionID, reader: Identifier, round: UInt32, _ news: News) {
        self.sink = sink
        self.reader = reader
        self.round = round
        let limit = MailReport.reasonBytes
        self.news =
            switch news {
            case .failing(let reason): .failing(reason.cut(toBytes: limit))
            case .refused(let sequence, let reason): .refused(sequence, reason.cut(toBytes: limit))
            case .paused(let reason): .paused(reason.cut(toBytes: limit))
            case .recovered, .released: news
            }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let place = cursor.offset
        sink = SubscriptionID(try cursor.integer(bytes))
        reader = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        round = try cursor.integer(bytes)
        let kind: UInt8 = try cursor.integer(bytes)
        let sequence = Sequence(try cursor.integer(bytes))
        let reason = try cursor.text(bytes)
        guard reason.utf8.count <= MailReport.reasonBytes else { throw ByteDefect(offset: place) }
        switch kind {
        case 1: news = .failing(reason)
        case 2: news = .recovered
        case 3 where sequence < .greatest: news = .refused(sequence, reason)
        case 4: news = .paused(reason)
        case 5 where sequence <= .greatest: news = .released(sequence)
        default: throw ByteDefect(offset: place)
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: sink.value)
        reader.append(to: &bytes)
        bytes.append(littleEndian: round)
        let parts: (kind: UInt8, sequence: Sequence, reason: String) =
            switch news {
            case .failing(let reason): (1, .zero, reason)
            case .recovered: (2, .zero, "")
            case .refused(let sequence, let reason): (3, sequence, reason)
            case .paused(let reason): (4, .zero, reason)
            case .released(let position): (5, position, "")
            }
        bytes.append(parts.kind)
        bytes.append(littleEndian: parts.sequence.value)
        bytes.append(counted: parts.reason)
    }
}
