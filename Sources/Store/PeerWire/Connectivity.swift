import Bytes
package import Records

/// Which peers a node hears, and whether they make progress. Part of `NodeStatus`.
/// Durations stop at `UInt32.max`.
package struct Connectivity: Equatable, Sendable {
    package struct Peer: Equatable, Sendable {
        package let id: NodeID
        /// Since the last frame from the peer; `.max` if there was none since the node started.
        package var silentMilliseconds: UInt32
        /// From a leader: how long the peer has lacked entries without acknowledging any.
        package var stalledMilliseconds: UInt32

        package init(id: NodeID, silentMilliseconds: UInt32, stalledMilliseconds: UInt32 = 0) {
            self.id = id
            self.silentMilliseconds = silentMilliseconds
            self.stalledMilliseconds = stalledMilliseconds
        }
    }

    /// The node's uptime, on its monotonic clock. A reader sees from it that a status is new, and a
    /// restart.
    package var uptimeMilliseconds: UInt64
    /// The log has a change of members that is not applied yet.
    package var isChangingMembers = false
    /// How long the node's archive transfer has fetched nothing; 0 without a transfer.
    package var transferStalledMilliseconds: UInt32 = 0
    package var peers: [Peer]

    package init(uptimeMilliseconds: UInt64, peers: [Peer]) {
        self.uptimeMilliseconds = uptimeMilliseconds
        self.peers = peers
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        uptimeMilliseconds = try cursor.integer(bytes)
        isChangingMembers = try cursor.flag(bytes)
        transferStalledMilliseconds = try cursor.integer(bytes)
        peers = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            peers.append(
                Peer(
                    id: NodeID(try cursor.integer(bytes)),
                    silentMilliseconds: try cursor.integer(bytes),
                    stalledMilliseconds: try cursor.integer(bytes)))
        }
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: uptimeMilliseconds)
        payload.append(isChangingMembers ? 1 : 0)
        payload.append(littleEndian: transferStalledMilliseconds)
        payload.append(littleEndian: UInt32(peers.count))
        for peer in peers {
            payload.append(littleEndian: peer.id.value)
            payload.append(littleEndian: peer.silentMilliseconds)
            payload.append(littleEndian: peer.stalledMilliseconds)
        }
    }
}
