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
        /// These have no address either. From `LogRules.v5` on.
        case ntfy = 8
        case pagerduty = 9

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
        /// Rows about removals, too. From `LogRules.v6` on.
        package static let removals: Options = .init(rawValue: 16)
    }

    /// The application slug of every sink's subscription. No real application can have it.
    package static let application = ":sinks"

    package let kind: Kind
    package var address: String
    package var options: Options
    /// How often it was resumed or updated. What gateways say of an earlier time counts no more.
    package var round: UInt32 = 0
    /// Why nothing is delivered until somebody resumes it; nil: it is delivered.
    package var pause: String?
    /// Why its receiver has taken nothing for long; nil: it has.
    package var trouble: String?
    /// Not among the bytes of `append(to:)`.
    package var history: SinkHistory = .init()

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
