import ClusterClient
import Diagnosis
import PeerWire
import Records

/// `ClusterTopology` as members of `GET /v1/cluster` and as metrics. What is unknown is left out
/// or null.
enum TopologyEncoder {
    /// The members about the whole cluster.
    static func add(_ topology: ClusterTopology, to view: inout ClusterView) {
        view.unreachedLeader = topology.unreachedLeader.map(number)
        view.isChangingMembers = topology.leader?.connectivity?.isChangingMembers
        let tolerance = topology.tolerance
        view.survivesNodeLoss = tolerance.survives
        view.criticalNodes = tolerance.critical.map(number)
    }

    /// The members about one node.
    static func add(
        _ node: ClusterClient.Node, in topology: ClusterTopology, to view: inout NodeView
    ) {
        let peers = topology.members.map(\.id).filter { $0 != node.id }
        view.hears = peers.filter { topology.hears(node.id, $0) == true }.map(number)
        view.doesNotHear = peers.filter { topology.hears(node.id, $0) == false }.map(number)
        view.answersLeader = topology.answersLeader(node.id)
        if let milliseconds = topology.stalledMilliseconds(node.id) {
            view.isStalled = topology.isStalled(node.id) == true
            view.noProgressMilliseconds = UInt64(milliseconds)
        }
        view.uptimeMilliseconds = node.status?.connectivity?.uptimeMilliseconds
    }

    private static func number(_ node: NodeID) -> UInt64 { UInt64(node.value) }

    // MARK: Metrics

    static func appendMetrics(_ topology: ClusterTopology, to text: inout Exposition) {
        text.one(
            "daybook_gateway_leader_unreached", "gauge",
            "1 while nodes hear a leader that the gateway does not reach.",
            topology.unreachedLeader == nil ? 0 : 1)
        text.metric(
            "daybook_cluster_survives_node_loss", "gauge",
            "Whether events are still accepted after the loss of any one node. Missing while unknown."
        )
        if let survives = topology.tolerance.survives { text.sample("", survives ? 1 : 0) }
        let members = topology.members.map(\.id)
        text.metric(
            "daybook_member_answers_leader", "gauge",
            "Whether the leader gets its responses. Missing without a leader.")
        for id in members {
            guard let answers = topology.answersLeader(id) else { continue }
            text.sample("{node=\"\(id)\"}", answers ? 1 : 0)
        }
        text.metric(
            "daybook_member_no_progress_seconds", "gauge",
            "How long the member has lagged without progress. Missing without a leader.")
        for id in members {
            guard let milliseconds = topology.stalledMilliseconds(id) else { continue }
            text.sample("{node=\"\(id)\"}", UInt64(milliseconds / 1_000))
        }
        beginLinks(&text)
        for id in members {
            for peer in members where peer != id {
                guard let hears = topology.hears(id, peer) else { continue }
                text.sample("{node=\"\(id)\",peer=\"\(peer)\"}", hears ? 1 : 0)
            }
        }
    }

    /// Appends the state of a node's links to its own `/metrics`.
    static func appendLinks(of status: NodeStatus, to text: inout Exposition) {
        beginLinks(&text)
        for peer in status.connectivity?.peers ?? [] {
            let hears = peer.silentMilliseconds < ClusterTopology.silenceMilliseconds
            text.sample("{node=\"\(status.node)\",peer=\"\(peer.id)\"}", hears ? 1 : 0)
        }
    }

    private static func beginLinks(_ text: inout Exposition) {
        text.metric(
            "daybook_node_hears_peer", "gauge",
            "Whether the peer's frames arrive. Missing while unknown.")
    }
}
