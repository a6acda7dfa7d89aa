import Bytes
package import Records

// What a leader answers to questions about retention; both come a page at a time.

/// A page of the legal holds, in the order of their unique_ids' bytes.
package struct HoldsPage: Equatable, Sendable {
    /// Holds of one page.
    package static let limit = 256

    package struct Row: Equatable, Sendable {
        package let uniqueID: [UInt8]
        package let reason: String
        package let author: TokenID
        package let since: Timestamp

        package init(uniqueID: [UInt8], reason: String, author: TokenID, since: Timestamp) {
            self.uniqueID = uniqueID
            self.reason = reason
            self.author = author
            self.since = since
        }
    }

    package let rows: [Row]
    /// Whether there are more behind the last row.
    package let hasMore: Bool

    package init(rows: [Row], hasMore: Bool) {
        self.rows = rows
        self.hasMore = hasMore
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        hasMore = try cursor.integer(bytes, as: UInt8.self) != 0
        var rows: [Row] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let uniqueID = bytes.copy(try cursor.counted(bytes))
            let reason = try cursor.text(bytes)
            let author = TokenID(try cursor.integer(bytes))
            rows.append(
                Row(
                    uniqueID: uniqueID, reason: reason, author: author,
                    since: Timestamp(microseconds: try cursor.integer(bytes))))
        }
        self.rows = rows
    }

    func append(to payload: inout [UInt8]) {
        payload.append(hasMore ? 1 : 0)
        payload.append(littleEndian: UInt32(rows.count))
        for row in rows {
            payload.append(counted: row.uniqueID)
            payload.append(counted: row.reason)
            payload.append(littleEndian: row.author.value)
            payload.append(littleEndian: row.since.microseconds)
        }
    }
}

/// How many stored events a case hold covers in some of the segments.
package struct CoveragePage: Equatable, Sendable {
    package let events: UInt64
    /// Where the next page begins; nil after the last.
    package let next: Sequence?

    package init(events: UInt64, next: Sequence?) {
        self.events = events
        self.next = next
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        events = try cursor.integer(bytes)
        next = try cursor.flag(bytes) ? Sequence(try cursor.integer(bytes)) : nil
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: events)
        payload.append(next == nil ? 0 : 1)
        if let next { payload.append(littleEndian: next.value) }
    }
}

/// `from` and `next` of an estimate. The value rises with each page.
package struct EstimateCursor: Equatable, Sendable {
    private static let placeBits: Int = 24

    package let value: UInt64

    package init(_ value: UInt64) { self.value = value }
    package init(place: UInt64, ticket: UInt64) { value = ticket << Self.placeBits | place }

    /// The offset of the next segment.
    package var place: UInt64 { value & (1 << Self.placeBits - 1) }
    /// Zero until a page had no segments because its time was over.
    package var ticket: UInt64 { value >> Self.placeBits }
}

/// What a run would do to some of the archived segments.
package struct CompactionEstimate: Equatable, Sendable {
    /// Segments of one page.
    package static let limit = 4

    package struct Row: Equatable, Sendable {
        package let firstIndex: LogIndex
        package let generation: UInt32
        package let kept: UInt64
        package fileprivate(set) var figures: CompactionFigures

        package init(
            firstIndex: LogIndex, generation: UInt32, kept: UInt64, figures: CompactionFigures
        ) {
            self.firstIndex = firstIndex
            self.generation = generation
            self.kept = kept
            self.figures = figures
        }
    }

    package var rows: [Row] = []
    /// The `EstimateCursor` of the next page; zero after the last.
    package var next: UInt64 = 0
    /// nil unless events would be dropped.
    package var drop: DropPreview?
    /// This page's share. `ClusterReply` encodes it.
    package var effect: CompactionEffect?
    /// The readers that would lose something; nil unless they were asked for. Needs `effect`.
    package var readers: [ReaderLoss]?

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        next = try cursor.integer(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let firstIndex = LogIndex(try cursor.integer(bytes))
            let generation: UInt32 = try cursor.integer(bytes)
            let kept: UInt64 = try cursor.integer(bytes)
            rows.append(
                Row(
                    firstIndex: firstIndex, generation: generation, kept: kept,
                    figures: try CompactionFigures(&cursor, bytes)))
        }
        guard cursor.remaining > 0 else { return }
        for offset in rows.indices { rows[offset].figures.expired = try cursor.integer(bytes) }
        if cursor.remaining > 0 { drop = try DropPreview(&cursor, bytes) }
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: next)
        payload.append(littleEndian: UInt32(rows.count))
        for row in rows {
            payload.append(littleEndian: row.firstIndex.value)
            payload.append(littleEndian: row.generation)
            payload.append(littleEndian: row.kept)
            row.figures.append(to: &payload)
        }
        guard drop != nil || rows.contains(where: { $0.figures.expired > 0 }) else { return }
        for row in rows { payload.append(littleEndian: row.figures.expired) }
        drop?.append(to: &payload)
    }
}
