import Consensus
import Maintenance
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica

/// Requests that wait for the leader, and for each other.
struct AdministrationTests {
    private static let order = CompactionOrder(policy: .latest, sealsFirst: false)

    private func leader() throws -> ScriptedNode {
        var node = try ScriptedNode.withArchive()
        node.sent = []
        return node
    }

    @Test func `estimates do not take the places of others`() throws {
        var node = try leader()
        for id in 1...20 { node.ask(UInt64(id), .estimate(Self.order, from: 0)) }
        node.turn()
        let refused = try node.clusterReplies()
        #expect(refused.map(\.id) == [17, 18, 19, 20])
        #expect(refused.allSatisfy { $0.outcome == .none })
        node.ask(21, .members)
        node.turn()
        node.acknowledge()
        #expect(try node.clusterReplies().map(\.id) == [21])
        try node.settle()
        #expect(try node.clusterReplies().map(\.id) == Array(1...16))
    }

    @Test func `the next estimate begins when the client of the first one is gone`() throws {
        var node = try leader()
        let other = ClientID(71)
        node.replica.clientConnected(other, &node.current)
        node.replica.cluster(
            ClusterCommand(
                id: 1, author: ScriptedNode.administrator, action: .estimate(Self.order, from: 0)),
            from: other, &node.current)
        node.ask(2, .estimate(Self.order, from: 0))
        node.turn()
        node.acknowledge()
        #expect(node.replica.administration.estimate != nil)
        node.replica.clientGone(other)
        #expect(node.replica.administration.givenUpPlans == 1)
        try node.settle()
        #expect(try node.clusterReplies().map(\.id) == [2])
        #expect(node.replica.administration.givenUpPlans == 0)
    }
}
