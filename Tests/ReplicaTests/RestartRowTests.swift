import PeerWire
import Records
import Testing

@testable import Ledger
@testable import Replica

/// What a leader makes of acknowledgements around the restart row at sequence 2.
struct RestartRowTests {
    /// `old` and `plain` begin before the row, and `new` after it. Only `plain` has no removals.
    private func node() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        try node.carryOut(
            ["old", "plain", "marker", "new", "last"].map { name in
                .directory(
                    .createSubscription(
                        SubscriptionRow(
                            name: name, application: "t", reach: .all, filters: [], term: "",
                            maker: "1", position: .zero, pagesHaveRemovals: name != "plain")))
            })
        node.replica.log.ledger.readerRestart = ReaderRestart(
            sequence: Sequence(2), reason: .unlisted, compaction: .zero)
        return node
    }

    private func row(_ name: String, _ node: ScriptedNode) throws -> SubscriptionRow {
        try #require(node.replica.ledger.directory.subscription(name, of: "t"))
    }

    private func acknowledge(
        _ sequence: UInt64, of row: SubscriptionRow, on node: inout ScriptedNode
    ) throws {
        let change = row.lease.acknowledgement(before: Sequence(sequence + 1))
        node.replica.noteLeases([LeaseRequest(change)], from: ScriptedNode.gateway, &node.current)
        node.turn()
        try node.write()
    }

    @Test(
        arguments: [
            ("old", 1, 2, false), ("old", 2, 0, true), ("old", 3, 2, true),
            ("new", 2, 3, false), ("new", 3, 4, false), ("plain", 2, 3, false),
        ] as [(String, UInt64, UInt64, Bool)])
    func `no acknowledgement passes a restart row that is meant for its reader`(
        name: String, sequence: UInt64, position: UInt64, isReset: Bool
    ) throws {
        var node = try node()
        let before = try row(name, node)
        try acknowledge(sequence, of: before, on: &node)
        let after = try row(name, node)
        #expect(after.position == Sequence(position))
        #expect((after.generation != before.generation) == isReset)
        #expect(after.hasRestarted == (position == 0))
    }

    @Test func `a restart happens once, also if its acknowledgement is repeated`() throws {
        var node = try node()
        let before = try row("old", node)
        try acknowledge(2, of: before, on: &node)
        let applied = node.replica.ledger.applied
        try acknowledge(2, of: before, on: &node)
        #expect(node.replica.ledger.applied == applied)
        try acknowledge(2, of: try row("old", node), on: &node)
        #expect(try row("old", node).position == Sequence(3))
    }
}
