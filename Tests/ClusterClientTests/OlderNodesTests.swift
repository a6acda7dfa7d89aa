import PeerWire
import Records
import Testing

@testable import ClusterClient

/// Tests of queries to nodes that predate slices. Remove them when those lose support.
struct OlderNodesTests {
    @Test(arguments: [Query.Consistency.stale, .after(.zero)])
    func `an older follower is passed over for a read that it does not know`(
        consistency: Query.Consistency
    ) {
        var cluster = ScriptedCluster(open: [1])
        cluster.client.opened(NodeID(2), speaking: 3...5)
        cluster.lead(1, term: 1)
        cluster.follow(2)
        for form in [SliceRequest.Form.export, .rows] {
            let slice = SliceRequest(
                from: .zero, until: nil, form: form, byteLimit: 100, filter: EventFilter())
            cluster.client.query(
                consistency, .slice(slice), anywhere: consistency != .stale,
                exchange: ExchangeID(7), now: cluster.now)
        }
        let nodes: [UInt32] = cluster.turn().map(\.node)
        #expect(nodes == [1, 2])
    }

    @Test(arguments: [4, 5] as [UInt16])
    func `an older leader is not sent a query`(version: UInt16) {
        var cluster = ScriptedCluster(open: [])
        cluster.client.opened(NodeID(1), speaking: 3...version)
        cluster.lead(1, term: 1)
        var filter = EventFilter()
        filter.require(.term(.finished))
        let slice = SliceRequest(
            from: .zero, until: nil, form: .rows, byteLimit: 100, filter: filter)
        cluster.client.query(
            .linearizable, .slice(slice), exchange: ExchangeID(7), now: cluster.now)
        #expect(cluster.turn().isEmpty)
        #expect(cluster.delivered() == ["7 unspoken"])
    }

    @Test(arguments: [7, 8] as [UInt16])
    func `only a node that knows the check for missing events gets it`(version: UInt16) throws {
        var cluster = ScriptedCluster(open: [])
        cluster.client.opened(NodeID(1), speaking: 3...version)
        var slice = SliceRequest(
            from: .zero, until: nil, form: .rows, byteLimit: 100, filter: EventFilter())
        slice.check = MissingCheck()
        let query = Query(id: 1, consistency: .stale, subject: .slice(slice))
        let node = try #require(cluster.client.nodes.first { $0.id == NodeID(1) })
        if version < 8 { slice.check = nil }
        #expect(query.spoken(to: node)?.subject == .slice(slice))
    }

    @Test func `a node of the last release is asked for pages alone`() throws {
        var cluster = ScriptedCluster(open: [])
        cluster.client.opened(NodeID(1), speaking: 3...4)
        cluster.lead(1, term: 1)
        var replay = SliceRequest(
            from: Sequence(1), until: nil, form: .rows, byteLimit: 100, filter: EventFilter())
        var others = [replay, replay, replay, replay]
        others[0].isFalling = true
        others[1].form = .count
        others[2].filter.newestBefore = Sequence(9)
        others[3].filter.recordedSince = Timestamp(microseconds: 1)
        for (place, other) in others.enumerated() {
            cluster.client.query(
                .linearizable, .slice(other), exchange: ExchangeID(UInt64(place)), now: cluster.now)
        }
        #expect(cluster.turn().isEmpty)
        #expect(cluster.delivered().sorted() == (0...3).map { "\($0) unspoken" })
        replay.filter.hostName = [0x61]
        cluster.client.query(
            .linearizable, .slice(replay), exchange: ExchangeID(7), now: cluster.now)
        let sent = try #require(cluster.turn().first)
        let query = try Query(0..<sent.2.count, sent.2.span)
        guard case .page(let page) = query.subject else {
            Issue.record("\(query)")
            return
        }
        #expect(page.filter.hostName == [0x61] && page.from == Sequence(1))
        var found: [UInt8] = []
        RowsHead(id: query.id, outcome: .found).append(to: &found)
        try cluster.client.rows(0..<found.count, found.span, from: NodeID(1))
        #expect(cluster.delivered().first?.hasPrefix("7 found") == true)
    }
}
