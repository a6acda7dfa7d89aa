package import Bytes
package import Records

/// A request for a new administrator's token, from the owner of a node's files. The secret stays with the
/// command, which repeats the request until the token exists.
package struct TokenReset: Equatable, Sendable {
    /// The local node's response. The number is sent on its Unix socket.
    package enum Progress: UInt8, Sendable {
        /// The token is committed, and this node has applied it.
        case done = 0
        case pending = 1
        case noLeader = 2
    }

    package let id: TokenID
    /// SHA-256 of the secret.
    package let secretDigest: [UInt8]

    package init(id: TokenID, secretDigest: [UInt8]) {
        self.id = id
        self.secretDigest = secretDigest
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        id = TokenID(try cursor.integer(bytes))
        // Zero is the author of entries that nobody asked for.
        guard id.value != 0 else { throw ByteDefect(offset: payload.lowerBound) }
        secretDigest = bytes.copy(try cursor.take(Digest.byteCount))
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id.value)
        payload.append(contentsOf: secretDigest)
    }
}
