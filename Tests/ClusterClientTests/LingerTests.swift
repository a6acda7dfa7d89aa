import Records
import Testing

@testable import ClusterClient

@Suite struct LingerTests {
    enum Cause: CaseIterable { case flush, post, bytes, time }

    @Test(arguments: Cause.allCases)
    func `bulk events of several turns leave together`(after cause: Cause) throws {
        var cluster = ScriptedCluster()
        cluster.client = ClusterClient(
            nodes: [NodeID(2)], deadlineNanoseconds: 5_000_000_000, key: Array(1...32))
        cluster.client.opened(NodeID(2))
        cluster.lead(2, term: 1)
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
