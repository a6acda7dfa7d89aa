import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import Consensus
@testable import Replica

private let first: Identifier = .init(high: 1, low: 1)
private let second: Identifier = .init(high: 2, low: 2)
private let hook: SubscriptionRow = .init(
    name: "hook", application: Sink.application, reach: .all, filters: [], term: "", maker: "1",
    position: .zero, sink: Sink(.webhook, address: "https://example.com/"))
private let sink: LeaseSubject = .subscription(hook.id)

extension ScriptedNode {
    /// A leader with a sink and a connected gateway.
    fileprivate static func withSink(members: Int = 1) throws -> ScriptedNode {
        var node = try ScriptedNode(members: members)
        try node.lead()
        try node.commit()
        node.replica.clientConnected(gateway, &node.current)
        try node.change(1, .createSubscription(hook))
        return node
    }

    fileprivate mutating func commit() throws {
        turn()
        for _ in 0..<3 {
            try write()
            if replica.members.count > 1 { acknowledgeRound() }
        }
    }

    /// Plain `acknowledge` would also confirm every later round of reads.
    fileprivate mutating func acknowledgeRound() {
        acknowledge(readContext: replica.consensus.reads.context)
    }

    fileprivate mutating func change(_ id: UInt64, _ change: DirectoryChange) throws {
        command(id, .directory(change))
        try commit()
    }

    fileprivate func lease(_ subject: LeaseSubject = sink) throws -> LeaseRecord {
        try #require(replica.ledger.directory.lease(of: subject))
    }

    /// Sends a request without ending the turn.
    fileprivate mutating func request(_ change: LeaseChange) {
        replica.noteLeases(
            [LeaseRequest(change, sentAt: now)], from: Self.gateway, &current)
    }

    fileprivate mutating func hold(_ subject: LeaseSubject = sink, by holder: Identifier) throws {
        request(try lease(subject).change(.hold, by: holder))
        try commit()
    }

    fileprivate mutating func grants() throws -> [LeaseGrant] {
        try take(.leaseGrants).flatMap { try LeaseFrames.grants(0..<$0.count, $0.span) }
    }

    /// Lets `second` claim once a second; how long it takes to get the lease.
    fileprivate mutating func secondsUntilTakeover(_ subject: LeaseSubject = sink) throws -> Int {
        for seconds in 1...100 {
            pass(1_000)
            try hold(subject, by: second)
            if try lease(subject).holder == second { return seconds }
        }
        return .max
    }
}

/// How a leader times leases.
@Suite struct LeaseKeeperTests {
    @Test func `an idle holder keeps its lease without entries`() throws {
        var node: ScriptedNode = try .withSink()
        try node.hold(by: first)
        let applied: LogIndex = node.replica.ledger.applied
        for _ in 0..<200 {
            node.pass(1_000)
            try node.hold(by: first)
            try node.hold(by: second)
        }
        let grants: [LeaseGrant] = try node.grants()
        #expect(node.replica.ledger.applied == applied)
        #expect(grants.count == 200 && grants.allSatisfy { $0.holder == first })
        #expect(grants.last?.sentAt == node.now)
    }

    @Test(arguments: [-86_400, 0, 86_400] as [Int64])
    func `a term runs on elapsed time, whatever the wall clock does`(jump: Int64) throws {
        for (subject, term) in [(sink, 30), (LeaseSubject.mail, 20)] {
            var node: ScriptedNode = try .withSink()
            node.clockAhead = 86_400_000_000
            try node.hold(subject, by: first)
            try node.hold(subject, by: first)
            node.clockAhead += jump * 1_000_000
            let seconds: Int = try node.secondsUntilTakeover(subject)
            #expect(seconds == term + 1, "\(subject)")
        }
    }

    @Test func `a grant waits for a majority, and is lost with the leadership`() throws {
        var node: ScriptedNode = try .withSink(members: 3)
        try node.hold(by: first)
        let renewal: LeaseChange = try node.lease().change(.hold, by: first)
        node.request(renewal)
        node.turn()
        let early: [LeaseGrant] = try node.grants()
        node.acknowledgeRound()
        let confirmed: [LeaseGrant] = try node.grants()
        node.request(renewal)
        node.turn()
        node.stepDown()
        let deposed: [LeaseGrant] = try node.grants()
        #expect(early.isEmpty && confirmed.count == 1 && deposed.isEmpty)
    }

    @Test func `nothing is granted while the expiry is on its way`() throws {
        var node: ScriptedNode = try .withSink()
        try node.hold(by: first)
        try node.hold(by: first)
        _ = try node.grants()
        node.pass(30_000)
        node.turn()
        let record: LeaseRecord = try node.lease()
        #expect(record.until == .untilReleased && !node.tasks.isEmpty, "proposed, not applied")
        node.request(record.change(.hold, by: first))
        try node.commit()
        let grants: [LeaseGrant] = try node.grants()
        #expect(grants.isEmpty)
    }

    @Test func `a new leader gives the logged holder a full term, and renews it at once`() throws {
        var old: ScriptedNode = try .withSink()
        try old.hold(by: first)
        var node = try ScriptedNode(on: old.disk, settings: old.settings)
        node.pass(3_600_000)
        try node.lead()
        try node.commit()
        node.replica.clientConnected(ScriptedNode.gateway, &node.current)
        for _ in 0..<29 {
            node.pass(1_000)
            try node.hold(by: second)
        }
        let applied: LogIndex = node.replica.ledger.applied
        try node.hold(by: first)
        let holders: [Identifier] = try node.grants().map(\.holder)
        #expect(holders == [first] && node.replica.ledger.applied == applied)
    }

    @Test func `a release frees the lease at once and logs the position`() throws {
        var node: ScriptedNode = try .withSink()
        try node.hold(by: first)
        node.request(try node.lease().change(.release, by: first, position: Sequence(1)))
        try node.commit()
        let record: LeaseRecord = try node.lease()
        #expect(record.until == .absent && record.position == Sequence(1))
    }

    @Test func `a sink's positions of one second are one entry`() throws {
        var node: ScriptedNode = try .withSink()
        try node.hold(by: first)
        let applied: LogIndex = node.replica.ledger.applied
        for position: UInt64 in 1...10 {
            node.pass(100)
            node.request(try node.lease().change(.hold, by: first, position: Sequence(position)))
            try node.commit()
        }
        let record: LeaseRecord = try node.lease()
        #expect(node.replica.ledger.applied == applied.next && record.position == Sequence(10))
    }

    @Test func `a subscriber's claims and acknowledgements wait for no timer`() throws {
        var node: ScriptedNode = try .withSink()
        let row = SubscriptionRow(
            name: "copy", application: "t", reach: .all, filters: [], term: "", maker: "1",
            position: .zero)
        let subject = LeaseSubject.subscription(row.id)
        try node.change(2, .createSubscription(row))
        try node.hold(subject, by: first)
        for position: UInt64 in [2, 4, 6] {
            // The holder and a reader without the lease share an entry.
            let (lease, applied) = (try node.lease(subject), node.replica.ledger.applied)
            node.request(lease.change(.hold, by: first, position: Sequence(position - 1)))
            node.request(lease.acknowledgement(before: Sequence(position)))
            try node.commit()
            let record: LeaseRecord = try node.lease(subject)
            #expect(record.position == Sequence(position) && record.holder == first)
            #expect(record.until == .untilReleased && node.replica.ledger.applied == applied.next)
        }
    }

    @Test func `a recreated sink inherits neither position nor holder`() throws {
        var node: ScriptedNode = try .withSink()
        let old: LeaseRecord = try node.lease()
        func use(_ position: UInt64, _ node: inout ScriptedNode) throws {
            node.request(old.change(.hold, by: first, position: Sequence(position)))
            try node.commit()
        }
        try use(0, &node)
        let claimed: LeaseRecord = try node.lease()
        // One use waits at the leader, and another one arrives late.
        try use(25, &node)
        try node.change(2, .deleteSubscription(hook.id))
        try node.change(3, .createSubscription(hook))
        node.pass(1_000)
        try use(26, &node)
        let record: LeaseRecord = try node.lease()
        #expect(claimed.holder == first && record.generation != old.generation)
        #expect(record.position == .zero && record.until == .absent)
    }

    @Test func `a position of an earlier round renews the lease and moves nothing`() throws {
        var node: ScriptedNode = try .withSink()
        try node.hold(by: first)
        let old: LeaseRecord = try node.lease()
        try node.change(2, .pauseSink(hook.id, true))
        try node.change(3, .pauseSink(hook.id, false))
        node.pass(1_000)
        node.request(old.change(.hold, by: first, position: Sequence(2)))
        try node.commit()
        let (record, grants): (LeaseRecord, [LeaseGrant]) = (try node.lease(), try node.grants())
        #expect(record.generation.round == 1 && record.position == .zero && grants.count == 1)
    }

    @Test func `a lease from before the upgrade ends after its old term, also in the future`()
        throws
    {
        var node: ScriptedNode = try .withSink()
        node.clockAhead = 86_400_000_000
        // Rules 3 logged each renewal like this.
        let use = SubscriptionUse(subscription: hook.id, reader: first, position: .zero)
        node.replica.log.propose(.useSubscriptions([use]), &node.current)
        try node.commit()
        node.clockAhead = 0
        let seconds: Int = try node.secondsUntilTakeover()
        #expect((61...62).contains(seconds))
    }
}
