package import Bytes

// The payload of the entries by which `LogRules.v3` logged each use of a subscription.

/// A reader's report that it is alive, with its position.
package struct SubscriptionUse: Equatable, Sendable {
    package let subscription: SubscriptionID
    package let reader: Identifier
    /// It has taken everything in front of this sequence.
    package var position: Sequence

    package init(subscription: SubscriptionID, reader: Identifier, position: Sequence) {
        self.subscription = subscription
        self.reader = reader
        self.position = position
    }
}

/// Uses of subscriptions behind their number as 32 bits.
package enum SubscriptionUses {
    /// The most uses in one frame or entry.
    package static let limit = 16_384

    package static func read(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [SubscriptionUse] {
        let count = try cursor.integer(bytes, as: UInt32.self)
        guard count <= limit else { throw ByteDefect(offset: cursor.offset - 4) }
        var uses: [SubscriptionUse] = []
        for _ in 0..<count {
            let id = SubscriptionID(try cursor.integer(bytes))
            let reader = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
            uses.append(
                SubscriptionUse(
                    subscription: id, reader: reader, position: try cursor.sequence(bytes)))
        }
        return uses
    }

    package static func append(_ uses: [SubscriptionUse], to bytes: inout [UInt8]) {
        precondition(uses.count <= limit, "\(uses.count) uses at once")
        bytes.append(littleEndian: UInt32(uses.count))
        for use in uses {
            bytes.append(littleEndian: use.subscription.value)
            use.reader.append(to: &bytes)
            bytes.append(littleEndian: use.position.value)
        }
    }
}
