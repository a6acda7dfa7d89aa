import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Tests that the work of one turn is bounded, whatever is stored or posted.
struct JudgingTests {
    /// One node, with `count` revisions of one unique_id, nearly all of them archived.
    private func node(revisions count: Int) throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1, segmentBytes: 64 * 1_024)
        try node.lead()
        for first in stride(from: 0, to: count, by: 100) {
            try node.submit(
                UInt64(first / 100 + 1), (first..<(first + 100)).map { .init(id: "one", note: $0) })
            node.turn()
            try node.write()
        }
        #expect(try node.answers().flatMap(\.receipts).allSatisfy { $0.verdict == .appended })
        #expect(node.replica.ledger.index.count < count / 4)
        return node
    }

    private func indexReads(_ node: ScriptedNode) -> Int {
        (node.disk.readCounts ?? [:]).reduce(0) {
            $0 + ($1.key.hasSuffix(".index") ? $1.value : 0)
        }
    }

    @Test func `judging costs a few blocks, however many revisions a unique_id has`() throws {
        var node = try node(revisions: 6_000)
        node.disk.readCounts = [:]
        // New contents, and some that were there.
        let notes = [6_000, 6_001, 17, 5_999, 3_000, 6_002, 15, 16]
        try node.submit(1_000, notes.map { .init(id: "one", note: $0) })
        #expect(indexReads(node) <= 5 * notes.count)
        node.turn()
        try node.write()
        let receipts = try node.answers().flatMap(\.receipts)
        #expect(
            receipts.map(\.revision.value) == [6_001, 6_002, 18, 6_000, 3_001, 6_003, 16, 17])
        #expect(receipts.map { $0.verdict == .appended } == notes.map { $0 >= 6_000 })
    }

    @Test func `a replay of one unique_id looks at each revision once`() throws {
        var node = try node(revisions: 6_000)
        var filter = EventFilter()
        filter.uniqueID = Array("one".utf8)
        var from = Sequence.zero
        var found: [Int] = []
        node.disk.readCounts = [:]
        var blocks = 0
        var pages = 0
        while from < Sequence(6_000) {
            let request = SliceRequest(
                from: from, until: nil, form: .rows, byteLimit: .max, filter: filter)
            node.query(1, .slice(request))
            let before = indexReads(node)
            node.turn()
            blocks += indexReads(node) - before
            let page = try #require(try node.sliceRows().first)
            found += page.rows.map { Int($0.sequence.value) }
            try #require(page.head.next > from)
            from = page.head.next
            pages += 1
        }
        #expect(found == Array(0..<6_000))
        #expect(pages > 1)
        // 68 rows a block, and a search for the first of each page.
        #expect(blocks <= 6_000 / 68 + 12 * pages)
    }

    // MARK: Turns

    /// A leader of three that judges ten events a turn, and was sent 35 and 5 in two submits.
    private func busy() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 3)
        node.replica.log.settings.lookupsPerTurn = 10
        try node.lead()
        node.acknowledge()
        try node.write()
        try node.submit(1, (0..<35).map { .init(id: "e \($0)", note: $0) })
        try node.submit(2, (35..<40).map { .init(id: "e \($0)", note: $0) })
        return node
    }

    /// One turn, and whether another is to begin at once.
    private func turnOnce(_ node: inout ScriptedNode) -> Bool {
        node.replica.endTurn(&node.current)
        defer { node.current.wantsTurn = false }
        return node.current.wantsTurn
    }

    @Test func `a long submit goes on in later turns, and those behind it wait`() throws {
        var node = try busy()
        var proposed: [UInt64] = []
        var goesOn = true
        while goesOn, proposed.count < 10 {
            goesOn = turnOnce(&node)
            proposed.append(node.replica.catalogue.nextSequence.value)
        }
        #expect(proposed == [10, 20, 30, 40])
        node.turn()
        try node.write()
        node.acknowledge()
        node.turn()
        let answers = try node.answers()
        #expect(answers.map(\.batch) == [1, 2])
        #expect(answers.flatMap(\.receipts).map(\.sequence.value) == Array(0..<40))
    }

    @Test func `a leader that goes refuses what it had no time for, and what came behind`() throws {
        var node = try busy()
        #expect(turnOnce(&node))
        node.replica.log.stopLeading(&node.current)
        node.replica.heed(&node.current)
        node.turn()
        let answers = try node.answers()
        #expect(answers.map(\.batch) == [1, 2])
        #expect(answers.map(\.outcome) == [.unknown, .none])
    }
}
