package import Bytes

/// The revisions that a sink or subscription has yet to get, as a compaction or its preview counts them.
package struct ReaderScope: Equatable, Sendable {
    /// The conditions of so many subscriptions are tested, those that are furthest behind.
    private static let filterLimit: Int = 256

    package let id: SubscriptionID
    package let unread: [Range<Sequence>]
    /// nil if its conditions are not checked, so that every audit event counts.
    package let filter: EventFilter?
    /// Whether the revisions that are spared for it count, instead of those that are removed.
    package private(set) var countsSpared: Bool = false

    package init(id: SubscriptionID, unread: [Range<Sequence>], filter: EventFilter?) {
        self.id = id
        self.unread = unread
        self.filter = filter
    }

    /// `latest` waits for a reader's position, whatever its conditions select.
    package init(waitingFor row: SubscriptionRow) {
        self.init(id: row.id, unread: row.unread, filter: nil)
        countsSpared = true
    }

    /// The scopes that count what each of `rows` loses.
    package static func losses(
        of rows: [SubscriptionRow], filter: (SubscriptionRow) -> EventFilter?
    ) -> [ReaderScope] {
        rows.sorted { $0.position < $1.position }.enumerated().map { offset, row in
            let isTested = offset < filterLimit || row.sink != nil
            return ReaderScope(id: row.id, unread: row.unread, filter: isTested ? filter(row) : nil)
        }
    }
}

extension SubscriptionRow {
    /// The sequences that its reader has yet to get, in ascending order. A sink may resend those that it skipped.
    package var unread: [Range<Sequence>] {
        (sink?.history.skipped.map(\.sequences) ?? []) + [position..<Sequence.greatest]
    }

    /// The first of `sequences` that its reader has yet to get.
    package func firstUnread(in sequences: Range<Sequence>) -> Sequence? {
        unread.first { $0.overlaps(sequences) }?.clamped(to: sequences).lowerBound
    }
}

extension DirectoryChange {
    /// The first sequence that a reader may newly need after this change; nil if it needs no more than before.
    package var readerStart: Sequence? {
        switch self {
        case .createSubscription(let row): row.position
        case .resetSubscription(_, let position, _), .changeSink(_, .resume(let position)): position
        case .changeSink(_, .update): .zero
        default: nil
        }
    }
}

extension [Range<Sequence>] {
    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        self = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            append(try cursor.sequences(bytes))
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(count))
        for range in self { bytes.append(sequences: range) }
    }
}
