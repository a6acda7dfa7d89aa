import Bytes
import PeerWire
import Records
import Testing

@testable import ClusterClient

/// Commands about the cluster, and fetches of a node's files.
struct ClusterRequestTests {
    private func ask(_ cluster: inout ScriptedCluster) {
        cluster.client.request(
            .transfer(to: NodeID(2)), author: TokenID(1), exchange: ExchangeID(7),
            now: cluster.now)
    }

    private func reply(
        _ outcome: ClusterReply.Outcome, from node: UInt32, _ cluster: inout ScriptedCluster
    ) throws {
        var payload: [UInt8] = []
        ClusterReply(id: 1, outcome: outcome).append(to: &payload)
        try cluster.client.clusterAnswer(0..<payload.count, payload.span, from: NodeID(node))
    }

    @Test func `a transfer goes from the old leader to the new one, which says that it leads`()
        throws
    {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        ask(&cluster)
        #expect(cluster.turn().map { "\($0.node) \($0.1)" } == ["1 clusterCommand"])
        try reply(.unknown, from: 1, &cluster)
        cluster.lead(1, term: 1, serves: false)
        #expect(cluster.turn().isEmpty)
        cluster.lead(2, term: 2)
        #expect(cluster.turn().map(\.node) == [2])
        try reply(.leads(NodeID(2), Term(2)), from: 2, &cluster)
        #expect(cluster.delivered() == ["7 leads(2, 2)"])
        #expect(cluster.client.isIdle)
    }

    @Test func `a refusal of a former leader does not count once another one was asked`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        ask(&cluster)
        _ = cluster.turn()
        cluster.lead(2, term: 2)
        #expect(cluster.turn().map(\.node) == [2])
        try reply(.refused(.unreachable, detail: "d"), from: 1, &cluster)
        #expect(cluster.delivered().isEmpty)
        try reply(.leads(NodeID(2), Term(2)), from: 2, &cluster)
        #expect(cluster.delivered() == ["7 leads(2, 2)"])
    }

    @Test(arguments: PeerVersion.allCases.dropLast())
    func `a leader of an older release is not sent what it does not know`(
        version: PeerVersion
    ) throws {
        var cluster = ScriptedCluster()
        cluster.client.opened(NodeID(1), speaking: 3...version.rawValue)
        cluster.lead(1, term: 1)
        cluster.client.request(
            .raiseRules(record: []), author: TokenID(1), exchange: ExchangeID(7),
            now: cluster.now)
        ask(&cluster)
        #expect(cluster.turn().map(\.1) == [.clusterCommand], "the transfer alone")
        let delivered = cluster.delivered()
        #expect(delivered.count == 1 && delivered[0].contains("Node 1 leads and runs an older"))
    }

    @Test func `what is so before anybody began is told apart`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(2, term: 1)
        ask(&cluster)
        _ = cluster.turn()
        try reply(.leads(NodeID(2), Term(1)), from: 2, &cluster)
        #expect(cluster.delivered() == ["7 leads(2, 1), as it was"])
    }

    @Test func `a lost link, no answer and none at all end as unknown, unknown and none`() {
        var cluster = ScriptedCluster()
        ask(&cluster)
        #expect(cluster.client.nextDeadline() != nil)
        _ = cluster.turn(after: ScriptedCluster.deadline)
        cluster.lead(1, term: 1)
        ask(&cluster)
        _ = cluster.turn()
        _ = cluster.turn(after: ScriptedCluster.deadline)
        ask(&cluster)
        _ = cluster.turn()
        cluster.client.lost(NodeID(1))
        _ = cluster.turn(after: ScriptedCluster.deadline)
        #expect(cluster.delivered() == ["7 none", "7 unknown", "7 unknown"])
    }

    @Test func `a request that changes nothing never ends as unknown`() {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.client.request(
            .retention, author: TokenID(1), exchange: ExchangeID(7), now: cluster.now)
        _ = cluster.turn()
        _ = cluster.turn(after: ScriptedCluster.deadline)
        #expect(cluster.delivered() == ["7 none"])
    }

    @Test func `a gateway follows the members, and sends again what went to one that is none`() {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        ask(&cluster)
        #expect(cluster.turn().map(\.node) == [1])
        cluster.client.follow([NodeID(2), NodeID(4)])
        #expect(cluster.client.nodes.map(\.id) == [NodeID(2), NodeID(4)])
        #expect(cluster.turn().isEmpty, "nobody leads yet")
        cluster.client.opened(NodeID(4))
        cluster.lead(4, term: 2)
        #expect(cluster.turn().map(\.node) == [4])
    }

    @Test(arguments: [PeerVersion.v10, .v11])
    func `a node of the release before is asked for a chunk in place of its frame`(
        version: PeerVersion
    ) throws {
        var cluster = ScriptedCluster()
        cluster.client.opened(NodeID(1), speaking: 3...version.rawValue)
        let name = SegmentName(firstIndex: LogIndex(1), generation: 0)
        cluster.client.fetch(
            .frame(name, number: 2), from: NodeID(1), exchange: ExchangeID(9), now: cluster.now)
        let frame = try #require(cluster.client.frames.last)
        let asked = try Fetch(Frame.headerByteCount..<frame.bytes.count, frame.bytes.span)
        #expect(asked.item == (version == .v10 ? .chunk(name, number: 2) : .frame(name, number: 2)))
    }

    @Test func `a piece of a node's files is asked of that node, and answered as it comes`() throws
    {
        var cluster = ScriptedCluster()
        let exchange = ExchangeID(9)
        let item = FetchItem.chunkDigests(SegmentName(firstIndex: LogIndex(1), generation: 0))
        cluster.client.fetch(item, from: NodeID(2), exchange: exchange, now: cluster.now)
        let frame = try #require(cluster.client.frames.last)
        #expect(frame.node == NodeID(2) && frame.bytes[4] == FrameKind.fetch.rawValue)
        let asked = try Fetch(Frame.headerByteCount..<frame.bytes.count, frame.bytes.span)
        #expect(asked.item == item)
        var payload: [UInt8] = []
        Fetched(id: asked.id, outcome: .found, bytes: [1, 2]).append(to: &payload)
        try cluster.client.fetched(
            0..<payload.count, payload.span, from: NodeID(3), now: cluster.now)
        #expect(cluster.client.deliveries.isEmpty, "it was not asked")
        try cluster.client.fetched(
            0..<payload.count, payload.span, from: NodeID(2), now: cluster.now)
        guard case .fetched(exchange, _, let fetched) = cluster.client.deliveries.last else {
            Issue.record("\(cluster.client.deliveries)")
            return
        }
        #expect(fetched?.outcome == .found && fetched?.bytes == [1, 2])
    }

    @Test func `a file that comes in parts is answered whole, or is none when it is replaced`()
        throws
    {
        for digests: [UInt8] in [[1, 1, 1], [1, 2]] {
            var cluster = ScriptedCluster()
            cluster.client.fetch(
                .stateTable(LogIndex(7)), from: NodeID(2), exchange: ExchangeID(1), now: cluster.now
            )
            for (place, digest) in digests.enumerated() {
                let frame = try #require(cluster.client.frames.last)
                let asked = try Fetch(Frame.headerByteCount..<frame.bytes.count, frame.bytes.span)
                #expect(asked.item == .stateTablePart(LogIndex(7), from: UInt64(place)))
                #expect(cluster.client.deliveries.isEmpty)
                var part: [UInt8] = []
                FilePart(
                    digest: Digest([UInt8](repeating: digest, count: Digest.byteCount)),
                    byteCount: 3, bytes: [UInt8(place)]
                ).append(to: &part)
                var payload: [UInt8] = []
                Fetched(id: asked.id, outcome: .found, bytes: part).append(to: &payload)
                try cluster.client.fetched(
                    0..<payload.count, payload.span, from: NodeID(2), now: cluster.now)
            }
            guard case .fetched(ExchangeID(1), _, let fetched) = cluster.client.deliveries.last
            else {
                Issue.record("\(cluster.client.deliveries)")
                return
            }
            #expect(fetched?.outcome == (digests.count == 3 ? .found : .absent))
            #expect(fetched?.bytes == (digests.count == 3 ? [0, 1, 2] : []))
        }
    }

    @Test func `a node that is lost, or silent, leaves no piece unanswered`() {
        var cluster = ScriptedCluster()
        cluster.client.fetch(.manifest, from: NodeID(2), exchange: ExchangeID(1), now: cluster.now)
        cluster.client.lost(NodeID(2))
        cluster.client.fetch(.manifest, from: NodeID(2), exchange: ExchangeID(2), now: cluster.now)
        cluster.client.fetch(.manifest, from: NodeID(3), exchange: ExchangeID(3), now: cluster.now)
        #expect(cluster.client.nextDeadline() != nil)
        cluster.client.endTurn(now: cluster.now.advanced(byNanoseconds: 60_000_000_000))
        let ended = cluster.client.deliveries.compactMap { delivery -> UInt64? in
            if case .fetched(let exchange, _, nil) = delivery { exchange.value } else { nil }
        }
        #expect(ended == [1, 2, 3] && cluster.client.isIdle)
    }
}
