import Bytes
import Consensus
import PeerWire
import Records
import Testing

@testable import Replica

struct ProbingTests {
    private static let millisecond: UInt64 = 1_000_000

    /// Node 1 of three, whose peers speak the newest protocol.
    private func makeNode() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 3)
        for peer in 2...3 as ClosedRange<UInt32> {
            node.replica.greeted(
                by: Handshake(
                    role: .node, clusterID: ScriptedNode.cluster, node: NodeID(peer),
                    incarnation: .unknown))
        }
        return node
    }

    private func heartbeat(_ node: inout ScriptedNode) throws {
        node.receive(
            .appendRequest(
                AppendRequest(
                    term: Term(1), previous: LogPosition(term: .zero, index: LogIndex(1)),
                    entries: [], commit: LogIndex(1), readContext: 0)), from: 2)
        try node.write()
    }

    private func frames(_ kind: FrameKind, of node: ScriptedNode) -> [[UInt8]] {
        node.sent.filter { $0.to == .peer(NodeID(2)) && $0.bytes[4] == kind.rawValue }.map(\.bytes)
    }

    private func lastProbe(of node: ScriptedNode) throws -> Probe {
        let bytes = try #require(frames(.probe, of: node).last)
        return try Probe(Frame.headerByteCount..<bytes.count, bytes.span)
    }

    /// Node 2 replies; as a leader whose commit was confirmed `age` milliseconds before.
    private func reply(
        to request: Probe, term: UInt64 = 1, age: UInt64? = nil, _ node: inout ScriptedNode
    ) {
        let commit = age.map {
            Probe.Commit(index: LogIndex(1), ageNanoseconds: $0 * Self.millisecond)
        }
        var payload: [UInt8] = []
        Probe(
            nonce: request.nonce, sentAt: request.sentAt,
            body: .reply(term: Term(term), commit: commit)
        ).append(to: &payload)
        node.replica.receive(
            .probe, 0..<payload.count, in: payload.span, from: NodeID(2), &node.current)
        node.turn()
    }

    private func age(of node: ScriptedNode) -> UInt32? {
        node.replica.status(now: node.now).staleMilliseconds
    }

    @Test func `a follower dates its state by when it asked, and adds the leader's age`() throws {
        var node = try makeNode()
        try heartbeat(&node)
        #expect(age(of: node) == UInt32.max)
        let request = try lastProbe(of: node)
        node.pass(20_000)
        try heartbeat(&node)
        reply(to: request, age: 70, &node)
        #expect(age(of: node) == 20_070)
    }

    @Test func `a reply to an earlier process dates nothing`() throws {
        var node = try makeNode()
        try heartbeat(&node)
        let request = try lastProbe(of: node)
        let foreign = Probe(nonce: ~request.nonce, sentAt: request.sentAt, body: .request)
        reply(to: foreign, age: 0, &node)
        #expect(age(of: node) == UInt32.max)
    }

    @Test func `a leader that reads old responses after a pause knows their age`() throws {
        var node = try makeNode()
        try node.lead()
        node.acknowledge()
        let request = try lastProbe(of: node)
        node.pass(20_000)
        node.acknowledge()
        reply(to: request, term: 2, &node)
        #expect(age(of: node) == UInt32.max)
        reply(to: request, &node)
        #expect(node.replica.consensus.role == .leader)
        #expect(age(of: node) == 20_000)
    }

    @Test(arguments: [(0, 500), (16, 500), (50, 1_500), (400, 2_000)] as [(UInt64, UInt64)])
    func `the timeout follows the round trip within bounds`(roundTrip: UInt64, timeout: UInt64)
        throws
    {
        var node = try makeNode()
        try heartbeat(&node)
        let request = try lastProbe(of: node)
        node.pass(roundTrip)
        reply(to: request, &node)
        // One slow reply is a pause or a queue, not the line.
        node.pass(3_000)
        reply(to: request, &node)
        let found = node.replica.consensus.electionTimeout(with: NodeID(2))
        #expect(found == timeout * Self.millisecond)
    }

    @Test func `an unfinished append keeps a follower, which tells its leader`() throws {
        var node = try makeNode()
        try heartbeat(&node)
        node.sent = []
        for _ in 0..<100 {
            node.pass(300)
            node.replica.arriving(.appendRequest, from: NodeID(2), &node.current)
            node.turn()
        }
        #expect(node.replica.consensus.leader == NodeID(2))
        #expect(frames(.appendResponse, of: node).count == 100)
        #expect(frames(.voteRequest, of: node).isEmpty)
    }

    @Test(arguments: [(.appendRequest, 3), (.probe, 2), (.fetched, 2)] as [(FrameKind, UInt32)])
    func `other bytes do not keep a leader that sends no appends`(kind: FrameKind, peer: UInt32)
        throws
    {
        var node = try makeNode()
        try heartbeat(&node)
        for _ in 0..<60 {
            node.pass(100)
            node.replica.arriving(kind, from: NodeID(peer), &node.current)
            node.turn()
        }
        #expect(node.replica.consensus.role == .preCandidate)
    }
}
