import Ledger
import PeerWire
import Records
import Testing

@testable import ClusterClient

@Suite struct ClusterClientTests {
    @Test func `events wait for a leader and go to it in one frame a turn`() throws {
        var cluster = ScriptedCluster()
        cluster.append("a", item: 0)
        cluster.append("b", item: 1)
        #expect(try cluster.submits() == [])
        cluster.append("c", exchange: 2)
        cluster.lead(2, term: 1, serves: false)
        #expect(try cluster.submits() == [])
        cluster.lead(2, term: 1)
        #expect(
            try cluster.submits() == [
                .init(node: 2, batch: 1, ids: ["a", "b"]), .init(node: 2, batch: 2, ids: ["c"]),
            ])
        #expect(try cluster.submits() == [])
        try cluster.answer(1, .decided, from: 2, count: 2)
        #expect(cluster.delivered() == ["1.0 revision 1", "1.1 revision 2"])
        try cluster.answer(2, .decided, from: 2, count: 1)
        #expect(cluster.delivered() == ["2.0 revision 1"])
        #expect(cluster.client.isIdle)
        #expect(cluster.client.resentCount == 0)
    }

    @Test func `the leader of the highest term is believed`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(3, term: 4)
        cluster.lead(1, term: 3)
        cluster.append("a")
        #expect(try cluster.submits().map(\.node) == [3])
    }

    @Test func `after a change of leaders all that is unanswered is sent again, in order`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        for id in ["a", "b", "c"] {
            cluster.append(id)
            _ = try cluster.submits()
        }
        try cluster.answer(2, .decided, from: 1, count: 1)
        cluster.append("d")
        cluster.lead(2, term: 2)
        #expect(
            try cluster.submits() == [
                .init(node: 2, batch: 1, ids: ["a"]), .init(node: 2, batch: 3, ids: ["c"]),
                .init(node: 2, batch: 4, ids: ["d"]),
            ])
        #expect(cluster.client.resentCount == 2)
        #expect(cluster.delivered() == ["1.0 revision 1"])
    }

    @Test func `whoever answers first is believed, and the event is delivered once`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.append("a")
        _ = try cluster.submits()
        cluster.lead(2, term: 2)
        #expect(try cluster.submits().map(\.node) == [2])
        try cluster.answer(1, .decided, from: 1, count: 1)
        #expect(cluster.delivered() == ["1.0 revision 1"])
        try cluster.answer(1, .decided, from: 2, count: 1)
        try cluster.answer(1, .none, from: 2)
        #expect(cluster.delivered() == [])
        #expect(try cluster.submits(after: 5_000) == [])
        #expect(cluster.delivered() == [])
        #expect(cluster.client.isIdle)
    }

    @Test func `what a lost link took along is sent again when a leader is heard`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.append("a")
        _ = try cluster.submits()
        cluster.client.lost(NodeID(1))
        #expect(cluster.client.leader == nil)
        #expect(try cluster.submits() == [])
        cluster.client.opened(NodeID(1))
        #expect(try cluster.submits() == [])
        cluster.lead(1, term: 1)
        #expect(try cluster.submits() == [.init(node: 1, batch: 1, ids: ["a"])])
        #expect(cluster.client.resentCount == 1)
    }

    @Test func `what the first sending recorded is no duplicate, what was there before is`() throws
    {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.append("a", item: 0)
        cluster.append("b", item: 1)
        let first = try #require(cluster.turn().first).2
        cluster.client.lost(NodeID(1))
        cluster.lead(2, term: 2)
        let again = try #require(cluster.turn().first).2
        #expect(first == again)

        let items = Submit.items(0..<first.count)
        let (item, next) = try Submit.item(at: items.lowerBound, end: first.count, first.span)
        let (other, _) = try Submit.item(at: next, end: first.count, first.span)
        var receipt = Receipt(verdict: .duplicate, revision: Revision(1))
        receipt.salt = Identifier(first.span, at: item.record.salt.lowerBound)
        #expect(receipt.salt != Identifier(first.span, at: other.record.salt.lowerBound))
        try cluster.answer(1, [receipt, receipt], from: 2)
        let verdicts = cluster.client.deliveries.map { delivery -> Receipt.Verdict? in
            if case .receipt(_, _, let receipt) = delivery { receipt.verdict } else { nil }
        }
        #expect(verdicts == [.appended, .duplicate])
    }

    @Test func `a refused batch goes out again in front of later ones`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.append("a")
        _ = try cluster.submits()
        try cluster.answer(1, .none, from: 1)
        cluster.append("b")
        #expect(try cluster.submits() == [])
        cluster.lead(1, term: 1)
        #expect(try cluster.submits().map(\.ids) == [["a"], ["b"]])
        #expect(cluster.client.resentCount == 0)
    }

    @Test func `a late refusal by a former leader changes nothing`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.append("a")
        _ = try cluster.submits()
        cluster.lead(2, term: 2)
        _ = try cluster.submits()
        try cluster.answer(1, .none, from: 1)
        #expect(try cluster.submits() == [])
        #expect(cluster.client.leader == NodeID(2))
        #expect(try cluster.submits(after: ScriptedCluster.deadline) == [])
        #expect(cluster.delivered() == ["1.0 unknown"])
    }

    @Test func `a conflict that a former leader saw does not count once another one was asked`()
        throws
    {
        for verdict in [Receipt.Verdict.conflict, .tokenRefused, .erased] {
            var cluster = ScriptedCluster()
            cluster.lead(1, term: 1)
            cluster.append("a")
            _ = try cluster.submits()
            cluster.lead(2, term: 2)
            _ = try cluster.submits()
            try cluster.answer(1, [Receipt(verdict: verdict, revision: Revision(7))], from: 1)
            #expect(cluster.delivered() == [])
            try cluster.answer(1, .decided, from: 2, count: 1)
            #expect(cluster.delivered() == ["1.0 revision 1"])
        }
    }

    // MARK: Deadlines

    enum Act: Sendable { case send, lose, none, unknown, hearAgain, changeLeader }

    static let fates: [([Act], outcome: String)] = [
        ([], "none"),
        ([.send], "unknown"),
        ([.send, .none], "none"),
        ([.send, .unknown], "unknown"),
        ([.send, .lose], "unknown"),
        ([.send, .changeLeader], "unknown"),
        ([.send, .none, .hearAgain], "unknown"),
        ([.send, .none, .hearAgain, .none], "none"),
        ([.send, .unknown, .hearAgain, .none], "unknown"),
    ]

    @Test(arguments: fates.indices)
    func `at the deadline the outcome is unknown whenever it may have been appended`(
        place: Int
    ) throws {
        var cluster = ScriptedCluster()
        cluster.append("a", item: 4)
        for act in Self.fates[place].0 {
            switch act {
            case .send, .hearAgain: cluster.lead(1, term: 1)
            case .lose: cluster.client.lost(NodeID(1))
            case .none: try cluster.answer(1, .none, from: 1)
            case .unknown: try cluster.answer(1, .unknown, from: 1)
            case .changeLeader: cluster.lead(2, term: 2)
            }
            _ = try cluster.submits()
        }
        #expect(cluster.client.nextDeadline() != nil)
        _ = try cluster.submits(after: ScriptedCluster.deadline - 1)
        #expect(cluster.delivered() == [])
        _ = try cluster.submits(after: 1)
        #expect(cluster.delivered() == ["1.4 \(Self.fates[place].outcome)"])
        #expect(cluster.client.isIdle)
        // An answer that comes later finds nobody.
        try cluster.answer(1, .decided, from: 1, count: 1)
        #expect(cluster.delivered() == [])
    }

    @Test func `a nonsensical answer delivers nothing, not even its first half`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.append("a", item: 0)
        cluster.append("b", item: 1)
        _ = try cluster.submits()
        #expect(throws: (any Error).self) { try cluster.answer(1, .decided, from: 1, count: 1) }
        #expect(throws: (any Error).self) { try cluster.answer(1, .decided, from: 1, count: 3) }
        #expect(throws: (any Error).self) {
            try cluster.answer(1, .decided, from: 1, count: 2, badVerdict: true)
        }
        #expect(cluster.delivered() == [])
        cluster.client.lost(NodeID(1))
        cluster.lead(2, term: 2)
        _ = try cluster.submits()
        try cluster.answer(1, .decided, from: 2, count: 2)
        #expect(cluster.delivered() == ["1.0 revision 1", "1.1 revision 2"])
    }

    @Test func `a submit ends before its limit, and waiting bytes come back`() throws {
        var cluster = ScriptedCluster()
        let record = [UInt8](repeating: 0, count: 300_000)
        for item in 0..<5 {
            cluster.client.append(
                record, 0..<record.count, expected: nil, exchange: ExchangeID(1), item: item,
                now: cluster.now)
        }
        cluster.lead(1, term: 1)
        let frames = cluster.turn()
        #expect(frames.map(\.2.count) == [600_032, 600_032, 300_024])
        let rest = ClusterLimits.waitingBytes / record.count - 4
        for item in 0..<rest {
            cluster.client.append(
                record, 0..<record.count, expected: nil, exchange: ExchangeID(2), item: item,
                now: cluster.now)
        }
        #expect(!cluster.client.hasRoom)
        _ = cluster.turn(after: ScriptedCluster.deadline)
        #expect(cluster.client.hasRoom && cluster.client.isIdle)
        #expect(cluster.delivered().count == 5 + rest)
    }

    // MARK: Queries and commands

    private func rows(_ outcome: RowsHead.Outcome, id: UInt64) -> [UInt8] {
        var payload: [UInt8] = []
        RowsHead(id: id, outcome: outcome).append(to: &payload)
        return payload + Array("{}\n".utf8)
    }

    private func query(
        _ cluster: inout ScriptedCluster, _ consistency: Query.Consistency, exchange: UInt64 = 9
    ) {
        cluster.client.query(
            consistency, .event(uniqueID: [0x61], revision: nil, history: false),
            exchange: ExchangeID(exchange), now: cluster.now)
    }

    @Test func `reads go to the leader, stale ones to another node`() {
        var cluster = ScriptedCluster()
        query(&cluster, .linearizable)
        query(&cluster, .stale)
        #expect(cluster.turn().map(\.node) == [1])
        cluster.lead(1, term: 1)
        cluster.follow(2)
        query(&cluster, .stale)
        #expect(cluster.turn().map(\.node) == [1, 2])
    }

    @Test func `too much under way is told at once, unless the events may be in the log`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.append("a")
        _ = try cluster.submits()
        try cluster.answer(1, .overloaded, from: 1)
        let isTold = cluster.client.deliveries.contains {
            if case .notAppended(_, _, .overloaded) = $0 { true } else { false }
        }
        #expect(isTold)
        #expect(cluster.client.isIdle)
        cluster.client.deliveries.removeAll()
        cluster.append("b")
        _ = try cluster.submits()
        cluster.lead(2, term: 2)
        #expect(try cluster.submits().map(\.node) == [2])
        try cluster.answer(2, .overloaded, from: 2)
        #expect(cluster.client.deliveries.isEmpty)
        #expect(!cluster.client.isIdle)
    }

    private func read(_ cluster: inout ScriptedCluster, after sequence: UInt64) {
        cluster.client.query(
            .after(Sequence(sequence)), .event(uniqueID: [0x61], revision: nil, history: false),
            anywhere: true, exchange: ExchangeID(9), now: cluster.now)
    }

    @Test func `a read after a sequence goes to any node that has it, else to the leader`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.client.opened(NodeID(2))
        var status = NodeStatus(node: NodeID(2))
        status.nextSequence = Sequence(10)
        status.staleMilliseconds = 0
        cluster.client.heard(status)
        read(&cluster, after: 10)
        #expect(cluster.turn().map(\.node) == [2])
        // A follower's news changes nothing about what was asked of it.
        cluster.client.heard(status)
        #expect(cluster.turn().isEmpty)
        read(&cluster, after: 11)
        #expect(cluster.turn().map(\.node) == [1])
        // It was not as far as it said: the leader is asked, and goes on being one.
        let elsewhere = rows(.elsewhere, id: 1)
        try cluster.client.rows(0..<elsewhere.count, elsewhere.span, from: NodeID(2))
        #expect(cluster.client.leader == NodeID(1))
        #expect(cluster.turn().map(\.node) == [1])
    }

    @Test func `a read that is refused, lost or overtaken is asked again and answered once`() throws
    {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        query(&cluster, .linearizable)
        #expect(cluster.turn().map(\.node) == [1])
        let elsewhere = rows(.elsewhere, id: 1)
        try cluster.client.rows(0..<elsewhere.count, elsewhere.span, from: NodeID(1))
        #expect(cluster.turn().isEmpty)
        cluster.lead(2, term: 2)
        #expect(cluster.turn().map(\.node) == [2])
        cluster.client.lost(NodeID(2))
        cluster.lead(3, term: 3)
        #expect(cluster.turn().map(\.node) == [3])
        let found = rows(.found, id: 1)
        for node in [3, 2] as [UInt32] {
            try cluster.client.rows(0..<found.count, found.span, from: NodeID(node))
        }
        #expect(cluster.delivered() == ["9 found {}\n"])
    }

    @Test func `a read that a former leader refuses late is not asked again`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        query(&cluster, .linearizable)
        _ = cluster.turn()
        cluster.lead(2, term: 2)
        #expect(cluster.turn().map(\.node) == [2])
        let elsewhere = rows(.elsewhere, id: 1)
        try cluster.client.rows(0..<elsewhere.count, elsewhere.span, from: NodeID(1))
        #expect(cluster.turn().isEmpty)
    }

    @Test func `a read without an answer ends at its deadline, an abandoned one silently`() {
        var cluster = ScriptedCluster(open: [])
        query(&cluster, .linearizable, exchange: 1)
        query(&cluster, .linearizable, exchange: 2)
        cluster.client.abandon(ExchangeID(1))
        #expect(cluster.turn(after: ScriptedCluster.deadline).isEmpty)
        #expect(cluster.delivered() == ["2 no rows"])
        #expect(cluster.client.isIdle)
    }

    private func emptySlice(id: UInt64) -> [UInt8] {
        var payload: [UInt8] = []
        Slice(head: RowsHead(id: id, outcome: .found)).append(to: &payload)
        return payload
    }

    private func scan(
        _ cluster: inout ScriptedCluster, _ exchange: UInt64, waits: Bool = false,
        _ consistency: Query.Consistency = .linearizable
    ) {
        var page = SliceRequest(
            from: Sequence(1), until: nil, form: .rows, byteLimit: 100, filter: EventFilter())
        page.waits = waits
        cluster.client.query(
            consistency, .slice(page), exchange: ExchangeID(exchange), now: cluster.now)
    }

    @Test func `pages take turns, and hold up neither other reads nor those that wait for news`()
        throws
    {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        for exchange in 1...4 as ClosedRange<UInt64> { scan(&cluster, exchange) }
        #expect(cluster.turn().count == 1)
        scan(&cluster, 5, waits: true)
        query(&cluster, .linearizable, exchange: 6)
        #expect(cluster.turn().count == 2)
        // Nobody waits for the first any more, but the node is at work on it.
        cluster.client.abandon(ExchangeID(1))
        #expect(cluster.turn().isEmpty)
        let found = emptySlice(id: 1)
        try cluster.client.rows(0..<found.count, found.span, from: NodeID(1))
        #expect(cluster.turn().count == 1)
    }

    @Test func `a node that does not answer holds up its own pages alone`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        cluster.follow(2)
        scan(&cluster, 1, .stale)
        #expect(cluster.turn().map(\.node) == [2])
        scan(&cluster, 2, .stale)
        scan(&cluster, 3)
        #expect(cluster.turn().map(\.node) == [1])
    }

    @Test func `after a page as much time is for events alone as it took`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        for exchange in 1...2 as ClosedRange<UInt64> { scan(&cluster, exchange) }
        #expect(cluster.turn().count == 1)
        cluster.append("a", exchange: 3)
        #expect(cluster.turn(after: 200).count == 1)
        let found = emptySlice(id: 1)
        try cluster.client.rows(0..<found.count, found.span, from: NodeID(1))
        #expect(cluster.turn().isEmpty)
        #expect(cluster.client.nextDeadline() == cluster.now.advanced(byNanoseconds: 200))
        #expect(cluster.turn(after: 199).isEmpty)
        #expect(cluster.turn(after: 1).count == 1)
    }

    private func reply(
        _ outcome: CommandReply.Outcome, from node: UInt32, _ cluster: inout ScriptedCluster
    ) throws {
        var payload: [UInt8] = []
        CommandReply(id: 1, outcome: outcome).append(to: &payload)
        try cluster.client.commandAnswer(0..<payload.count, payload.span, from: NodeID(node))
    }

    /// As exchange 7.
    private func revokeToken(_ cluster: inout ScriptedCluster) {
        cluster.client.command(
            DirectoryCommand(
                request: Identifier(high: 1, low: 2), author: TokenID(1),
                change: .revokeToken(TokenID(5))),
            record: [], exchange: ExchangeID(7), now: cluster.now)
    }

    static let commandFates: [([CommandReply.Outcome], outcome: String)] = [
        ([], "unknown"), ([.none], "none"), ([.unknown], "unknown"),
        ([.done(.revoked(TokenID(5)))], "done"), ([.refused], "refused"),
        ([.unknownToken], "unknownToken"),
    ]

    @Test(arguments: commandFates.indices)
    func `a command is answered once, and is unknown when it may be done`(place: Int) throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        revokeToken(&cluster)
        #expect(cluster.turn().map(\.1) == [.command])
        for outcome in Self.commandFates[place].0 { try reply(outcome, from: 1, &cluster) }
        try reply(.none, from: 3, &cluster)
        _ = cluster.turn(after: ScriptedCluster.deadline)
        let delivered = cluster.delivered()
        #expect(delivered.count == 1)
        #expect(delivered.first?.hasPrefix("7 \(Self.commandFates[place].outcome)") == true)
        #expect(cluster.client.isIdle)
    }

    @Test func `a command whose link is lost is sent to the next leader`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        revokeToken(&cluster)
        _ = cluster.turn()
        cluster.client.lost(NodeID(1))
        cluster.lead(2, term: 2)
        #expect(cluster.turn().map(\.node) == [2])
        try reply(.none, from: 2, &cluster)
        _ = cluster.turn(after: ScriptedCluster.deadline)
        #expect(cluster.delivered() == ["7 unknown"])
    }

    @Test func `a refusal of a former leader does not count once another one was asked`() throws {
        var cluster = ScriptedCluster()
        cluster.lead(1, term: 1)
        revokeToken(&cluster)
        _ = cluster.turn()
        cluster.lead(2, term: 2)
        #expect(cluster.turn().map(\.node) == [2])
        try reply(.running, from: 1, &cluster)
        #expect(cluster.delivered().isEmpty)
        try reply(.done(.revoked(TokenID(5))), from: 2, &cluster)
        #expect(cluster.delivered().first?.hasPrefix("7 done") == true)
    }
}
