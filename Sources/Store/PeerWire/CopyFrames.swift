import Bytes
package import Records

/// The leader's reply to a `CopyReport`.
package struct CopyGrant: Equatable, Sendable {
    package let destination: String
    /// Whether the report counted, because no other writer held the lease.
    package let isGranted: Bool
    /// The host that holds the lease now; nil if it is free.
    package let writer: String?

    package init(destination: String, isGranted: Bool, writer: String?) {
        self.destination = destination
        self.isGranted = isGranted
        self.writer = writer
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        destination = try cursor.text(bytes)
        isGranted = try cursor.flag(bytes)
        writer = try cursor.flag(bytes) ? cursor.text(bytes) : nil
    }

    func append(to payload: inout [UInt8]) {
        payload.append(counted: destination)
        payload += [isGranted ? 1 : 0, writer == nil ? 0 : 1]
        if let writer { payload.append(counted: writer) }
    }
}

/// The oldest committed event that a copy lacks, as part of a node's status.
package struct UncopiedEvent: Equatable, Sendable {
    package let sequence: Sequence
    package let recordedAt: Timestamp

    package init(sequence: Sequence, recordedAt: Timestamp) {
        self.sequence = sequence
        self.recordedAt = recordedAt
    }

    /// Reads a count of one byte, which is not zero, and that many events.
    static func list(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [UncopiedEvent] {
        let start = cursor.offset
        var events: [UncopiedEvent] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt8.self)) {
            let sequence = Sequence(try cursor.counter(bytes))
            guard let time = try cursor.optionalTime(bytes) else { throw ByteDefect(offset: start) }
            events.append(UncopiedEvent(sequence: sequence, recordedAt: time))
        }
        guard !events.isEmpty else { throw ByteDefect(offset: start) }
        return events
    }

    static func append(_ events: [UncopiedEvent], to payload: inout [UInt8]) {
        payload.append(UInt8(events.count))
        for event in events {
            payload.append(littleEndian: event.sequence.value)
            payload.append(optional: event.recordedAt)
        }
    }
}

/// The bytes of a node's reply to `FetchItem.entries`.
package struct FetchedEntries: Equatable, Sendable {
    /// The last entry that the node offers at present.
    package let lastIndex: LogIndex
    /// The first sequence that the node has not applied.
    package let nextSequence: Sequence
    /// Whole entries, as they are stored.
    package var entries: [UInt8] = []

    package init(lastIndex: LogIndex, nextSequence: Sequence) {
        self.lastIndex = lastIndex
        self.nextSequence = nextSequence
    }

    /// Returns nil if the bytes are too few.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count >= 16 else { return nil }
        lastIndex = LogIndex(bytes.span.littleEndian(at: 0))
        nextSequence = Sequence(bytes.span.littleEndian(at: 8))
        entries = Array(bytes.dropFirst(16))
    }

    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: lastIndex.value)
        bytes.append(littleEndian: nextSequence.value)
        return bytes + entries
    }
}
