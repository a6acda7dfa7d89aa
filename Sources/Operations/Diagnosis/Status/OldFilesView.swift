/// Says whether the nodes have deleted the files that compactions and erasures have replaced. Learners
/// count like voters. Nodes that do not answer, and set-aside stores, are not judged.
package struct OldFilesView: StatusObject {
    /// A node that answers and still has old files.
    package struct Pending: StatusObject {
        package var node: UInt64 = 0
        package var reason: String?

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("node", &node)
            coder.optional("reason", &reason)
        }
    }

    /// Every node that answers has the files of the last compaction, and no old one.
    package var areGone: Bool = false
    /// The erasures up to this entry have left those nodes' files; nil while that is unknown.
    package var erasedThrough: UInt64?
    package var pending: [Pending] = []

    package init() {}

    package init(of cluster: ClusterView) {
        for node in cluster.nodes where node.isReachable {
            if node.compactedThrough >= cluster.compactedThrough, node.storage.compaction.isSettled
            {
                continue
            }
            var row = Pending()
            (row.node, row.reason) = (node.id, Self.reason(node))
            pending.append(row)
        }
        areGone = cluster.compaction != nil && cluster.leader != nil && pending.isEmpty
        // A leader that does not serve yet may not have applied an erasure.
        guard areGone, cluster.serves else { return }
        if cluster.compaction?.pendingErasures == 0 {
            erasedThrough = cluster.node(cluster.leader)?.applied
        } else if let oldest = cluster.retention?.oldestPendingErasure, oldest > 0 {
            erasedThrough = oldest - 1
        }
    }

    private static func reason(_ node: NodeView) -> String? {
        if node.answersLeader == false { return "it does not answer the leader" }
        if node.storage.shortage != nil, let need = RoomAdvice.need(of: node) {
            return "it \(need)"
        }
        if node.isTransferring { return "it is catching up" }
        return node.storage.isLow ? "its disk is full" : nil
    }

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("gone", &areGone)
        coder.optional("erased_through", &erasedThrough)
        coder.member("pending", &pending)
    }
}
