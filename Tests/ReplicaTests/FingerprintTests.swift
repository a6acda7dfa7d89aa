import Bytes
import Ledger
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Two contents of one event that a short index row cannot tell apart.
struct FingerprintTests {
    private func collidingNotes(_ node: ScriptedNode) throws -> (Int, Int) {
        let id = Array("a".utf8)
        let key = node.replica.ledger.index.key(id.span, 0..<id.count)
        var seen: [UInt32: Int] = [:]
        var note = 10
        while true {
            let draft = EventDraft.content(
                uniqueID: id, note: note, padding: 10, token: ScriptedNode.administrator,
                hash: node.hash
            ).draft
            let record = try RecordView(decoding: draft.span, at: 0, end: draft.count)
            let prefix = Digest(draft.span, at: record.digest.lowerBound).prefix
            if let earlier = seen.updateValue(note, forKey: key.fingerprint(prefix: prefix)) {
                return (earlier, note)
            }
            note += 1
        }
    }

    private func post(_ note: Int, to node: inout ScriptedNode) throws -> Receipt {
        node.posts += 1
        try node.submit(node.posts, [.init(note: note)], oldest: node.posts)
        node.turn()
        try node.write()
        return try #require(try node.answers().last?.receipts.first)
    }

    /// Archives each revision in a segment of its own.
    private func record(_ notes: [Int], on node: inout ScriptedNode) throws {
        for note in notes {
            #expect(try post(note, to: &node).verdict == .appended)
            try node.archiveAll()
        }
    }

    private func restarted(_ node: ScriptedNode) throws -> ScriptedNode {
        var next = try ScriptedNode(on: node.disk, settings: node.settings)
        next.posts = node.posts
        try next.lead()
        return next
    }

    @Test(arguments: [false, true])
    func `the record or stub decides between equal fingerprints`(compacts: Bool) throws {
        var node = try ScriptedNode(members: 1, segmentBytes: 4_096)
        try node.lead()
        let (first, second) = try collidingNotes(node)
        for notes in [[first, 1], [second, 2]] {
            try record(notes, on: &node)
            if compacts {
                try node.carryOut([.compact(CompactionOrder(policy: .latest, sealsFirst: true))])
            }
            node = try restarted(node)
        }
        #expect(!node.replica.log.index.hasWideTables)
        for (offset, note) in [first, 1, second, 2].enumerated() {
            let receipt = try post(note, to: &node)
            #expect(receipt.verdict == .duplicate && Int(receipt.revision.value) == offset + 1)
        }
    }

    @Test func `a candidate that cannot be read leaves only its own post unjudged`() throws {
        var node = try ScriptedNode(members: 1, segmentBytes: 4_096)
        try node.lead()
        let (first, second) = try collidingNotes(node)
        try record([1, first, 2, 3, 4], on: &node)
        let sequence = try post(first, to: &node).sequence
        node = try restarted(node)
        let archive = node.replica.catalogue.archive
        let segment = archive.segments[try #require(archive.place(holding: sequence))]
        node.disk.unreadableFile = segment.file
        #expect(try post(second, to: &node).verdict == .unjudged)
        #expect(try post(5, to: &node).verdict == .appended)
        node.disk.unreadableFile = nil
        node = try restarted(node)
        #expect(try post(second, to: &node).verdict == .appended)
    }
}
