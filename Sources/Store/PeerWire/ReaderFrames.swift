import Bytes
package import Records

/// The unread revisions that a reader would lose on one page of a compaction's preview, or that
/// would be spared for it.
package struct ReaderLoss: Equatable, Sendable {
    package let id: SubscriptionID
    package var revisions: UInt64
    /// False if revisions were counted that its conditions may not select.
    package let isExact: Bool
    /// From `LogRules.v9` on.
    package let isSpared: Bool

    package init(id: SubscriptionID, revisions: UInt64, isExact: Bool, isSpared: Bool = false) {
        self.id = id
        self.revisions = revisions
        self.isExact = isExact || isSpared
        self.isSpared = isSpared
    }

    static func list(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) -> [Self]
    {
        var losses: [ReaderLoss] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let id = SubscriptionID(try cursor.integer(bytes))
            let revisions: UInt64 = try cursor.integer(bytes)
            let kind: UInt8 = try cursor.integer(bytes)
            guard kind <= 2 else { throw ByteDefect(offset: cursor.offset - 1) }
            losses.append(
                ReaderLoss(id: id, revisions: revisions, isExact: kind == 1, isSpared: kind == 2))
        }
        return losses
    }

    static func append(_ losses: [Self], to payload: inout [UInt8]) {
        payload.append(littleEndian: UInt32(losses.count))
        for loss in losses {
            payload.append(littleEndian: loss.id.value)
            payload.append(littleEndian: loss.revisions)
            payload.append(loss.isSpared ? 2 : loss.isExact ? 1 : 0)
        }
    }
}

extension ReaderScope {
    static func list(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) -> [Self]
    {
        var scopes: [ReaderScope] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let id = SubscriptionID(try cursor.integer(bytes))
            let unread = try [Range<Sequence>](&cursor, bytes)
            var part = ByteCursor(try cursor.take(Int(try cursor.integer(bytes, as: UInt32.self))))
            let filter = part.remaining > 0 ? try EventFilter(ofSlice: &part, bytes) : nil
            try part.finish()
            scopes.append(ReaderScope(id: id, unread: unread, filter: filter))
        }
        return scopes
    }

    static func append(_ scopes: [Self], to payload: inout [UInt8]) {
        payload.append(littleEndian: UInt32(scopes.count))
        for scope in scopes {
            payload.append(littleEndian: scope.id.value)
            scope.unread.append(to: &payload)
            var filter: [UInt8] = []
            scope.filter?.append(toSlice: &filter)
            payload.append(littleEndian: UInt32(filter.count))
            payload += filter
        }
    }
}
