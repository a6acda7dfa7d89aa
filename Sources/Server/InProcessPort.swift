import Linux
import PeerWire
import Records
import Synchronization

/// The socket pairs by which the gateway of `serve` connects to its own node.
///
/// A connection waits here while the node opens or repairs its files. The gateway opens no other
/// meanwhile, so at most one for each of its loops waits.
final class InProcessPort: Sendable {
    /// The facts that the node's status lacks.
    struct Facts: Sendable {
        /// The members at the end of the node's log. After a start its status has those of the last
        /// seal, until a leader is elected.
        var newest: (index: LogIndex, members: [NodeStatus.Member])?
        /// Set while the node opens no connections, because no member has reached it.
        var silentSince: Instant?
    }

    let facts: Locked<Facts> = .init(Facts())
    /// Whether the node may connect to its peers. Members connect to the address in the log, so a
    /// copy of the host's disk on another machine is never reached, and never speaks for the original.
    let maySpeak: Atomic<Bool> = .init(false)
    let node: NodeID
    /// The node's ends, until it accepts them.
    let waiting: Mailbox<GatewayLoops.HandedSocket>

    init(node: NodeID) throws(SystemError) {
        self.node = node
        waiting = try Mailbox()
    }

    /// Returns the gateway's end of a new connection.
    func connect(token: UInt64, poller: Poller) throws -> FrameConnection {
        try StreamSocket.pair().split { nodeEnd, gatewayEnd in
            let connection = try FrameConnection(
                socket: gatewayEnd, token: token, isConnecting: true, poller: poller)
            waiting.put(GatewayLoops.HandedSocket(nodeEnd))
            return connection
        }
    }

    func accept(into connections: NodeConnections) throws(SystemError) {
        var ends: [GatewayLoops.HandedSocket] = []
        waiting.take(into: &ends)
        for end in ends {
            if let socket = end.take() { try connections.adopt(socket) }
        }
    }
}
