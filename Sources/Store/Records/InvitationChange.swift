package import Bytes

/// The right of one host to fetch the cluster's keys, and to join as one node.
package struct InvitationRow: Equatable, Sendable {
    package static let lifetimeMicroseconds: Int = 3_600_000_000

    package let node: NodeID
    /// SHA-256 of the secret in the printed line.
    package let secretDigest: Digest
    /// The end of fetching. The learner is promoted however long it takes to catch up.
    package var expiresAt: Timestamp
    /// SHA-256 of the key of the host that fetched first.
    package var keyDigest: Digest?

    package init(node: NodeID, secretDigest: Digest, expiresAt: Timestamp) {
        self.node = node
        self.secretDigest = secretDigest
        self.expiresAt = expiresAt
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        node = NodeID(try cursor.integer(bytes))
        secretDigest = try Digest(&cursor, bytes)
        guard let time = try cursor.optionalTime(bytes) else {
            throw ByteDefect(offset: cursor.offset - 8)
        }
        expiresAt = time
        keyDigest = try cursor.flag(bytes) ? Digest(&cursor, bytes) : nil
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: node.value)
        secretDigest.append(to: &bytes)
        bytes.append(optional: expiresAt)
        bytes.append(keyDigest == nil ? 0 : 1)
        keyDigest?.append(to: &bytes)
    }
}

/// A change of the cluster's invitations. From `LogRules.v6` on.
package enum InvitationChange: Equatable, Sendable {
    /// The `written_by` of the events that an invitation causes.
    package static let writer: String = "invitation"

    /// Replaces the node's earlier invitation.
    case create(InvitationRow)
    case fetch(NodeID, secretDigest: Digest, keyDigest: Digest)
    /// No command has it: it follows from the entry that promotes or removes the node.
    case end(NodeID)

    package var node: NodeID {
        switch self {
        case .create(let row): row.node
        case .fetch(let node, _, _), .end(let node): node
        }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 0: self = .create(try InvitationRow(&cursor, bytes))
        case 1:
            self = .fetch(
                NodeID(try cursor.integer(bytes)), secretDigest: try Digest(&cursor, bytes),
                keyDigest: try Digest(&cursor, bytes))
        case 2: self = .end(NodeID(try cursor.integer(bytes)))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .create(let row):
            bytes.append(0)
            row.append(to: &bytes)
        case .fetch(let node, let secretDigest, let keyDigest):
            bytes.append(1)
            bytes.append(littleEndian: node.value)
            secretDigest.append(to: &bytes)
            keyDigest.append(to: &bytes)
        case .end(let node):
            bytes.append(2)
            bytes.append(littleEndian: node.value)
        }
    }
}
