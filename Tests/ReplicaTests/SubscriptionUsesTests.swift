import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import Replica

/// Tests of how a leader logs the use of subscriptions and reads of events.
@Suite struct SubscriptionUsesTests {
    private static func row(_ id: UInt64) -> SubscriptionRow {
        SubscriptionRow(
            name: "s\(id)", application: "t", reach: .all, filters: [],
            term: "", maker: "1", position: .greatest)
    }

    private static func uses(_ ids: ClosedRange<UInt64>, _ position: UInt64) -> [SubscriptionUse] {
        ids.map {
            SubscriptionUse(
                subscription: row($0).id, reader: Identifier(high: 1, low: $0),
                position: Sequence(position))
        }
    }

    private func node(rules: LogRules = .newest) throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1, rules: rules)
        try node.lead()
        try node.carryOut((1...9).map { .directory(.createSubscription(Self.row($0))) })
        return node
    }

    private func positions(_ node: ScriptedNode) -> Set<UInt64> {
        Set(node.replica.ledger.directory.subscriptions.map(\.position.value))
    }

    @Test func `all that readers say within a second is one entry`() throws {
        var node = try node(rules: .v3)
        // Each begins behind the administrative event that made it.
        #expect(positions(node) == Set(1...9))
        // Only holders have a position.
        node.replica.noteUses(Self.uses(1...9, 0))
        node.turn()
        try node.write()
        node.pass(1_000)
        let start = node.replica.ledger.applied
        node.replica.noteUses(Self.uses(1...9, 20))
        node.turn()
        try node.write()
        #expect(node.replica.ledger.applied == start.next && positions(node) == [20])
        for position in 21...30 {
            node.pass(50)
            node.replica.noteUses(Self.uses(1...9, UInt64(position)))
            node.turn()
            try node.write()
        }
        #expect(node.replica.ledger.applied == start.next && positions(node) == [20])
        #expect(node.replica.nextDeadline() <= node.now.advanced(byNanoseconds: 500_000_000))
        node.pass(500)
        node.turn()
        try node.write()
        #expect(node.replica.ledger.applied == start.next.next && positions(node) == [30])
        // Nothing new is nothing to write.
        node.pass(2_000)
        node.replica.noteUses(Self.uses(1...9, 30) + Self.uses(77...78, 30))
        node.turn()
        try node.write()
        #expect(node.replica.ledger.applied == start.next.next)
    }

    @Test func `who looks at an event is on record by the event's mark`() throws {
        var node = try node()
        let directory = node.replica.ledger.directory
        let next = node.replica.ledger.nextSequence
        try node.carryOut([.look(at: Array("i-1".utf8)), .look(at: [])])
        #expect(node.replica.ledger.nextSequence == next.advanced(by: 2))
        #expect(node.replica.ledger.directory == directory, "it changes nothing")
        var filter = EventFilter()
        filter.resources = .administration
        node.query(
            1,
            .slice(
                SliceRequest(from: next, until: nil, form: .rows, byteLimit: .max, filter: filter)))
        node.turn()
        let rows = try node.slices().flatMap {
            String(decoding: $0.rows, as: UTF8.self).split(separator: "\n")
        }
        let mark = node.replica.ledger.subject(of: node.replica.ledger.mark(of: Array("i-1".utf8)))
        #expect(rows.count == 2 && rows[0].contains("\"subject\":\"\(mark)\""))
        #expect(rows[1].contains("\"subject\":\"s\"") && !rows.joined().contains("i-1"))
    }
}
