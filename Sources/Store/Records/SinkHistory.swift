package import Bytes

// The stored history of a sink's deliveries, from `LogRules.v4` on.

/// Events that a sink has gone past and that its receiver lacks.
package struct SkippedRange: Equatable, Sendable {
    package enum Cause: UInt8, CaseIterable, Sendable {
        /// The receiver refused this one event.
        case refused = 1
        /// The receiver rejected some events of a batch and did not say which.
        case rejected = 2
        /// An administrator resumed the sink at a later sequence.
        case passed = 3

        package var slug: String { "\(self)" }
    }

    /// Never empty.
    package let sequences: Range<Sequence>
    /// At most so many events of the range are missing.
    package let count: UInt64
    package let cause: Cause
    /// Daybook's own words, never the receiver's: those could quote an event.
    package let reason: String
    /// Set when the log lists it.
    package var skippedAt: Timestamp = .absent
    /// An administrator asked to send it again, and that has not been tried yet.
    package var isResending: Bool = false

    /// Cuts `count` to the length of the range, and `reason` to `MailReport.reasonBytes`.
    package init(_ sequences: Range<Sequence>, count: UInt64 = .max, cause: Cause, reason: String) {
        precondition(!sequences.isEmpty, "nothing is skipped at \(sequences.lowerBound)")
        self.sequences = sequences
        self.count = min(count, sequences.upperBound.value - sequences.lowerBound.value)
        self.cause = cause
        self.reason = reason.cut(toBytes: MailReport.reasonBytes)
    }

    package var last: Sequence { sequences.upperBound.advanced(by: -1) }

    package func isWithin(_ limits: Range<Sequence>) -> Bool {
        limits.lowerBound <= sequences.lowerBound && sequences.upperBound <= limits.upperBound
    }

    /// The part within `limits`; nil if there is none.
    package func clamped(to limits: Range<Sequence>) -> SkippedRange? {
        let rest: Range<Sequence> = sequences.clamped(to: limits)
        guard !rest.isEmpty else { return nil }
        var part = SkippedRange(rest, count: count, cause: cause, reason: reason)
        part.skippedAt = skippedAt
        part.isResending = isResending
        return part
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let offset: Int = cursor.offset
        sequences = try cursor.sequences(bytes)
        count = try cursor.integer(bytes)
        guard let cause = Cause(rawValue: try cursor.integer(bytes)), !sequences.isEmpty,
            count <= sequences.upperBound.value - sequences.lowerBound.value
        else { throw ByteDefect(offset: offset) }
        self.cause = cause
        reason = try cursor.reason(bytes)
        skippedAt = Timestamp(microseconds: try cursor.integer(bytes))
        isResending = try cursor.flag(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(sequences: sequences)
        bytes.append(littleEndian: count)
        bytes.append(cause.rawValue)
        bytes.append(counted: reason)
        bytes.append(littleEndian: skippedAt.microseconds)
        bytes.append(isResending ? 1 : 0)
    }
}

/// How the latest attempts of a sink went. Times are by the clock of the gateway that made them.
package struct SinkHealth: Equatable, Sendable {
    package var lastSuccessAt: Timestamp = .absent
    /// Empty if there never was one.
    package private(set) var lastError: String = ""
    /// When `lastError` first occurred. Retries that fail in the same way do not move it.
    package private(set) var lastErrorAt: Timestamp = .absent
    /// The latest attempt failed and will be repeated.
    package var isFailing: Bool = false

    package init() {}

    package mutating func noteError(_ reason: String, isRetried: Bool, at time: Timestamp) {
        let error: String = reason.cut(toBytes: MailReport.reasonBytes)
        if !(isFailing && isRetried && error == lastError) { lastErrorAt = time }
        lastError = error
        isFailing = isRetried
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        lastSuccessAt = try Self.time(&cursor, bytes)
        lastError = try cursor.reason(bytes)
        lastErrorAt = try Self.time(&cursor, bytes)
        isFailing = try cursor.flag(bytes)
    }

    private static func time(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> Timestamp {
        let time = Timestamp(microseconds: try cursor.integer(bytes))
        guard time == .absent || CivilTime.writable.contains(time) else {
            throw ByteDefect(offset: cursor.offset - 8)
        }
        return time
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: lastSuccessAt.microseconds)
        bytes.append(counted: lastError)
        bytes.append(littleEndian: lastErrorAt.microseconds)
        bytes.append(isFailing ? 1 : 0)
    }
}

/// The part of a sink that stands in its own section of the state, and not in its row.
package struct SinkHistory: Equatable, Sendable {
    /// Ranges of events that a sink has skipped. With so many it pauses instead of skipping another event.
    package static let skippedLimit: Int = 1_000

    /// In ascending order, without overlaps, and before the sink's position.
    package var skipped: [SkippedRange] = []
    package var health: SinkHealth = .init()
    /// The latest round that began with another position or other settings. A gateway's progress
    /// from an earlier round is void.
    package var restartRound: UInt32 = 0

    package init() {}

    package var isFull: Bool { skipped.count >= Self.skippedLimit }
    package var skippedCount: UInt64 { skipped.reduce(0) { $0 + $1.count } }
    package var resendingCount: UInt64 { skipped.reduce(0) { $1.isResending ? $0 + $1.count : $0 } }
    /// The first skipped range that is due to be resent.
    package var nextResend: SkippedRange? { skipped.first(where: \.isResending) }

    /// Forgets what was skipped from `sequence` on.
    package mutating func dropSkipped(from sequence: Sequence) {
        skipped = skipped.compactMap { $0.clamped(to: Sequence.zero..<sequence) }
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        restartRound = try cursor.integer(bytes)
        health = try SinkHealth(&cursor, bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let offset: Int = cursor.offset
            let range = try SkippedRange(&cursor, bytes)
            let previousEnd: Sequence = skipped.last?.sequences.upperBound ?? .zero
            guard previousEnd <= range.sequences.lowerBound else {
                throw ByteDefect(offset: offset)
            }
            skipped.append(range)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: restartRound)
        health.append(to: &bytes)
        bytes.append(littleEndian: UInt32(skipped.count))
        for range in skipped { range.append(to: &bytes) }
    }
}

extension ByteCursor {
    /// The first sequence, and the one after the last.
    package mutating func sequences(_ bytes: Span<UInt8>) throws(ByteDefect) -> Range<Sequence> {
        let from = Sequence(try integer(bytes))
        let until = Sequence(try integer(bytes))
        guard from <= until, until <= .greatest else { throw ByteDefect(offset: offset - 16) }
        return from..<until
    }

    fileprivate mutating func reason(_ bytes: Span<UInt8>) throws(ByteDefect) -> String {
        let start: Int = offset
        let reason: String = try text(bytes)
        guard reason.utf8.count <= MailReport.reasonBytes else { throw ByteDefect(offset: start) }
        return reason
    }
}

extension [UInt8] {
    package mutating func append(sequences: Range<Sequence>) {
        append(littleEndian: sequences.lowerBound.value)
        append(littleEndian: sequences.upperBound.value)
    }
}
