import Bytes
import Ledger
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Batches of erasures, and compactions while erasures go on.
struct ManyErasuresTests {
    private static func id(_ number: Int) -> [UInt8] { Array("secret-\(number);".utf8) }

    private static func batch(_ ids: [[UInt8]]) -> DirectoryCommand.Change {
        .eraseBatch(ErasureBatch(uniqueIDs: ids, reason: "r"))
    }

    /// A single node with so many events. With a pause, no round begins until time passes.
    private func leader(
        events count: Int, pause: UInt64 = 0, lookups: Int = 8_192
    ) throws -> ScriptedNode {
        let founded = try ScriptedNode(members: 1)
        var settings: ReplicaSettings = founded.settings
        settings.erasurePauseNanoseconds = pause
        settings.lookupsPerTurn = lookups
        var node = try ScriptedNode(on: founded.disk, settings: settings)
        try node.lead()
        try node.submit(1, (0..<count).map { .init(id: "secret-\($0);", note: $0) })
        node.turn()
        try node.write()
        _ = try node.answers()
        return node
    }

    private func outcomes(_ node: inout ScriptedNode) throws -> [ErasureResults.Outcome] {
        for case .erasures(let results) in try node.replies().map(\.outcome) {
            return results.outcomes
        }
        return []
    }

    private func isStored(_ number: Int, _ node: ScriptedNode) -> Bool {
        node.disk.names.contains { node.disk.contents(of: $0)?.contains(Self.id(number)) ?? false }
    }

    @Test func `a batch erases what it may, and reports on each unique_id`() throws {
        var node: ScriptedNode = try leader(events: 4)
        try node.carryOut([
            .addHold(NamedID(uniqueID: Self.id(1)), reason: "court"),
            .erase(uniqueID: Self.id(2), reason: "r"),
        ])
        func erased(_ number: Int) throws -> ErasureResults.Outcome {
            let row: Erased = try #require(node.replica.ledger.erased(Self.id(number)))
            return .erased(events: 1, newest: row.sequences.last)
        }
        // The second time is a retry.
        for _ in 0..<2 {
            node.command(50, Self.batch([0, 1, 2, 9, 0].map(Self.id)))
            node.turn()
            try node.write()
            let found: [ErasureResults.Outcome] = try outcomes(&node)
            #expect(found == [try erased(0), .held, try erased(2), .unknownID, try erased(0)])
            #expect(node.replica.ledger.retention.erased.count == 2)
        }
        #expect((0..<4).map { isStored($0, node) } == [false, true, false, true])
        #expect(node.replica.ledger.answers.answer(to: ErasureBatch.request) == nil)
    }

    @Test func `the unique_ids of a batch are closed as soon as they are proposed`() throws {
        var node: ScriptedNode = try leader(events: 3)
        node.command(50, Self.batch([0, 1].map(Self.id)))
        node.turn()
        #expect(node.replica.ledger.retention.erased.isEmpty)
        try node.submit(2, (0..<3).map { .init(id: "secret-\($0);", note: 99) })
        node.turn()
        try node.write()
        #expect(
            try node.answers().flatMap(\.receipts).map(\.verdict) == [.erased, .erased, .appended])
    }

    @Test func `a batch of many steps takes two SEALs and one compaction`() throws {
        var node: ScriptedNode = try leader(events: 60, pause: 1_000_000_000, lookups: 30)
        let seals: UInt64 = node.replica.ledger.retention.sealCount
        node.command(50, Self.batch((0..<60).map(Self.id)))
        node.turn()
        try node.write()
        #expect(try outcomes(&node).count == 60)
        node.pass(1_000)
        node.turn()
        try node.write()
        let retention: Retention = node.replica.ledger.retention
        #expect(retention.sealCount == seals + 2)
        #expect(Set(retention.erased.map(\.removedBy)) == [retention.compactedThrough])
        #expect(!isStored(0, node) && !isStored(59, node))
    }

    @Test func `an author with its own reach erases only its application's events`() throws {
        var node: ScriptedNode = try leader(events: 1)
        try Author.make(on: &node)
        try Author.giveErasing(on: &node)
        _ = try node.post("x", of: "theirs", by: .order)
        _ = try node.post("x", of: "ours", by: .server)
        node.command(Self.batch([Array("ours".utf8), Array("theirs".utf8)]), by: .eve)
        node.turn()
        try node.write()
        #expect(try outcomes(&node) == [.erased(events: 1, newest: nil), .refused])
    }

    @Test func `a batch stops when its author loses the permission`() throws {
        var node: ScriptedNode = try leader(events: 1)
        try Author.make(on: &node)
        try Author.giveErasing(on: &node)
        _ = try node.post("x", of: "ours", by: .server)
        node.command(Self.batch([Array("ours".utf8)]), by: .eve)
        node.command(900, .directory(.deleteSession(Author.eve.credential)))
        node.turn()
        try node.write()
        #expect(try outcomes(&node) == [.refused])
        #expect(node.replica.ledger.retention.erased.isEmpty)
    }

    /// One more erasure comes before each write, so that the log is never without a newer one.
    private func eraseWithoutPause(_ numbers: Range<Int>, _ node: inout ScriptedNode) throws {
        for number in numbers {
            node.command(UInt64(100 + number), .erase(uniqueID: Self.id(number), reason: "r"))
            node.pass(10)
            node.turn()
            _ = try node.round()
        }
    }

    @Test func `bytes leave while erasures go on, with two SEALs for each round`() throws {
        var node: ScriptedNode = try leader(events: 120, pause: 15_000_000)
        try eraseWithoutPause(0..<120, &node)
        let retention: Retention = node.replica.ledger.retention
        let rounds: Int = Set(retention.erased.compactMap(\.removedBy)).count
        #expect(rounds >= 2 && !retention.pending.isEmpty)
        #expect(retention.sealCount <= 2 * (rounds + 1) && retention.sealCount <= 8)
        #expect(!isStored(0, node) && !isStored(20, node) && isStored(119, node))
        // A start applies the erasures that wait again, and needs their rows in the index.
        try node.write()
        var again = try ScriptedNode(on: node.disk, settings: node.settings)
        try again.lead()
        try again.write()
        #expect(again.replica.ledger.retention.erased.map(\.sequences.count).allSatisfy { $0 == 1 })
        #expect(again.replica.ledger.retention.pending.isEmpty && !isStored(119, again))
    }
}
