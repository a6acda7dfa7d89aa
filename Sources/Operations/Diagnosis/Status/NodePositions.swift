// The rules for what may be said of a node: its position counts only if the serving leader has
// confirmed it. A new leader counts every follower's log as empty until that follower responds.

extension ClusterView {
    /// The entries that the node's disk lacks; nil if the leader has not confirmed that.
    package func confirmedLag(of node: NodeView) -> UInt64? {
        serves && durableIndex(of: node) > 0 ? node.lagEntries.flatMap(\.self) : nil
    }

    /// A follower's report may be newer than the leader's, from which the positions come.
    private var leaderCommit: UInt64 { node(leader)?.commit ?? commit }

    /// Whether the node's disk is known to have every acknowledged event.
    func hasAllEvents(_ node: NodeView) -> Bool {
        confirmedLag(of: node) != nil && durableIndex(of: node) >= leaderCommit
    }

    /// The sequence before which the node's disk is known to have all events.
    func confirmedSequence(of node: NodeView) -> UInt64? {
        if hasAllEvents(node) { return nextSequence }
        let isStored = node.isReachable && node.applied <= durableIndex(of: node)
        return confirmedLag(of: node) != nil && isStored ? node.nextSequence : nil
    }

    /// Whether the gateway or other nodes are in contact with the node.
    func isRunning(_ node: NodeView) -> Bool {
        node.isReachable || node.answersLeader ?? !listeners(of: node.id).isEmpty
    }

    /// Without a leader, this gateway may be the one that is cut off, so it calls no node down.
    func isDown(_ node: NodeView) -> Bool { serves && !isRunning(node) && !node.awaitsJoin }
}
