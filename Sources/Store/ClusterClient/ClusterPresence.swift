import PeerWire
import Records

// Nodes count the gateways that reach them, so that a leader which gateways miss can hand over.

extension ClusterClient {
    /// Tells each node that this loop hears it, when that is due. It needs no deadline of its own:
    /// the statuses of these nodes cause enough turns.
    mutating func reportPresence(now: Instant) {
        guard now >= nextPresence, let presence else { return }
        nextPresence = now.advanced(byNanoseconds: GatewayPresence.periodNanoseconds)
        for node in nodes where node.isOpen && node.status != nil {
            send(.gatewayPresence, to: node.id) { presence.append(to: &$0) }
        }
    }
}
