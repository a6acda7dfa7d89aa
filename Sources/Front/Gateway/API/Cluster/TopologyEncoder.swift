import ClusterClient
import JSON
import PeerWire
import Records

/// `ClusterTopology` as members of `GET /v1/cluster` and as metrics. What is unknown is left out
/// or null.
enum TopologyEncoder {
    /// The members about the whole cluster.
    static func append(
        _ topology: ClusterTopology, _ object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        if let leader = topology.unreachedLeader {
            object.member("unreached_leader", UInt64(leader.value), to: &output)
        }
        if let report = topology.leader?.connectivity {
            object.member("members_changing", report.isChangingMembers, to: &output)
        }
        let tolerance = topology.tolerance
        object.name("survives_node_loss", to: &output)
        if let survives = tolerance.survives {
            JSONWriter.append(survives, to: &output)
        } else {
            JSONWriter.appendNull(to: &output)
        }
        object.name("critical_nodes", to: &output)
        append(tolerance.critical, to: &output)
    }

    /// The members about one node.
    static func append(
        _ node: ClusterClient.Node, in topology: ClusterTopology,
        _ object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        let peers = topology.members.map(\.id).filter { $0 != node.id }
        object.name("hears", to: &output)
        append(peers.filter { topology.hears(node.id, $0) == true }, to: &output)
        object.name("does_not_hear", to: &output)
        append(peers.filter { topology.hears(node.id, $0) == false }, to: &output)
        if let answers = topology.answersLeader(node.id) {
            object.member("answers_leader", answers, to: &output)
        }
        if let milliseconds = topology.stalledMilliseconds(node.id) {
            object.member("stalled", topology.isStalled(node.id) == true, to: &output)
            object.member("no_progress_ms", UInt64(milliseconds), to: &output)
        }
        if let report = node.status?.connectivity {
            object.member("uptime_ms", report.uptimeMilliseconds, to: &output)
        }
    }

    private static func append(_ nodes: [NodeID], to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for node in nodes {
            array.element(to: &output)
            JSONWriter.append(UInt64(node.value), to: &output)
        }
        array.close(to: &output)
    }

    // MARK: Metrics

    static func appendMetrics(_ topology: ClusterTopology, to text: inout Exposition) {
        text.one(
            "daybook_gateway_leader_unreached", "gauge",
            "1 while nodes hear a leader that the gateway does not reach.",
            topology.unreachedLeader == nil ? 0 : 1)
        text.metric(
            "daybook_cluster_survives_node_loss", "gauge",
            "Whether events are still taken after the loss of any one node.")
        if let survives = topology.tolerance.survives { text.sample("", survives ? 1 : 0) }
        let members = topology.members.map(\.id)
        text.metric(
            "daybook_member_answers_leader", "gauge", "Whether the leader gets its responses.")
        for id in members {
            guard let answers = topology.answersLeader(id) else { continue }
            text.sample("{node=\"\(id)\"}", answers ? 1 : 0)
        }
        text.metric(
            "daybook_member_no_progress_seconds", "gauge",
            "How long the member has lagged without progress.")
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

    /// What a node says of its own links, for its own `/metrics`.
    static func appendLinks(of status: NodeStatus, to text: inout Exposition) {
        beginLinks(&text)
        for peer in status.connectivity?.peers ?? [] {
            let hears = peer.silentMilliseconds < ClusterTopology.silenceMilliseconds
            text.sample("{node=\"\(status.node)\",peer=\"\(peer.id)\"}", hears ? 1 : 0)
        }
    }

    private static func beginLinks(_ text: inout Exposition) {
        text.metric("daybook_node_hears_peer", "gauge", "Whether the peer's frames arrive.")
    }
}
