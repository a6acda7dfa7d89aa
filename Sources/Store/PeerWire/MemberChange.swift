internal import Bytes
package import Records

/// What is to become of one member.
package enum MemberChange: Equatable, Sendable {
    /// A member is to be there, at this address: a learner, if it was none.
    case add(NodeID, address: String)
    /// A member is to be reached at this address from now on.
    case move(NodeID, address: String)
    /// It is to be a voter.
    case promote(NodeID)
    /// It is to be none.
    case remove(NodeID)

    package var node: NodeID {
        switch self {
        case .add(let node, _), .move(let node, _), .promote(let node), .remove(let node): node
        }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let kind = try cursor.integer(bytes, as: UInt8.self)
        let node = NodeID(try cursor.integer(bytes))
        switch kind {
        case 1 where node.value > 0: self = .add(node, address: try Self.address(&cursor, bytes))
        case 2: self = .promote(node)
        case 3: self = .remove(node)
        case 4: self = .move(node, address: try Self.address(&cursor, bytes))
        default: throw ByteDefect(offset: cursor.offset - 5)
        }
    }

    private static func address(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> String {
        let offset = cursor.offset
        let address = try cursor.text(bytes)
        guard address.utf8.count <= Limits.shortStringBytes else {
            throw ByteDefect(offset: offset)
        }
        return address
    }

    func append(to payload: inout [UInt8]) {
        switch self {
        case .add(let node, let address):
            payload.append(1)
            payload.append(littleEndian: node.value)
            payload.append(counted: address)
        case .promote(let node):
            payload.append(2)
            payload.append(littleEndian: node.value)
        case .remove(let node):
            payload.append(3)
            payload.append(littleEndian: node.value)
        case .move(let node, let address):
            payload.append(4)
            payload.append(littleEndian: node.value)
            payload.append(counted: address)
        }
    }
}

/// All members, as the leader knows them.
package struct MemberReport: Equatable, Sendable {
    /// The entry that set them.
    package let index: LogIndex
    /// Where the leader's log ends.
    package let lastIndex: LogIndex
    package var members: [NodeStatus.Member]
    /// After a removal: the revoked tokens of that host. From `PeerVersion.v11` on.
    package var hostTokens: [TokenID] = []

    package init(index: LogIndex, lastIndex: LogIndex, members: [NodeStatus.Member]) {
        self.index = index
        self.lastIndex = lastIndex
        self.members = members
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        index = LogIndex(try cursor.integer(bytes))
        lastIndex = LogIndex(try cursor.integer(bytes))
        var members: [NodeStatus.Member] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            members.append(try NodeStatus.Member(&cursor, bytes))
        }
        self.members = members
        guard cursor.remaining > 0 else { return }
        let count: UInt32 = try cursor.integer(bytes)
        guard count > 0 else { throw ByteDefect(offset: cursor.offset - 4) }
        for _ in 0..<count { hostTokens.append(TokenID(try cursor.integer(bytes))) }
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: index.value)
        payload.append(littleEndian: lastIndex.value)
        payload.append(littleEndian: UInt32(members.count))
        for member in members { member.append(to: &payload) }
        guard !hostTokens.isEmpty else { return }
        payload.append(littleEndian: UInt32(hostTokens.count))
        for id in hostTokens { payload.append(littleEndian: id.value) }
    }
}
