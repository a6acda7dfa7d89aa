import Bytes
import Crypto
import Ledger
import PeerWire
import Reading
import Records
import SegmentLog
import Testing

@testable import Replica

struct RemovalRowTests {
    private static let byAge: DirectoryCommand.Change = .compact(
        CompactionOrder(policy: .newerThan, keptMicroseconds: 1, sealsFirst: true))

    private func slice(from: Sequence, reach: EventReach = .all) -> Query.Subject {
        var filter = EventFilter()
        filter.wantsRemovals = true
        filter.reach = reach
        // No event has it, and removal rows ignore it.
        filter.uniqueID = Array("absent".utf8)
        return .slice(
            SliceRequest(from: from, until: nil, form: .rows, byteLimit: .max, filter: filter))
    }

    /// The rows of the whole log, without their sequences and times.
    private func rows(_ node: inout ScriptedNode, hasPeers: Bool = false, reach: EventReach = .all)
        throws -> [String]
    {
        var bytes: [UInt8] = []
        var from = Sequence.zero
        while from < node.replica.ledger.nextSequence {
            node.query(9, slice(from: from, reach: reach))
            node.turn()
            if hasPeers { node.acknowledge() }
            let slice = try #require(try node.slices().first)
            bytes += slice.rows
            from = slice.head.next
        }
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n").map {
            String($0.split(separator: ",", maxSplits: 2)[2])
        }
    }

    private func run(_ id: UInt64, _ change: DirectoryCommand.Change, on node: inout ScriptedNode)
        throws
    {
        node.pass(10)
        node.command(id, change)
        node.turn()
        try node.write()
    }

    @Test func `a step that removes nothing lists the stubs of earlier revisions once`() throws {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        let latest = DirectoryCommand.Change.compact(
            CompactionOrder(policy: .latest, sealsFirst: true))
        try node.submit(1, [.init(note: 1)])
        for id in 1...UInt64(node.settings.compactionSegments) { try run(id, latest, on: &node) }
        let second = node.replica.ledger.nextSequence.value
        try node.submit(2, [.init(note: 2)])
        node.turn()
        try run(20, latest, on: &node)
        #expect(try rows(&node).isEmpty)
        let expected = [0, second].map {
            #""removal":{"reason":"compacted","sequences":[[\#($0),\#($0)]]}}"#
        }
        for id: UInt64 in [21, 22] {
            try run(id, Self.byAge, on: &node)
            #expect(try rows(&node) == expected)
        }
    }

    @Test(arguments: [nil, "shop", "other"] as [String?])
    func `an application is told of an erasure unless it is known to be another's`(owner: String?)
        throws
    {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        try node.submit(1, [.init(note: 1)])
        node.turn()
        try node.write()
        var erasure = Erasure(
            request: Identifier(high: 3, low: 9), author: TokenID(1),
            closedMark: node.replica.ledger.mark(of: [0x61]), uniqueID: [0x61], reason: "r")
        (erasure.events, erasure.owner) = ([.zero], owner)
        var body: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "erase", subject: "s", details: Array("{}".utf8), application: "",
            writtenBy: "w", to: &body)
        RecordEncoder.decide(revision: Revision(1), salts: node.replica.log.salts, at: 0, in: &body)
        ControlPayload.erase(erasure).append(to: &body)
        _ = node.replica.log.propose(.erase, records: 1, body: body, &node.current)
        node.turn()
        try node.write()
        let shop = EventReach(
            auditEvents: .own, administration: .own, application: Array("shop".utf8), number: 9)
        let expected =
            owner == "other" ? [] : [#""removal":{"reason":"erased","sequences":[[0,0]]}}"#]
        #expect(try rows(&node, reach: shop) == expected)
    }

    @Test func `a released hold restarts a run by age`() throws {
        var node = try ScriptedNode(members: 3)
        try node.lead()
        node.acknowledge()
        try node.submit(1, [.init(note: 1)])
        node.turn()
        try node.settle()
        let hold = CaseHold(name: [0x61], scope: HoldScope(scriptName: [0x61]), reason: "r")
        // No peer reports outputs, so the run stays under way.
        let changes = [.addCaseHold(hold), Self.byAge, .removeCaseHold(name: hold.name)]
        for (id, change) in zip(UInt64(1)..., changes) {
            try run(id, change, on: &node)
            for _ in 0..<2 { try node.settle() }
        }
        let ledger = node.replica.ledger
        let running = try #require(ledger.retention.run)
        #expect(running.restartedAt > running.index)
        var state: [UInt8] = []
        ledger.appendState(to: &state)
        var cursor = ByteCursor(0..<state.count)
        let read = try Ledger(
            state: &cursor, state.span, seed: node.replica.log.index.seed, archive: nil)
        #expect(read.retention.run == running)
    }

    @Test func `a step with too many ranges makes readers start again on the new files`() throws {
        var node = try ScriptedNode(members: 3)
        try node.lead()
        node.acknowledge()
        try node.submit(1, [.init(note: 1)])
        node.turn()
        try node.settle()
        try run(1, Self.byAge, on: &node)
        for _ in 0..<2 { try node.settle() }
        let part = try #require(node.replica.archive.compacting.parts.first)
        let before = node.replica.catalogue.archive
        let many = (0..<UInt64(RemovedRanges.stepLimit)).map { Sequence(2 * $0)...Sequence(2 * $0) }
        node.replica.archive.compacting.parts[0].readers.add(many, for: .all)
        node.turn()
        let stage = try #require(part.stage)
        node.report(from: 2, .init(compaction: part.open.index, stage: stage))
        try node.settle()
        #expect(try rows(&node, hasPeers: true) == [#""restart":{"reason":"unlisted"}}"#])
        let ledger = node.replica.ledger
        let query = Query(id: 1, consistency: .stale, subject: slice(from: .zero))
        #expect(query.needsNewerArchive(than: before, ledger))

        var state: [UInt8] = []
        ledger.appendState(to: &state)
        var cursor = ByteCursor(0..<state.count)
        let read = try Ledger(
            state: &cursor, state.span, seed: node.replica.log.index.seed, archive: nil)
        #expect(read.readerRestart == ledger.readerRestart && cursor.remaining == 0)
    }
}
