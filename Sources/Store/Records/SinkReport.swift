import Bytes

/// A gateway's report on a sink that it delivers to. Duplicate or late reports are harmless.
package struct SinkReport: Equatable, Sendable {
    package enum News: Equatable, Sendable {
        /// Its receiver has taken nothing for long.
        case failing(String)
        /// Its receiver takes events again.
        case recovered
        /// Its receiver refused this event, which is skipped. Rules before `LogRules.v4` keep no list.
        case refused(Sequence, String)
        /// Somebody has to look: nothing more is delivered.
        case paused(String)
        /// The gateway leaves it to others. Everything in front of this sequence was taken.
        case released(Sequence)
        /// Everything before the range was delivered, and the range is skipped. This and the
        /// following cases need `createdAt`.
        case skipped(SkippedRange)
        /// These sequences, at the start of a skipped range, were sent again. `missing` is the part
        /// of them that the receiver still lacks.
        case resent(Range<Sequence>, missing: SkippedRange?)
        case health(SinkHealth)
    }

    /// Set in the kind of a report that has `createdAt`.
    private static let creationMark: UInt8 = 0x80

    package let sink: SubscriptionID
    /// The gateway.
    package let reader: Identifier
    /// The `Sink.round` that the report belongs to.
    package let round: UInt32
    /// The creation time of the sink's row, from `LogRules.v4` on: a later sink of the same name
    /// ignores the report.
    package let createdAt: Timestamp?
    package let news: News

    /// Cuts a reason to `MailReport.reasonBytes`.
    package init(
        sink: SubscriptionID, reader: Identifier, round: UInt32, createdAt: Timestamp? = nil,
        _ news: News
    ) {
        self.sink = sink
        self.reader = reader
        self.round = round
        self.createdAt = createdAt
        let limit: Int = MailReport.reasonBytes
        switch news {
        case .failing(let reason): self.news = .failing(reason.cut(toBytes: limit))
        case .refused(let sequence, let reason):
            self.news = .refused(sequence, reason.cut(toBytes: limit))
        case .paused(let reason): self.news = .paused(reason.cut(toBytes: limit))
        case .recovered, .released: self.news = news
        case .skipped, .resent, .health:
            precondition(createdAt != nil, "\(news) without the creation time of its sink")
            self.news = news
        }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let offset: Int = cursor.offset
        sink = SubscriptionID(try cursor.integer(bytes))
        reader = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        round = try cursor.integer(bytes)
        let kind: UInt8 = try cursor.integer(bytes)
        let hasCreation: Bool = kind & Self.creationMark != 0
        createdAt = hasCreation ? Timestamp(microseconds: try cursor.integer(bytes)) : nil
        switch kind & ~Self.creationMark {
        case 16 where hasCreation: news = .skipped(try SkippedRange(&cursor, bytes))
        case 17 where hasCreation:
            let sequences: Range<Sequence> = try cursor.sequences(bytes)
            let missing: SkippedRange? =
                try cursor.flag(bytes) ? try SkippedRange(&cursor, bytes) : nil
            news = .resent(sequences, missing: missing)
        case 18 where hasCreation: news = .health(try SinkHealth(&cursor, bytes))
        case let plain:
            guard let read = try Self.news(ofKind: plain, &cursor, bytes) else {
                throw ByteDefect(offset: offset)
            }
            news = read
        }
    }

    /// The kinds that have a sequence and a reason.
    private static func news(
        ofKind kind: UInt8, _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> News? {
        let sequence = Sequence(try cursor.integer(bytes))
        let reason: String = try cursor.text(bytes)
        guard reason.utf8.count <= MailReport.reasonBytes else { return nil }
        switch kind {
        case 1: return .failing(reason)
        case 2: return .recovered
        case 3 where sequence < .greatest: return .refused(sequence, reason)
        case 4: return .paused(reason)
        case 5 where sequence <= .greatest: return .released(sequence)
        default: return nil
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: sink.value)
        reader.append(to: &bytes)
        bytes.append(littleEndian: round)
        switch news {
        case .failing(let reason): append(kind: 1, .zero, reason, to: &bytes)
        case .recovered: append(kind: 2, .zero, "", to: &bytes)
        case .refused(let sequence, let reason): append(kind: 3, sequence, reason, to: &bytes)
        case .paused(let reason): append(kind: 4, .zero, reason, to: &bytes)
        case .released(let position): append(kind: 5, position, "", to: &bytes)
        case .skipped(let range):
            append(kind: 16, to: &bytes)
            range.append(to: &bytes)
        case .resent(let sequences, let missing):
            append(kind: 17, to: &bytes)
            bytes.append(sequences: sequences)
            bytes.append(missing == nil ? 0 : 1)
            missing?.append(to: &bytes)
        case .health(let health):
            append(kind: 18, to: &bytes)
            health.append(to: &bytes)
        }
    }

    private func append(kind: UInt8, to bytes: inout [UInt8]) {
        bytes.append(createdAt == nil ? kind : kind | Self.creationMark)
        if let createdAt { bytes.append(littleEndian: createdAt.microseconds) }
    }

    private func append(
        kind: UInt8, _ sequence: Sequence, _ reason: String, to bytes: inout [UInt8]
    ) {
        append(kind: kind, to: &bytes)
        bytes.append(littleEndian: sequence.value)
        bytes.append(counted: reason)
    }
}
