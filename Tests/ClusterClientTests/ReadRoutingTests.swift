import PeerWire
import Records
import Testing

@testable import ClusterClient

@Suite struct ReadRoutingTests {
    /// The nodes that a new stale read goes to.
    private func staleRead(_ cluster: inout ScriptedCluster) -> [UInt32] {
        cluster.client.query(
            .stale, .event(uniqueID: [0x61], revision: nil, history: false),
            exchange: ExchangeID(9), now: cluster.now)
        return cluster.turn().map(\.node)
    }

    @Test func `a current follower comes first, then the leader, then who has applied most`() {
        var cluster = ScriptedCluster()
        cluster.follow(2, age: 60_000, applied: 5)
        cluster.follow(3, age: 60_000, applied: 6)
        #expect(staleRead(&cluster) == [3])
        cluster.lead(1, term: 1)
        #expect(staleRead(&cluster) == [1])
        cluster.follow(3, applied: 6)
        #expect(staleRead(&cluster) == [3])
    }

    @Test func `a node of the previous release gets no search for whole words`() {
        var cluster = ScriptedCluster(open: [])
        for node in [1, 2] as [UInt32] { cluster.client.opened(NodeID(node), speaking: 3...10) }
        cluster.lead(1, term: 1)
        cluster.follow(2)
        var slice = SliceRequest(
            from: .zero, until: nil, form: .rows, byteLimit: 100, filter: EventFilter())
        slice.filter.search = TextCondition(term: "ann", in: .all, wordEnds: .both)
        cluster.client.query(.stale, .slice(slice), exchange: ExchangeID(7), now: cluster.now)
        #expect(cluster.turn().isEmpty)
        #expect(cluster.delivered() == ["7 unspoken"])
        var pages = SliceRequest(
            from: .zero, until: nil, form: .export, byteLimit: 8, filter: EventFilter())
        pages.export.isParquet = true
        cluster.client.query(.stale, .slice(pages), exchange: ExchangeID(9), now: cluster.now)
        #expect(cluster.turn().isEmpty && cluster.delivered() == ["9 unspoken"])
        cluster.client.opened(NodeID(2))
        cluster.client.query(.stale, .slice(slice), exchange: ExchangeID(8), now: cluster.now)
        #expect(cluster.turn().map(\.node) == [2])
    }

    @Test func `no read goes to a node that lacks a known erasure`() {
        var cluster = ScriptedCluster()
        cluster.follow(2, applied: 6)
        cluster.follow(3, applied: 7, erasedThrough: 7)
        cluster.client.lost(NodeID(3))
        #expect(staleRead(&cluster) == [])
        cluster.follow(2, applied: 7, erasedThrough: 7)
        #expect(cluster.turn().map(\.node) == [2])
    }

    @Test func `rows of a node that lacks an erasure which became known are asked for again`()
        throws
    {
        var cluster = ScriptedCluster()
        cluster.follow(2, applied: 6)
        #expect(staleRead(&cluster) == [2])
        cluster.follow(3, applied: 7, erasedThrough: 7)
        var payload: [UInt8] = []
        RowsHead(id: 1, outcome: .found).append(to: &payload)
        try cluster.client.rows(0..<payload.count, payload.span, from: NodeID(2))
        #expect(cluster.client.deliveries.isEmpty)
        #expect(cluster.turn().map(\.node) == [3])
    }

    @Test func `reads at the end of the log wait for no scan, and go several at a time`() throws {
        var cluster = ScriptedCluster()
        var status = NodeStatus(node: NodeID(1))
        (status.role, status.serves, status.nextSequence) = (.leader, true, Sequence(9))
        cluster.client.heard(status)
        for from in [8, 8] + [UInt64](repeating: 9, count: 100) {
            let slice = SliceRequest(
                from: Sequence(from), until: nil, form: .rows, byteLimit: 1, filter: EventFilter())
            cluster.client.query(
                .linearizable, .slice(slice), exchange: ExchangeID(from), now: cluster.now)
        }
        let firstCount: Int = cluster.turn().count
        var payload: [UInt8] = []
        Slice(head: RowsHead(id: 3, outcome: .found)).append(to: &payload)
        try cluster.client.rows(0..<payload.count, payload.span, from: NodeID(1))
        let secondCount: Int = cluster.turn().count
        #expect(firstCount == 1 + ClusterLimits.shortReads && secondCount == 1)
    }

    @Test func `a directory is as old as what the node has applied, not as what it has heard`() {
        let now = Instant(nanoseconds: 60_000_000_000)
        var status = NodeStatus(node: NodeID(2))
        status.heardMilliseconds = 0
        #expect(status.currentAt(madeAt: now) == nil)
        status.staleMilliseconds = 40_000
        #expect(status.currentAt(madeAt: now) == Instant(nanoseconds: 20_000_000_000))
    }
}
