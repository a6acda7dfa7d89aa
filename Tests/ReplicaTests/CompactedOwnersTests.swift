import Bytes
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
}
