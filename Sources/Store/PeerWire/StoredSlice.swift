package import Bytes
package import Records

/// A node's answer to a request with `takesStored`: archived entries instead of their rows.
package struct StoredSlice: Equatable, Sendable {
    /// The oldest peer protocol version that has it.
    package static let spoken: PeerVersion = .v11

    /// The entries hold every sequence from the request's start up to `head.next`.
    package var head: RowsHead
    /// The erased events among them whose content is still stored, in ascending order.
    package var hidden: [Sequence] = []
    /// Sequences at which later entries begin, in ascending order. A request that ends at one of them
    /// shares no entry with the next.
    package var entryStarts: [Sequence] = []
    /// The encoded `StoredEntries`.
    package var entries: [UInt8] = []

    package init(head: RowsHead) { self.head = head }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var rest: Range<Int> = 0..<0
        head = try RowsHead(payload, bytes, rows: &rest)
        guard head.outcome == .found else { throw ByteDefect(offset: payload.lowerBound) }
        var cursor = ByteCursor(rest)
        hidden = try Self.sequences(&cursor, bytes)
        entryStarts = try Self.sequences(&cursor, bytes)
        entries = bytes.copy(cursor.offset..<rest.upperBound)
    }

    package func append(to payload: inout [UInt8]) {
        head.append(to: &payload)
        for list in [hidden, entryStarts] {
            payload.append(littleEndian: UInt32(list.count))
            for sequence in list { payload.append(littleEndian: sequence.value) }
        }
        payload.append(contentsOf: entries)
    }

    private static func sequences(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [Sequence] {
        var list: [Sequence] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let sequence = Sequence(try cursor.counter(bytes))
            guard list.last.map({ $0 < sequence }) ?? true else {
                throw ByteDefect(offset: cursor.offset - 8)
            }
            list.append(sequence)
        }
        return list
    }
}

extension SliceRequest {
    /// Whether it asks for the row of each audit event within the reader's reach, in log order, with or
    /// without administrative events.
    package var isUnfiltered: Bool {
        var everything = EventFilter()
        everything.reach = filter.reach
        // Only a node's directory tells which administrative events are a reader's own.
        if filter.resources == .all, filter.reach.administration != .own {
            everything.resources = .all
        }
        return form == .rows && !isFalling && named.isEmpty && filter == everything
    }
}
