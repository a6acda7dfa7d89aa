import PeerWire
import Records

// Invariants:
// - a read that crashed a node is sent to no other while that node is down
// - a read that crashed twice is not sent again

/// Reads that crashed a node. Every node runs the same code on the same log, so the next one would
/// crash too, and a client that retries would take the majority.
///
/// A lost link looks the same after `kill -9`, so the node's signal handler sends the fingerprint of
/// its current read.
struct ReadQuarantine {
    /// How long the node has to be linked again before the read gets another try.
    static let recoveryNanoseconds: UInt64 = 60_000_000_000
    /// Reads that are remembered. Beyond it the oldest is forgotten.
    static let limit = 256

    private struct Crash {
        let read: ReadFingerprint
        let node: NodeID
        /// Set when the node's link is lost, which follows its report within moments.
        var wasLost = false
        /// Since when the node is linked again.
        var linkedAt: Instant?
        /// The node has recovered, or is no member any more.
        var isOver = false
    }

    private var crashes: [Crash] = []

    var isEmpty: Bool { crashes.isEmpty }

    mutating func add(_ read: ReadFingerprint, crashing node: NodeID) {
        if crashes.count == Self.limit { crashes.removeFirst() }
        crashes.append(Crash(read: read, node: node))
    }

    mutating func lost(_ node: NodeID) {
        for index in crashes.indices where crashes[index].node == node {
            crashes[index].wasLost = true
            crashes[index].linkedAt = nil
        }
    }

    /// Notes which nodes have recovered, or are no members any more.
    mutating func expire(_ nodes: [ClusterClient.Node], now: Instant) {
        for (index, crash) in crashes.enumerated() where !crash.isOver {
            guard let node = nodes.first(where: { $0.id == crash.node }) else {
                crashes[index].isOver = true
                continue
            }
            guard crash.wasLost, node.isOpen else { continue }
            let linkedAt = crash.linkedAt ?? now
            crashes[index].linkedAt = linkedAt
            crashes[index].isOver = now.nanoseconds(since: linkedAt) >= Self.recoveryNanoseconds
        }
    }

    /// The node that this read crashed last; nil when it may be sent.
    func node(crashedBy subject: Query.Subject) -> NodeID? {
        let read = ReadFingerprint(subject)
        let own = crashes.filter { $0.read == read }
        guard let last = own.last, own.count > 1 || !last.isOver else { return nil }
        return last.node
    }
}
