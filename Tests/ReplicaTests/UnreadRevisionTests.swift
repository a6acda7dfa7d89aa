import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import Replica

/// Tests of compaction steps that meet a sink or subscription, on a leader of three.
struct UnreadRevisionTests {
    private static let latest = CompactionOrder(policy: .latest, sealsFirst: true)
    private static let byAge = CompactionOrder(policy: .newerThan, sealsFirst: true)

    private static func row(_ name: String, at position: UInt64) -> SubscriptionRow {
        SubscriptionRow(
            name: name, application: "t", reach: .all, filters: [], term: "", maker: "1",
            position: Sequence(position))
    }

    /// A leader whose sequences 0 to 2 are revisions of one event. The reader `picky` selects nothing.
    private func node(rules: LogRules = .newest, readers: [SubscriptionRow] = []) throws
        -> ScriptedNode
    {
        var node = try ScriptedNode(members: 3, rules: rules)
        node.replica.log.settings.readerFilter = { row, _ in
            var filter = EventFilter()
            if row.name == "picky" { filter.scriptName = Array("no such script".utf8) }
            return filter
        }
        try node.lead()
        node.acknowledge()
        try node.submit(1, [.init(note: 1), .init(note: 2), .init(note: 3)])
        node.turn()
        try settle(&node)
        for row in readers { try carryOut(.directory(.createSubscription(row)), &node) }
        return node
    }

    private func settle(_ node: inout ScriptedNode) throws {
        for _ in 0..<12 {
            try node.write()
            node.acknowledge()
        }
    }

    private func carryOut(_ change: DirectoryCommand.Change, _ node: inout ScriptedNode) throws {
        node.command(node.replica.ledger.applied.value, change)
        node.turn()
        try settle(&node)
    }

    /// Lets node 2 report the same as the leader.
    private func agree(_ node: inout ScriptedNode) throws {
        node.report(from: 2, try #require(node.replica.archive.report(node.replica.log)))
        node.turn()
        try settle(&node)
    }

    private func finishRun(_ node: inout ScriptedNode) throws -> RemovedAmount? {
        for _ in 0..<8 where node.replica.ledger.retention.run != nil { try agree(&node) }
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        return node.replica.ledger.retention.account?.removed
    }

    private func notified(_ node: ScriptedNode) -> [String] {
        node.replica.ledger.directory.mail.notifications.map(\.rule)
    }

    @Test(arguments: UInt64(0)...3)
    func `latest spares the revisions from a reader's position on`(position: UInt64) throws {
        let slow = Self.row("slow", at: position)
        var node = try node(readers: [slow, Self.row("quick", at: 2)])
        try carryOut(.compact(Self.latest), &node)
        let removed = try #require(try finishRun(&node))
        #expect(removed.revisions == min(position, 2) && removed.spared == 2 - removed.revisions)
        #expect(removed.readers.map(\.id) == (position < 2 ? [slow.id] : []))
        #expect(notified(node).isEmpty)
    }

    @Test(arguments: [false, true])
    func `a reader that begins or is reset during a step makes it start over`(isReset: Bool) throws
    {
        let row = Self.row("late", at: isReset ? 3 : 1)
        var node = try node(readers: isReset ? [row] : [])
        try carryOut(.compact(Self.latest), &node)
        let first = try #require(node.replica.ledger.retention.open)
        let change: DirectoryChange =
            isReset ? .resetSubscription(row.id, to: Sequence(1)) : .createSubscription(row)
        // The majority agrees while the command is proposed, but not applied.
        node.command(1_000, .directory(change))
        node.turn()
        try agree(&node)
        #expect(node.replica.ledger.retention.compactedThrough == .zero)
        #expect(node.replica.ledger.retention.open?.index ?? .zero > first.index)
        let removed = try finishRun(&node)
        #expect(removed?.revisions == 1 && removed?.spared == 1)
    }

    @Test
    func `a policy by age waits for nobody, and names only the readers that it costs something`()
        throws
    {
        var node = try node(readers: [
            Self.row("slow", at: 2), Self.row("picky", at: 0), Self.row("done", at: 3),
        ])
        try carryOut(.compact(Self.byAge), &node)
        let removed = try finishRun(&node)
        #expect(removed?.revisions == 3 && removed?.spared == 0 && removed?.readers == [])
        #expect(notified(node) == ["t/slow"])
    }

    @Test func `a reader that passes the revisions during the step has lost nothing`() throws {
        let row = Self.row("slow", at: 0)
        var node = try node(readers: [row])
        try carryOut(.compact(Self.byAge), &node)
        #expect(
            node.replica.archive.report(node.replica.log)?.removed?.readers.map(\.id) == [row.id])
        let end = node.replica.ledger.nextSequence
        try carryOut(.directory(.resetSubscription(row.id, to: end)), &node)
        #expect(try finishRun(&node)?.revisions == 3 && notified(node).isEmpty)
    }

    @Test func `older rules run latest only without readers and without a period`() throws {
        var node = try node(rules: .v8)
        let period = CompactionOrder(policy: .latest, keptMicroseconds: 1, sealsFirst: true)
        try carryOut(.compact(period), &node)
        #expect(node.replica.ledger.retention.run == nil)
        try carryOut(.compact(Self.latest), &node)
        #expect(node.replica.ledger.retention.open != nil)
        try carryOut(.directory(.createSubscription(Self.row("late", at: 0))), &node)
        #expect(node.replica.ledger.retention.lastResult?.outcome == .stopped)
        try carryOut(.compact(Self.latest), &node)
        #expect(node.replica.ledger.retention.run == nil)
        #expect(node.replica.ledger.retention.compactedThrough == .zero)
    }

    @Test func `the unread ranges of a step and the readers of its end have these bytes`() throws {
        var step = Compaction(
            inputs: [.zero], cut: Sequence(9), policy: 1, policyVersion: 1,
            timeBound: Timestamp(microseconds: .max), generation: 1)
        step.unread = [Sequence(2)..<Sequence(3)]
        var amount = RemovedAmount(revisions: 1, freedBytes: 2)
        amount.spared = 3
        amount.readers = [
            AffectedReader(
                SubscriptionID(4), at: Sequence(5), recordedAt: Timestamp(microseconds: 7))
        ]
        func words(_ values: UInt64...) -> [UInt8] {
            values.reduce(into: []) { $0.append(littleEndian: $1) }
        }
        let done = ControlPayload.compactDone(
            compaction: LogIndex(1), outputs: [.zero], isRecorded: true, removed: amount)
        let stepEnd: [UInt8] = [4, 1, 0, 0, 0] + words(2, 3)
        let doneEnd: [UInt8] = words((1 << 63) + 1, 2, 3) + [1, 0] + words(4, 1, 5, 6, 7)
        for (payload, end) in [(ControlPayload.compact(step), stepEnd), (done, doneEnd)] {
            var body: [UInt8] = []
            payload.append(to: &body)
            #expect(body.suffix(end.count).elementsEqual(end))
            var cursor = ByteCursor(0..<body.count)
            let read = try ControlPayload(payload.kind, &cursor, body.span)
            #expect(read == payload)
        }
    }
}
