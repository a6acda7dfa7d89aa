import PeerWire
import Records

/// The protocol versions that the other nodes last announced.
struct Speakers {
    private var nodes: [(id: NodeID, versions: ClosedRange<UInt16>)] = []

    mutating func note(_ handshake: Handshake) {
        guard let node = handshake.node else { return }
        nodes.removeAll { $0.id == node }
        nodes.append((node, handshake.versions))
    }

    func versions(of node: NodeID) -> ClosedRange<UInt16>? {
        nodes.first { $0.id == node }?.versions
    }

    /// Whether a handshake with the node has succeeded since this one started.
    func hasMet(_ node: NodeID) -> Bool { versions(of: node) != nil }
}
