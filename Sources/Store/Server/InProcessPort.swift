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
        /// Set during the node's `StartSilence`.
        var silentSince: Instant?
    }

    let facts: Locked<Facts> = .init(Facts())
    /// Set while the gateway knows that a peer hears the original of this silent node.
    let isCopy: Atomic<Bool> = .init(false)
    private let storedEnd: Atomic<UInt64> = .init(.max)
    let node: NodeID
    /// The node's ends, until it accepts them.
    let waiting: Mailbox<GatewayLoops.HandedSocket>

    init(node: NodeID) throws(SystemError) {
        self.node = node
        waiting = try Mailbox()
    }

    /// The sequence after the node's last entry; nil until the log is open. The status has only that of the
    /// applied entries, which after a start is the last seal's until a leader is elected.
    var logEnd: UInt64? {
        get {
            let end = storedEnd.load(ordering: .relaxed)
            return end == .max ? nil : end
        }
        set { storedEnd.store(newValue ?? .max, ordering: .relaxed) }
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
