import PeerWire
import Records
import Testing

@testable import ClusterClient

@Suite struct QueryLimitTests {
    @Test(arguments: [false, true])
    func `a query is given up at its caller's limit, whether it was sent or not`(hasLeader: Bool) {
        var cluster = ScriptedCluster()
        if hasLeader { cluster.lead(1, term: 1) }
        let request = SliceRequest(
            from: .zero, until: nil, form: .count, byteLimit: 1_024, filter: EventFilter())
        cluster.client.query(
            .linearizable, .slice(request), until: cluster.now.advanced(byNanoseconds: 100),
            exchange: ExchangeID(7), now: cluster.now)
        _ = cluster.turn(after: 99)
        #expect(cluster.delivered().isEmpty)
        _ = cluster.turn(after: 1)
        #expect(cluster.delivered() == ["7 no rows"])
    }
}
