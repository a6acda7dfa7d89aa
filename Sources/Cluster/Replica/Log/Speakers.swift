import PeerWire
import Records

/// What the other nodes speak, as they said last.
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

    /// What frames to the node are written in: the oldest while it has not said what it speaks.
    func version(of node: NodeID) -> PeerVersion {
        versions(of: node).flatMap { PeerVersion(common: $0) } ?? .v3
    }
}
