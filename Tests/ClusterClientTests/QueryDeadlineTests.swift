import PeerWire
import Records
import Testing

@testable import ClusterClient

/// Deadlines of queries move while their node makes progress, within a bound.
@Suite struct QueryDeadlineTests {
    private func scan(_ cluster: inout ScriptedCluster, exchange: UInt64) {
        let request = SliceRequest(
            from: .zero, until: nil, form: .rows, byteLimit: 1, filter: EventFilter())
        cluster.client.query(
            .linearizable, .slice(request), exchange: ExchangeID(exchange), now: cluster.now)
    }

    @Test func `a query waits while data arrives from its node, for five deadlines at most`() {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        scan(&cluster, exchange: 1)
        _ = cluster.turn()
        var results: [[String]] = []
        for _ in 0..<10 {
            _ = cluster.turn(after: ScriptedCluster.deadline / 2)
            cluster.client.receiving(from: NodeID(1), now: cluster.now)
            results.append(cluster.delivered())
        }
        let expected: [[String]] = Array(repeating: [], count: 9) + [["1 no rows"]]
        #expect(results == expected)
    }

    @Test func `queued scans wait while others are answered, and time out when that stops`() throws
    {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        for exchange in 1...5 as ClosedRange<UInt64> { scan(&cluster, exchange: exchange) }
        _ = cluster.turn()
        for id in 1...3 as ClosedRange<UInt64> {
            _ = cluster.turn(after: ScriptedCluster.deadline - 1)
            var payload: [UInt8] = []
            Slice(head: RowsHead(id: id, outcome: .found)).append(to: &payload)
            try cluster.client.rows(0..<payload.count, payload.span, from: NodeID(1))
            let sentCount: Int = cluster.turn().count
            let results: [String] = cluster.delivered()
            #expect(sentCount == 1 && results == ["\(id) found "])
        }
        _ = cluster.turn(after: ScriptedCluster.deadline)
        let results: [String] = cluster.delivered()
        #expect(results == ["4 no rows", "5 no rows"])
    }
}
