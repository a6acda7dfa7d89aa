import ClusterClient
import Crypto
import Records

extension ClusterClient {
    /// A client of the nodes 1 to 3 with open links to `nodes`. It has heard no status yet.
    static func connected(to nodes: [UInt32] = [1, 2, 3]) -> ClusterClient {
        var client = ClusterClient(
            nodes: [NodeID(3), NodeID(1), NodeID(2)], deadlineNanoseconds: 1_000,
            key: [UInt8](repeating: 1, count: KeyStream.keyByteCount))
        for node in nodes { client.opened(NodeID(node)) }
        return client
    }
}
