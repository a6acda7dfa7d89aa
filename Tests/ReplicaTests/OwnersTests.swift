import Bytes
import Ledger
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Tests of which writers may revise an event.
struct OwnersTests {
    private func node() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1, segmentBytes: 4_096)
        try node.lead()
        try Author.make(on: &node)
        return node
    }

    /// The foreign owner of the newest event: nil where its application owns it.
    private func newestOwner(_ node: ScriptedNode) throws -> UInt16? {
        var node = node
        let sequence = Sequence(node.replica.ledger.nextSequence.value - 1)
        let found = node.replica.log.entry(holding: sequence, &node.current)
        let entry = try #require(found)
        let offset = try node.replica.log.offset(of: sequence, in: entry)
        return try RecordView(
            decoding: entry.bytes.span, at: offset, end: entry.header.bodyRange.upperBound
        ).foreignOwner
    }

    // MARK: By right

    @Test func `nobody revises what another person wrote`() throws {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        let end = node.replica.ledger.nextSequence
        #expect(try node.post("2", by: .bob) == Receipt(verdict: .foreign, revision: .zero))
        #expect(try node.post("2", by: .order) == Receipt(verdict: .foreign, revision: .zero))
        #expect(node.replica.ledger.nextSequence == end)
        #expect(try node.post("2", by: .ada).revision == Revision(2))
    }

    @Test func `a server ends what a person's script began, and no person what a server did`()
        throws
    {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        #expect(try node.post("2", by: .server).verdict == .appended)
        #expect(try newestOwner(node) == nil)
        // It is hers yet.
        #expect(try node.post("3", by: .ada).verdict == .appended)
        #expect(try node.post("3", by: .bob).verdict == .foreign)
        #expect(try node.post("1", of: "b", by: .server).verdict == .appended)
        #expect(try node.post("2", of: "b", by: .ada).verdict == .foreign)
    }

    @Test func `a token goes on with what the one before it wrote`() throws {
        var node = try node()
        #expect(try node.post("1", by: .server).verdict == .appended)
        try node.carryOut([.revokeToken(Author.server.credential)])
        #expect(try node.post("2", by: .newServer).revision == Revision(2))
        // An administrator's token acts for the application that it names.
        #expect(try node.post("3", by: .administrator).revision == Revision(3))
        #expect(try newestOwner(node) == nil)
    }

    // MARK: By permission

    @Test func `a session's lost permission counts from the moment it is proposed`() throws {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        var change = UserChange(id: UserID(0xa))
        change.records = .liaison
        node.command(.directory(.updateUser(change)), by: .administrator)
        node.turn()
        #expect(node.replica.log.openCommand != nil)
        #expect(try node.post("2", by: .ada).verdict == .tokenRefused)
        #expect(try node.post("3", by: .ada).verdict == .tokenRefused)
        #expect(node.replica.ledger.directory.session(Author.ada.credential) != nil)
    }

    @Test func `whoever may revise does, and the record says whose event it is`() throws {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        #expect(try node.post("2", by: .eve).verdict == .appended)
        #expect(try newestOwner(node) == 3)
        #expect(try node.post("3", by: .ada).verdict == .appended)
        #expect(try newestOwner(node) == nil)
        // Revising another writer's event does not transfer its ownership.
        #expect(try node.post("4", by: .bob).verdict == .foreign)
    }

    @Test func `a repeated post is answered as ever when its author may not revise any more`()
        throws
    {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        let first = try node.post("2", by: .eve)
        // The same content by the owner, later.
        #expect(try node.post("3", by: .ada).verdict == .appended)
        #expect(try node.post("2", by: .ada, expected: 3).revision == Revision(4))
        try Author.takeRole(on: &node)
        for _ in 0..<2 {
            var again = try node.post("2", by: .eve)
            #expect(again.verdict == .duplicate)
            again.verdict = .appended
            #expect(again == first)
            #expect(try node.post("5", by: .eve).verdict == .foreign)
            try node.archiveAll()
        }
        try node.carryOut([.directory(.deleteSession(Author.eve.credential))])
        #expect(try node.post("2", by: .eve).verdict == .duplicate)
        #expect(try node.post("5", by: .eve).verdict == .tokenRefused)
    }

    @Test func `a revision for another application is filed under the owner's`() throws {
        var node = try node()
        #expect(try node.post("1", by: .server).verdict == .appended)
        let other = Author(credential: Author.administrator.credential, application: "planoorder")
        let receipt = try node.post("2", by: other)
        let found = node.replica.log.entry(holding: receipt.sequence, &node.current)
        let writer = try node.replica.log.storedWriter(
            of: receipt.sequence, in: try #require(found))
        #expect(writer?.application == Array("planox2".utf8))
        #expect(try newestOwner(node) == 3)
        #expect(try node.post("2", by: other).leafHash == receipt.leafHash)
        #expect(try node.post("3", by: .order).verdict == .foreign)
    }

    // MARK: What is told

    @Test(arguments: [nil, 0, 1, 2, 3])
    func `a refusal tells neither the content nor the revision`(_ expected: UInt32?) throws {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        #expect(try node.post("2", by: .ada).verdict == .appended)
        for content in ["1", "2", "3"] {
            #expect(
                try node.post(content, by: .bob, expected: expected)
                    == Receipt(verdict: .foreign, revision: .zero))
        }
    }

    @Test func `an erased unique_id is answered as such, whoever asks`() throws {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        try node.carryOut([.erase(uniqueID: Array("a".utf8), reason: "")])
        for author in [Author.ada, .bob, .eve, .server] {
            #expect(try node.post("1", by: author).verdict == .erased)
        }
    }

    // MARK: The archive

    @Test func `an archived event has its owner, who is looked up once`() throws {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        #expect(try node.post("2", by: .server).verdict == .appended)
        try node.archiveAll()
        #expect(try node.post("3", by: .bob).verdict == .foreign)
        #expect(try node.post("3", by: .ada).revision == Revision(3))
        node.disk.readCounts = [:]
        for number in 4..<20 {
            #expect(try node.post("\(number)", by: .server).revision.value == UInt32(number))
            #expect(try node.post("x", by: .bob).verdict == .foreign)
        }
        let reads = node.disk.readCounts ?? [:]
        #expect(reads.filter { $0.key.hasSuffix(".segment") }.values.reduce(0, +) == 0)
    }

    @Test func `an event whose owner stands in a damaged segment is judged once that is mended`()
        throws
    {
        let founded = try ScriptedNode.withArchive()
        var settings = founded.settings
        settings.log.heldSegments = 0
        var node = try ScriptedNode(on: founded.disk, settings: settings)
        try node.lead()
        node.acknowledge()
        try node.settle()
        let file = FileName.segment(LogIndex(1))
        let good = SimulatedDisk(copying: node.disk)
        let byteCount = try #require(node.disk.contents(of: file)).count
        node.disk.flipBit(8 * (byteCount / 2), of: file)
        func revise(
            _ batch: UInt64, _ note: Int = 1_000, oldest: UInt64? = nil
        ) throws -> [Receipt.Verdict] {
            let events = (0..<10).map { ScriptedNode.Event(id: "e\($0)", note: note + $0) }
            try node.submit(batch, events, oldest: oldest)
            node.turn()
            try node.write()
            node.acknowledge()
            return try node.answers().flatMap(\.receipts).map(\.verdict)
        }
        let verdicts = try revise(1_000)
        // Events that are checked before the damage is met do not wait for those after it.
        #expect(verdicts.count == 10 && verdicts.contains(.unjudged))
        #expect(verdicts.allSatisfy { $0 == .unjudged || $0 == .appended })
        try node.fetch(from: [2: good, 3: good])
        // Nobody acknowledged anything meanwhile.
        try node.lead()
        node.acknowledge()
        try node.settle()
        // Sent before the gateway knew of those: they come before these, once they come again.
        #expect(try revise(1_001, 2_000, oldest: 1_000) == verdicts)
        #expect(
            try revise(1_002) == verdicts.map { $0 == .unjudged ? .appended : .duplicate })
    }

    @Test func `an order to erase reaches the events of the author's application`() throws {
        var node = try node()
        #expect(try node.post("1", of: "ours", by: .ada).verdict == .appended)
        #expect(try node.post("1", of: "theirs", by: .order).verdict == .appended)
        try node.archiveAll()
        try Author.giveErasing(on: &node)
        #expect(try node.erase("theirs", by: .eve) == .refused)
        #expect(try node.erase("ours", by: .eve) == .done(.erased(1)))
        #expect(try node.erase("theirs", by: .administrator) == .done(.erased(1)))
    }

    @Test func `the next leader judges alike`() throws {
        var node = try node()
        #expect(try node.post("1", by: .ada).verdict == .appended)
        #expect(try node.post("2", by: .eve).verdict == .appended)
        try node.archiveAll()
        #expect(try node.post("1", of: "b", by: .ada).verdict == .appended)
        #expect(try node.post("3", by: .eve).verdict == .appended)
        var next = try ScriptedNode(on: node.disk, settings: node.settings)
        try next.lead()
        for id in ["a", "b"] {
            #expect(try next.post("4", of: id, by: .bob).verdict == .foreign)
            #expect(try next.post("4", of: id, by: .ada).verdict == .appended)
        }
    }
}
