import Bytes
import Ledger
import PeerWire
import Records
import RevisionTables
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Tests of ownership after compactions, and of which revisions they remove.
struct CompactedOwnersTests {
    private static let latest = CompactionOrder(policy: .latest, sealsFirst: true)

    private func node() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1, segmentBytes: 4_096)
        try node.lead()
        try Author.make(on: &node)
        return node
    }

    /// The node as the next start finds it: what was taken away is in no cache.
    private func restarted(_ node: ScriptedNode) throws -> ScriptedNode {
        var next = try ScriptedNode(on: node.disk, settings: node.settings)
        next.posts = node.posts
        try next.lead()
        return next
    }

    /// Whether each revision of `a` was compacted away.
    private func compacted(_ node: inout ScriptedNode) throws -> [Bool] {
        node.query(900, .event(uniqueID: Array("a".utf8), revision: nil, history: true))
        node.turn()
        try node.hearMajority()
        return try #require(try node.texts().first).lines.map { $0.contains("\"compacted\":true") }
    }

    /// The count that a dry run reports.
    private func estimate(_ node: inout ScriptedNode) throws -> UInt64 {
        var (next, count) = (UInt64(0), UInt64(0))
        repeat {
            node.ask(7, .estimate(Self.latest, from: next))
            node.turn()
            try node.write()
            guard case .estimate(let page)? = try node.clusterReplies().first?.outcome else {
                Issue.record("no estimate")
                return 0
            }
            count += page.rows.reduce(0) { $0 + $1.figures.compacted }
            next = page.next
        } while next != 0
        return count
    }

    @Test func `what others wrote later never takes the owner's newest revision`() throws {
        var node = try node()
        for (content, author) in [
            ("1", Author.ada), ("2", .server), ("3", .eve), ("4", .administrator), ("5", .eve),
        ] {
            #expect(try node.post(content, by: author).verdict == .appended)
        }
        // The administrator's token acts for planox2 too, so its revision is of the owner's side.
        try node.archiveAll()
        #expect(try estimate(&node) == 3)
        try node.carryOut([.compact(Self.latest)])
        #expect(try compacted(&node) == [true, true, true, false, false])
        #expect(try node.post("6", by: .eve).verdict == .appended)
        try node.archiveAll()
        try node.carryOut([.compact(Self.latest)])
        #expect(try compacted(&node) == [true, true, true, false, true, false])
        // Tables that are rebuilt from stubs have the same owners.
        for name in try node.disk.list() where name.hasSuffix(".index") {
            try node.disk.remove(name)
        }
        var next = try restarted(node)
        #expect(try next.post("7", by: .eve).verdict == .appended)
        try next.archiveAll()
        try next.carryOut([.compact(Self.latest)])
        #expect(try compacted(&next) == [true, true, true, false, true, true, false])
        #expect(try next.post("8", by: .ada).verdict == .appended)
        try next.archiveAll()
        try next.carryOut([.compact(Self.latest)])
        #expect(try compacted(&next) == [true, true, true, true, true, true, true, false])
    }

    @Test func `a stub says whose the event is, and who repeats its own post`() throws {
        var node = try node()
        for (content, author) in [("1", Author.ada), ("2", .eve), ("3", .ada)] {
            #expect(try node.post(content, by: author).verdict == .appended)
        }
        try node.archiveAll()
        try node.carryOut([.compact(Self.latest)])
        #expect(try compacted(&node) == [true, true, false])
        try Author.takeRole(on: &node)
        node = try restarted(node)
        for content in ["1", "2", "3", "4"] {
            #expect(try node.post(content, by: .bob).verdict == .foreign)
        }
        #expect(try node.post("2", by: .eve).verdict == .duplicate)
        #expect(try node.post("1", by: .eve).verdict == .foreign)
        #expect(try node.post("1", by: .ada).verdict == .duplicate)
        #expect(try node.post("4", by: .ada).revision == Revision(4))
    }

    // MARK: Stubs of rules 2, which name no writer

    private struct NoOutputs: Error {}

    /// The leader of a raised log, in which `authors` had written one revision of `a` each, and a
    /// step of `order` was done under rules 2.
    private func raised(after order: CompactionOrder, authors: [Author]) throws -> ScriptedNode {
        var old = try ScriptedNode(members: 3, rules: .v2)
        for change in Author.creations { try old.followCommand(change) }
        for (number, author) in zip(UInt32(1)..., authors) {
            let record = old.draft("\(number)", by: author)
            try old.follow(.events, record: record, revision: Revision(number))
        }
        // A run leaves the newest sealed segment alone.
        for _ in 0..<2 {
            try old.follow(.noOperation)
            try old.follow(.seal(nil))
        }
        try old.followCommand(.compact(order))
        let run = try #require(old.replica.ledger.retention.run)
        let segment = try #require(old.replica.catalogue.archive.segments.first)
        let step = Records.Compaction(
            inputs: [segment.digest], cut: run.cut, policy: run.policy.rawValue,
            policyVersion: old.replica.ledger.retention.version, timeBound: run.timeBound,
            generation: 1)
        try old.follow(.compact(step))
        let open = try #require(old.replica.ledger.retention.open)
        try #require(!open.keepsWriters)
        try old.follow(.noOperation)
        guard case .made(let outputs, _)? = old.replica.archive.compacting.parts.first?.stage else {
            throw NoOutputs()
        }
        try old.follow(.compactDone(compaction: open.index, outputs: outputs))
        // The first start finishes the step, and the second has nothing of its inputs in a cache.
        return try old.restartedAsLeader().restartedAsLeader()
    }

    @Test func `behind stubs that name nobody the oldest revision that can be read decides`()
        throws
    {
        var node = try raised(
            after: CompactionOrder(policy: .latest, sealsFirst: false),
            authors: [Author](repeating: .ada, count: 39) + [.bob])
        #expect(try compacted(&node).count { $0 } == 39)
        #expect(try node.post("x", by: .ada).verdict == .foreign)
        #expect(try node.post("x", by: .bob).revision == Revision(41))
    }

    @Test func `where nothing can be read, only who may revise everything does`() throws {
        var node = try raised(
            after: CompactionOrder(policy: .newerThan, keptMicroseconds: 1, sealsFirst: false),
            authors: [.ada, .ada])
        #expect(try compacted(&node) == [true, true])
        for author in [Author.ada, .server] {
            #expect(try node.post("3", by: author).verdict == .foreign)
        }
        #expect(try node.post("3", by: .administrator).revision == Revision(3))
        // That makes it nobody's event either, also for the next leader.
        var next = try node.restartedAsLeader()
        next.posts = node.posts
        #expect(try next.post("4", by: .server).verdict == .foreign)
        #expect(try next.post("4", by: .administrator).revision == Revision(4))
    }
}
