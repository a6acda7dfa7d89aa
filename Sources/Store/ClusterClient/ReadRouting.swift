package import PeerWire
package import Records

// Chooses the node for each read.
//
// Invariants:
// - a read that is not linearizable goes only to a node that has applied every known erasure
// - a node that lags gets only stale reads, and only while there is no leader and no current node
// - a follower of an older release gets no query that its protocol cannot express

extension NodeStatus {
    /// A follower whose state is older than this gets no reads while another node can take them.
    static let currentMilliseconds: UInt32 = 2_000

    /// The last time at which the node had every acknowledged change to tokens, users and other
    /// access data; nil if unknown. `time` is when this status was made. Contact with a leader does
    /// not suffice, because the node may still be catching up.
    package func currentAt(madeAt time: Instant) -> Instant? {
        let known: UInt32? = staleMilliseconds == .max ? nil : staleMilliseconds
        guard let milliseconds = known ?? (serves ? heardMilliseconds : nil) else { return nil }
        let age: UInt64 = UInt64(milliseconds) * 1_000_000
        return age < time.nanoseconds ? Instant(nanoseconds: time.nanoseconds - age) : nil
    }
}

extension ClusterClient.Node {
    /// Whether the link's protocol can express the query.
    func understands(_ query: Query) -> Bool {
        guard case .slice(let slice) = query.subject else { return true }
        if slice.export.isParquet, version?.makesParquet == false { return false }
        return slice.filter.spoken <= version ?? .newest
    }
}

extension ClusterClient {
    /// Chooses a node for the read, making the read linearizable if necessary; nil if none is
    /// eligible.
    func reader(of pending: inout PendingQuery, leader: NodeID?) -> NodeID? {
        switch pending.query.consistency {
        case .linearizable: return leader
        case .stale:
            if let follower = currentFollower(for: pending.query, having: .zero, but: leader) {
                return follower
            }
            if leader == nil { return mostRecentNode }
        case .after(let sequence) where pending.goesAnywhere:
            if let follower = currentFollower(for: pending.query, having: sequence, but: leader) {
                return follower
            }
            pending.makeLinearizable()
        case .after: break
        }
        if let leader, !hasAppliedErasures(leader) { pending.makeLinearizable() }
        return leader
    }

    func hasAppliedErasures(_ id: NodeID) -> Bool {
        nodes.first { $0.id == id }?.status?.applied ?? .zero >= erasedThrough
    }

    private func canRead(_ node: Node) -> Bool {
        node.isOpen && !node.isRefusing && hasAppliedErasures(node.id)
    }

    /// An up-to-date follower that supports the query and has applied everything before `sequence`.
    private func currentFollower(
        for query: Query, having sequence: Sequence, but leader: NodeID?
    ) -> NodeID? {
        nodes.first { node in
            guard node.id != leader, canRead(node), let status = node.status else { return false }
            return status.nextSequence >= sequence
                && status.staleMilliseconds <= NodeStatus.currentMilliseconds
                && node.understands(query)
        }?.id
    }

    /// The readable node with the highest applied index.
    private var mostRecentNode: NodeID? {
        nodes.filter(canRead).max { $0.status?.applied ?? .zero < $1.status?.applied ?? .zero }?.id
    }
}
