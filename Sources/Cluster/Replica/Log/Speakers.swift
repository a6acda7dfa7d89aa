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

    func knowsProbes(_ node: NodeID) -> Bool { version(of: node) >= .v6 }

    /// The protocol version for frames to the node; the oldest until it announces its versions.
    func version(of node: NodeID) -> PeerVersion {
        versions(of: node).flatMap { PeerVersion(common: $0) } ?? .v3
    }
}
