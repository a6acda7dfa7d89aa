import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import Replica

/// Tests of how a leader logs new subscriptions and reads of events.
@Suite struct SubscriptionUsesTests {
    private static func row(_ id: UInt64) -> SubscriptionRow {
        SubscriptionRow(
            name: "s\(id)", application: "t", reach: .all, filters: [],
            term: "", maker: "1", position: .greatest)
    }

    private func node() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        try node.carryOut((1...9).map { .directory(.createSubscription(Self.row($0))) })
        return node
    }

    @Test func `a subscription begins behind the record of its creation`() throws {
        let rows = try node().replica.ledger.directory.subscriptions
        #expect(Set(rows.map(\.position.value)) == Set(1...9))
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
