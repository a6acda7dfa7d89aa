import Bytes
import Consensus
import Ledger
import PeerWire
import Records
import Sampling
import SegmentLog
import Testing

@testable import Replica

/// A leader whose running peers acknowledge everything.
private struct Growth {
    var node: ScriptedNode
    var running: [UInt32] = []

    init(voters: Int = 1) throws {
        node = try ScriptedNode(members: voters)
        try node.lead()
        running = Array((1...UInt32(voters)).dropFirst())
        try run()
    }

    var voters: [UInt32] { node.replica.memberRows.filter { $0.role == .voter }.map(\.id.value) }
    var invited: [UInt32] { node.replica.ledger.directory.invitations.rows.map(\.node.value) }

    mutating func start(_ id: UInt32) {
        node.replica.greeted(
            by: Handshake(
                role: .node, clusterID: ScriptedNode.cluster, node: NodeID(id),
                incarnation: Identifier(high: 5, low: UInt64(id))))
        running.append(id)
    }

    mutating func run(rounds: Int = 5) throws {
        for _ in 0..<rounds {
            node.turn()
            try node.write()
            for id in running { node.acknowledge(by: id) }
        }
    }

    mutating func ask(_ action: ClusterCommand.Action) throws {
        node.ask(1, action)
        try run()
    }

    mutating func add(_ id: UInt32, isInvited: Bool = true) throws {
        try ask(.change(.add(NodeID(id), address: "n\(id):1")))
        if isInvited { _ = try send([invitation(id)]) }
    }

    /// Sends all changes in one turn.
    mutating func send(_ changes: [InvitationChange]) throws -> [CommandReply.Outcome] {
        for change in changes { node.command(.directory(.invitation(change)), by: .administrator) }
        try run()
        return try node.replies().map(\.outcome)
    }

    func invitation(_ id: UInt32, secret: UInt8 = 1) -> InvitationChange {
        let end = node.wall.advanced(byMicroseconds: InvitationRow.lifetimeMicroseconds)
        return .create(
            InvitationRow(node: NodeID(id), secretDigest: digest(secret), expiresAt: end))
    }

    mutating func restart() throws {
        try node.write()
        node = try ScriptedNode(on: node.disk, settings: node.settings)
        try node.lead()
    }
}

private func digest(_ byte: UInt8) -> Digest { Digest([UInt8](repeating: byte, count: 32)) }

private func fetch(secret: UInt8 = 1, key: UInt8) -> InvitationChange {
    .fetch(NodeID(2), secretDigest: digest(secret), keyDigest: digest(key))
}

struct InvitationTests {
    private let done: CommandReply.Outcome = .done(.changed)
    private let used: CommandReply.Outcome = .objected(.invitationUsed)
    private let unknown: CommandReply.Outcome = .objected(.unknownInvitation)

    @Test(arguments: 1...UInt64(sampleSize(40)))
    func `voters grow to the largest odd number that invited hosts allow`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let founders: Int = 1 + random.below(3)
        var growth = try Growth(voters: founders)
        var stopped = (1...4).map { UInt32(founders + $0) }
        let invited = stopped.filter { _ in random.below(4) > 0 }
        for id in stopped { try growth.add(id, isInvited: invited.contains(id)) }
        while !stopped.isEmpty {
            growth.start(stopped.remove(at: random.below(stopped.count)))
            try growth.run()
            let joined = invited.filter(growth.running.contains)
            let possible = founders + joined.count
            #expect(growth.voters.count == max(founders, possible - 1 + possible % 2))
            #expect(Set(growth.voters.dropFirst(founders)).isSubset(of: joined))
            #expect(growth.invited == invited.filter { !growth.voters.contains($0) })
        }
    }

    @Test func `a learner that caught up and then stopped does not count for a pair`() throws {
        var growth = try Growth()
        try growth.add(2)
        try growth.add(3)
        growth.start(2)
        try growth.run()
        growth.running = []
        growth.node.pass(2_000)
        growth.start(3)
        try growth.run()
        #expect(growth.voters == [1])
    }

    @Test func `catching up may outlast the invitation, and fetching may not`() throws {
        var growth = try Growth()
        try growth.add(2)
        try growth.add(3)
        growth.node.pass(3_600_000)
        #expect(try growth.send([fetch(key: 7)]) == [unknown])
        growth.start(2)
        growth.start(3)
        try growth.run()
        #expect(growth.voters == [1, 2, 3] && growth.invited.isEmpty)
    }

    @Test(arguments: [false, true])
    func `a voter that dies between two promotions is waited for`(restartsLeader: Bool) throws {
        var growth = try Growth()
        try growth.add(2)
        try growth.add(3)
        try growth.ask(.seal)
        growth.start(2)
        growth.start(3)
        try growth.run(rounds: 1)
        growth.running = [3]
        try growth.node.submit(1, [.init(note: 1)])
        try growth.run()
        #expect(growth.voters == [1, 2])
        #expect(try growth.node.answers().isEmpty)
        if restartsLeader { try growth.restart() }
        growth.running = [2, 3]
        try growth.run()
        #expect(growth.voters == [1, 2, 3] && growth.invited.isEmpty)
        #expect(growth.node.replica.ledger.applied == growth.node.replica.catalogue.lastIndex)
    }

    @Test func `a replacement takes the address and the vote of a dead host`() throws {
        var growth = try Growth(voters: 3)
        growth.running = [2]
        try growth.ask(.change(.remove(NodeID(3))))
        try growth.ask(.change(.add(NodeID(4), address: "n3:1")))
        #expect(try growth.send([growth.invitation(4)]) == [done])
        growth.start(4)
        try growth.run()
        #expect(growth.voters == [1, 2, 4])
    }

    @Test func `the first of two fetches counts, until a new secret voids the line`() throws {
        var growth = try Growth()
        try growth.add(2)
        #expect(
            try growth.send([fetch(key: 7), fetch(key: 8), fetch(key: 7)]) == [done, used, done])
        #expect(try growth.send([growth.invitation(2), fetch(key: 8)]) == [done, used])
        let again = [growth.invitation(2, secret: 2), fetch(key: 7), fetch(secret: 2, key: 8)]
        #expect(try growth.send(again) == [done, unknown, done])
    }

    @Test func `only a learner has an invitation`() throws {
        var growth = try Growth()
        #expect(
            try growth.send([growth.invitation(1), growth.invitation(2)]) == [unknown, unknown])
        try growth.add(2)
        #expect(try growth.send([.end(NodeID(2))]) == [.refused])
        try growth.ask(.change(.remove(NodeID(2))))
        try growth.add(2, isInvited: false)
        #expect(try growth.send([fetch(key: 7)]) == [unknown])
    }

    @Test func `a restore drops the invitations`() throws {
        var growth = try Growth()
        try growth.add(2)
        try growth.ask(.seal)
        var ledger = growth.node.replica.ledger
        let genesis = Genesis(
            clusterID: Identifier(high: 1, low: 1),
            members: [Member(id: NodeID(1), address: "a:1")],
            administrator: try #require(ledger.directory.token(ScriptedNode.administrator)),
            rules: .newest)
        let seal = try #require(growth.node.replica.catalogue.lastHeader)
        ledger.found(genesis, on: seal, segmentCount: 1, keepsTokens: true)
        #expect(growth.invited == [2] && ledger.directory.invitations.rows.isEmpty)
    }
}
