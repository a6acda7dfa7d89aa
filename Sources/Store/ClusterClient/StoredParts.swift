package import Bytes
package import PeerWire
package import Records

// Parts of a `ReadAhead` that arrive as stored entries. The owner of the client renders them, and the
// reader gets an ordinary slice.

/// A node's stored entries, and the request whose rows are to be rendered from them.
package struct StoredPart: Sendable {
    package let request: SliceRequest
    package let slice: StoredSlice
}

extension ClusterClient {
    /// Handles a `storedRows` frame. The caller passes the rows of the part to `rendered`; nil if nobody
    /// waits for them.
    package mutating func storedRows(
        _ payload: Range<Int>, _ bytes: Span<UInt8>, from node: NodeID
    ) throws(ByteDefect) -> StoredPart? {
        let slice = try StoredSlice(payload, bytes)
        guard let pending = queries[slice.head.id] else { return nil }
        guard case .slice(let request) = pending.query.subject, request.takesStored else {
            throw ByteDefect(offset: payload.lowerBound)
        }
        guard acceptAnswer(slice.head, to: pending, from: node) else { return nil }
        queries.remove(slice.head.id)
        guard readAhead?.beginRendering(slice) == true else { return nil }
        return StoredPart(request: request, slice: slice)
    }

    /// Takes the rows of the part with this query id; nil if its entries were damaged, or no worker had
    /// time. The node is then asked for rows, so that it finds and repairs any damage. The same happens after
    /// an erasure, which the part may lack.
    package mutating func rendered(_ slice: Slice?, of id: UInt64) {
        guard let exchange = readAhead?.exchange else { return }
        if let slice, readAhead?.erasedThrough == erasedThrough {
            readAhead?.store(.slice(exchange, slice), of: id)
        } else {
            readAhead?.requestRows(insteadOf: id)
        }
    }
}
