import Bytes
import Ledger
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Case holds, where they race with posts, erasures and compactions.
struct CaseHoldTests {
    private static let name: [UInt8] = Array("case".utf8)
    private static let erasure: DirectoryCommand.Change = .erase(
        uniqueID: Array("a".utf8), reason: "r")

    private func leader() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        return node
    }

    private func post(_ events: [ScriptedNode.Event], on node: inout ScriptedNode) throws {
        node.posts += 1
        try node.submit(node.posts, events)
        node.turn()
        try node.write()
    }

    /// Covers what is recorded from now on.
    private func holdFuture(_ node: inout ScriptedNode) -> DirectoryCommand.Change {
        node.pass(1_000)
        return .addCaseHold(
            CaseHold(name: Self.name, scope: HoldScope(recordedSince: node.wall), reason: "r"))
    }

    private func outcome(
        of change: DirectoryCommand.Change, on node: inout ScriptedNode
    ) throws -> CommandReply.Outcome? {
        node.posts += 1
        node.command(node.posts, change)
        node.turn()
        try node.write()
        return try node.replies().last?.outcome
    }

    private func removedCount(_ node: ScriptedNode) -> UInt64 {
        let total: CompactionFigures = node.replica.status(now: node.now).storage.compaction.total
        return total.compacted + total.expired
    }

    @Test func `an erasure sees a covered revision that is in no entry yet`() throws {
        var node: ScriptedNode = try leader()
        try post([.init(note: 1)], on: &node)
        let hold: DirectoryCommand.Change = holdFuture(&node)
        try node.carryOut([hold])
        try node.submit(100, [.init(note: 2)])
        #expect(try outcome(of: Self.erasure, on: &node) == .heldForCase(name: Self.name))
    }

    @Test(arguments: [false, true])
    func `an erasure checks a history of several pages to its end`(isBatch: Bool) throws {
        var node: ScriptedNode = try leader()
        try post((0..<150).flatMap { [.init(note: $0), .init(id: "b", note: $0)] }, on: &node)
        let hold: DirectoryCommand.Change = holdFuture(&node)
        try node.carryOut([hold])
        try post([.init(note: 150)], on: &node)
        let ids: [[UInt8]] = [Array("a".utf8), Array("b".utf8)]
        let changes: [DirectoryCommand.Change] =
            isBatch
            ? [.eraseBatch(ErasureBatch(uniqueIDs: ids, reason: "r"))]
            : ids.map { .erase(uniqueID: $0, reason: "r") }
        for change in changes { _ = try outcome(of: change, on: &node) }
        #expect(ids.map { node.replica.ledger.erased($0)?.sequences.count } == [nil, 150])
    }

    @Test(arguments: [CompactionPolicy.latest, .newerThan, .expire])
    func `a covered revision beyond the cut keeps the earlier ones`(
        policy: CompactionPolicy
    ) throws {
        var node: ScriptedNode = try leader()
        try post((0..<2).flatMap { [.init(note: $0), .init(id: "b", note: $0)] }, on: &node)
        let hold: DirectoryCommand.Change = holdFuture(&node)
        try node.carryOut([hold])
        for id in ["c", "a"] {
            node.ask(1, .seal)
            node.turn()
            try node.write()
            try post([.init(id: id, note: 2)], on: &node)
        }
        node.pass(1_000)
        try node.carryOut([
            .compact(CompactionOrder(policy: policy, keptMicroseconds: 1, sealsFirst: false))
        ])
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        #expect(removedCount(node) == (policy == .latest ? 1 : 2))
    }

    /// Stops before the maintainer has made the outputs.
    private func beginStep(_ policy: CompactionPolicy, on node: inout ScriptedNode) throws {
        node.pass(1_000)
        node.command(
            100,
            .compact(
                CompactionOrder(
                    policy: policy, keptMicroseconds: policy.isByAge ? 1 : 0, sealsFirst: true)))
        node.turn()
        for _ in 0..<20 where node.replica.ledger.retention.open == nil {
            let entries: [LogTask] = node.tasks
            if entries.isEmpty {
                _ = try node.round()
                continue
            }
            node.tasks = []
            try node.writer.perform(entries, marking: &node.persist)
            node.replica.written(entries.count, &node.current)
            node.turn()
        }
        try #require(node.replica.ledger.retention.open?.isDone == false)
    }

    @Test(arguments: [CompactionPolicy.latest, .newerThan, .expire])
    func `a covered revision that arrives during a step keeps the earlier ones`(
        policy: CompactionPolicy
    ) throws {
        var node: ScriptedNode = try leader()
        try post((0..<2).flatMap { [.init(note: $0), .init(id: "b", note: $0)] }, on: &node)
        let hold: DirectoryCommand.Change = holdFuture(&node)
        try node.carryOut([hold])
        try beginStep(policy, on: &node)
        try post([.init(note: 2)], on: &node)
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        let total: CompactionFigures = node.replica.status(now: node.now).storage.compaction.total
        // An expiry also removes administrative events, but leaves no stub here.
        #expect(total.compacted == [.latest: 1, .newerThan: 2, .expire: 0][policy])
        let key = node.replica.ledger.index.key(Array("a".utf8).span, 0..<1)
        let kept = try node.replica.ledger.index.revisions(
            of: key, in: .zero..<Sequence(.max), limit: 9)
        #expect(kept.count == 3)
    }

    @Test func `a further revision of a held event does not repeat the step`() throws {
        var node: ScriptedNode = try leader()
        let hold: DirectoryCommand.Change = holdFuture(&node)
        try node.carryOut([hold])
        try post([.init(note: 1)], on: &node)
        try beginStep(.latest, on: &node)
        let step: LogIndex? = node.replica.ledger.retention.open?.index
        try post([.init(note: 2)], on: &node)
        #expect(node.replica.ledger.retention.compactedThrough == step)
    }

    @Test func `a step that lacks room for a moment is tried again`() throws {
        var node: ScriptedNode = try leader()
        try post([.init(note: 1), .init(note: 2)], on: &node)
        try beginStep(.latest, on: &node)
        node.disk.plan(.noSpace, at: node.disk.operationCount)
        try node.write()
        #expect(node.replica.ledger.retention.lastResult == nil)
        node.now = node.now.advanced(byNanoseconds: node.settings.compactionReportNanoseconds)
        node.turn()
        try node.write()
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        #expect(removedCount(node) == 1)
    }

    @Test func `a hold voids the step that is being made`() throws {
        var node: ScriptedNode = try leader()
        try post([.init(note: 1), .init(note: 2)], on: &node)
        try beginStep(.latest, on: &node)
        let hold = CaseHold(name: Self.name, scope: HoldScope(), reason: "r")
        #expect(try outcome(of: .addCaseHold(hold), on: &node) == .done(.held))
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        #expect(removedCount(node) == 0)
    }
}
