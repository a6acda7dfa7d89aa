import PeerWire
import Records
import Testing

@testable import ClusterClient

struct StalledSlicesTests {
    @Test(arguments: [(UInt16(5), UInt64(9), UInt64(2)), (5, 7, 7), (6, 9, 9)])
    func `a read that stalls on a node of protocol 5 is ended`(
        version: UInt16, next: UInt64, expected: UInt64
    ) throws {
        var cluster = ScriptedCluster()
        cluster.client.opened(NodeID(1), speaking: 3...version)
        cluster.lead(1, term: 1)
        var request = SliceRequest(
            from: Sequence(2), until: Sequence(9), form: .rows, byteLimit: 9, filter: EventFilter())
        request.isFalling = true
        request.filter.uniqueID = [0x61]
        request.filter.recordedSince = Timestamp(microseconds: 1)
        cluster.client.query(
            .linearizable, .slice(request), exchange: ExchangeID(1), now: cluster.now)
        _ = cluster.turn()
        var slice = Slice(head: RowsHead(id: 1, outcome: .found))
        (slice.head.next, slice.head.end) = (Sequence(next), Sequence(20))
        var payload: [UInt8] = []
        slice.append(to: &payload)
        try cluster.client.rows(0..<payload.count, payload.span, from: NodeID(1))
        slice.head.next = Sequence(expected)
        #expect(cluster.client.deliveries.count == 1)
        guard case .slice(_, let delivered) = cluster.client.deliveries.first else {
            Issue.record("no slice")
            return
        }
        #expect(delivered == slice)
    }
}
