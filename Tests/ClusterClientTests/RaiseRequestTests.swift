import PeerWire
import Records
import Testing

@testable import ClusterClient

struct RaiseRequestTests {
    private func request(of node: UInt32, _ cluster: inout ScriptedCluster) -> [String] {
        cluster.client.requestRaise(of: NodeID(node), author: TokenID(1), now: cluster.now)
        return cluster.turn().map { "\($0.node) \($0.1)" }
    }

    @Test func `a leader of the previous release is asked again only after a pause`() {
        var cluster = ScriptedCluster()
        let previous = LogRules.minimum.spoken.rawValue
        cluster.client.opened(NodeID(1), speaking: 3...previous)
        #expect(request(of: 1, &cluster) == ["1 clusterCommand"])
        #expect(request(of: 1, &cluster) == [])
        cluster.now = cluster.now.advanced(byNanoseconds: 2_000_000_000)
        #expect(request(of: 1, &cluster) == ["1 clusterCommand"])
    }

    @Test
    func `the request never reaches a leader of this release, which would finish the upgrade`() {
        var cluster = ScriptedCluster()
        #expect(request(of: 2, &cluster) == [])
        cluster.client.opened(NodeID(1), speaking: 3...LogRules.minimum.spoken.rawValue)
        #expect(request(of: 1, &cluster) == ["1 clusterCommand"])
        cluster.client.lost(NodeID(1))
        cluster.client.opened(NodeID(1))
        cluster.lead(1, term: 2, rules: .minimum)
        #expect(cluster.turn().isEmpty)
    }
}
