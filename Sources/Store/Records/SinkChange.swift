import Bytes

/// New settings of a sink; nil members stay.
package struct SinkUpdate: Equatable, Sendable {
    package var address: String?
    package var filters: [String]?
    package var term: String?
    package var query: String?
    package var enabled: Sink.Options = []
    package var disabled: Sink.Options = []

    package init() {}

    package func apply(to row: inout SubscriptionRow) {
        guard var sink = row.sink else { return }
        sink.address = address ?? sink.address
        sink.options = sink.options.union(enabled).subtracting(disabled)
        row.sink = sink
        row.filters = filters ?? row.filters
        row.term = term ?? row.term
        row.query = query ?? row.query
    }

    fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        address = try cursor.flag(bytes) ? try cursor.text(bytes) : nil
        filters = try cursor.flag(bytes) ? try cursor.texts(bytes) : nil
        if var entries = filters, let text = ReservedFilter.removeQuery(from: &entries) {
            query = text
            filters = entries == [ReservedFilter.unchanged] ? nil : entries
        }
        term = try cursor.flag(bytes) ? try cursor.text(bytes) : nil
        enabled = Sink.Options(rawValue: try cursor.integer(bytes))
        disabled = Sink.Options(rawValue: try cursor.integer(bytes))
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.append(address == nil ? 0 : 1)
        if let address { bytes.append(counted: address) }
        var entries: [String]? = filters
        if let query {
            entries = (filters ?? [ReservedFilter.unchanged]) + [ReservedFilter.entry(for: query)]
        }
        bytes.append(entries == nil ? 0 : 1)
        if let entries { bytes.append(texts: entries) }
        bytes.append(term == nil ? 0 : 1)
        if let term { bytes.append(counted: term) }
        bytes.append(enabled.rawValue)
        bytes.append(disabled.rawValue)
    }
}

/// An administrator's change to a sink, from `LogRules.v4` on.
package enum SinkChange: Equatable, Sendable {
    case update(SinkUpdate)
    /// Resumes at another position. Going forward lists the gap as skipped.
    case resume(from: Sequence)
    /// Sends the skipped ranges again that overlap these sequences.
    case resend(Range<Sequence>)
    /// Forgets the skipped ranges that lie entirely within these sequences.
    case dismiss(Range<Sequence>)

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let offset: Int = cursor.offset
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: self = .update(try SinkUpdate(&cursor, bytes))
        case 2:
            let from = Sequence(try cursor.integer(bytes))
            guard from <= .greatest else { throw ByteDefect(offset: offset) }
            self = .resume(from: from)
        case 3: self = .resend(try cursor.sequences(bytes))
        case 4: self = .dismiss(try cursor.sequences(bytes))
        default: throw ByteDefect(offset: offset)
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .update(let update):
            bytes.append(1)
            update.append(to: &bytes)
        case .resume(let from):
            bytes.append(2)
            bytes.append(littleEndian: from.value)
        case .resend(let sequences):
            bytes.append(3)
            bytes.append(sequences: sequences)
        case .dismiss(let sequences):
            bytes.append(4)
            bytes.append(sequences: sequences)
        }
    }
}
