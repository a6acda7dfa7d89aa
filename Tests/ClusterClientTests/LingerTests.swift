import PeerWire
import Records
import Testing

@testable import ClusterClient

@Suite struct LingerTests {
    enum Cause: CaseIterable { case flush, post, bytes, time }

    enum Release: CaseIterable { case receipts, post, time }

    private func withLeader() -> ScriptedCluster {
        var cluster = ScriptedCluster()
        cluster.client = ClusterClient(
            nodes: [NodeID(2)], deadlineNanoseconds: 5_000_000_000, key: Array(1...32))
        cluster.client.opened(NodeID(2))
        cluster.lead(2, term: 1)
        return cluster
    }

    @Test(arguments: Release.allCases)
    func `bulk events wait for the round before, but not for a distant leader`(
        until release: Release
    ) throws {
        var cluster = withLeader()
        for id in ["a", "b", "c"] {
            cluster.append(id, expectsMore: true)
            cluster.client.flush()
            #expect(try cluster.submits().map(\.ids) == (id == "a" ? [["a"]] : []))
        }
        switch release {
        case .receipts: try cluster.answer(1, .decided, from: 2, count: 1)
        case .post: cluster.append("d")
        case .time:
            cluster.now = cluster.now.advanced(byNanoseconds: ClusterLimits.lingerNanoseconds)
            #expect(cluster.client.nextDeadline() == cluster.now)
        }
        #expect(try cluster.submits().map { $0.ids.prefix(2) } == [["b", "c"]])
    }

    @Test(arguments: Cause.allCases)
    func `bulk events of several turns leave together`(after cause: Cause) throws {
        var cluster = withLeader()
        for id in ["a", "b"] {
            cluster.append(id, expectsMore: true)
            #expect(try cluster.submits() == [])
        }
        switch cause {
        case .flush: cluster.client.flush()
        case .post: cluster.append("c")
        case .bytes:
            for _ in 0..<(ClusterLimits.lingerBytes / ScriptedCluster.record("c").count) {
                cluster.append("c", expectsMore: true)
            }
        case .time: cluster.now = try #require(cluster.client.nextDeadline())
        }
        #expect(try cluster.submits().map { $0.ids.prefix(2) } == [["a", "b"]])
    }
}
