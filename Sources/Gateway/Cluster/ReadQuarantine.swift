import PeerWire
package import Records

// Invariant: a read that crashed a node is sent to no other while that node is down.

/// Reads that crashed a node. Every node runs the same code on the same log, so the next one would
/// crash too, and a client that retries would take the majority.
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

    /// Forgets the crashes of nodes that have recovered, or are no members any more.
    mutating func expire(_ nodes: [ClusterClient.Node], now: Instant) {
        for index in crashes.indices where crashes[index].wasLost && crashes[index].linkedAt == nil
        {
            let isLinked = nodes.contains { $0.id == crashes[index].node && $0.isOpen }
            if isLinked { crashes[index].linkedAt = now }
        }
        crashes.removeAll { crash in
            !nodes.contains { $0.id == crash.node }
                || now.nanoseconds(since: crash.linkedAt ?? now) >= Self.recoveryNanoseconds
        }
    }

    /// The node that this read crashed; nil when it may be sent.
    func node(crashedBy subject: Query.Subject) -> NodeID? {
        let read = ReadFingerprint(subject)
        return crashes.last { $0.read == read }?.node
    }
}

extension Refusal {
    /// For a read in quarantine.
    package init(readCrashed node: NodeID) {
        self.init(
            .applicationCrash,
            "This read crashed node \(node), which is a bug in Daybook. To protect the other nodes, "
                + "reads with the same filters are refused until that node has been back for a "
                + "minute. Do not repeat it: change the filters, and report the line "
                + "\"event=crashed\" of the node's log.")
    }
}
