import Bytes
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Tests that a deleted user's data leaves the files of a whole node, on a simulated disk.
struct DeletedUserTests {
    private static let ada = UserID(0x0a)
    private static let bob = UserID(0x0b)
    /// Ada's personal data as stored in commands of three kinds.
    private static let traces = [
        "ada@example.com", "Lovelace", "+44 20 1815", "Analytical Ltd", "countess@example.com",
        "saltsaltsaltsalt", "digestdigestdigestdigestdigestdi",
    ]

    private static func row(_ id: UserID, _ email: String) -> UserRow {
        var row = UserRow(id: id, email: email)
        row.firstName = "A."
        row.lastName = "Lovelace"
        return row
    }

    /// Has Ada and Bob made, and Ada changed, in segments that are archived.
    private func node() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1, segmentBytes: 1_024)
        try node.lead()
        try carryOut(1, .createUser(Self.row(Self.ada, "ada@example.com")), on: &node)
        var bob = UserRow(id: Self.bob, email: "bob@example.com")
        bob.lastName = "Babbage"
        try carryOut(2, .createUser(bob), on: &node)
        try post(10, on: &node)
        var change = UserChange(id: Self.ada)
        change.phone = "+44 20 1815"
        change.companyName = "Analytical Ltd"
        change.records = .client
        try carryOut(3, .updateUser(change), on: &node)
        try post(10, on: &node)
        change = UserChange(id: Self.ada)
        change.email = "countess@example.com"
        change.password = PasswordHash(
            cost: .current, salt: Array("saltsaltsaltsalt".utf8),
            digest: Array("digestdigestdigestdigestdigestdi".utf8))
        try carryOut(4, .updateUser(change), on: &node)
        try post(10, on: &node)
        #expect(node.replica.catalogue.archive.segments.count > 3)
        for trace in Self.traces { #expect(!node.disk.files(holding: trace).isEmpty) }
        return node
    }

    private func carryOut(
        _ id: UInt64, _ change: DirectoryChange, on node: inout ScriptedNode
    ) throws {
        node.command(id, .directory(change))
        node.turn()
        try node.write()
        guard case .done? = try node.replies().last?.outcome else {
            Issue.record("\(change) was not carried out")
            return
        }
    }

    /// Posts so many events.
    private func post(_ count: Int, on node: inout ScriptedNode) throws {
        for _ in 0..<count {
            let number = Int(node.replica.ledger.nextSequence.value)
            try node.submit(UInt64(number), [.init(id: "e\(number)", note: number)])
            node.turn()
            try node.write()
        }
    }

    private func expectForgotten(_ node: ScriptedNode) {
        #expect(node.replica.ledger.retention.newestErasure == nil)
        for trace in Self.traces { #expect(node.disk.files(holding: trace) == [], "\(trace)") }
        for trace in ["bob@example.com", "Babbage"] {
            #expect(node.disk.files(holding: trace).contains { $0.hasSuffix(".segment") })
        }
    }

    @Test func `no file says who was deleted, and everything else stays`() throws {
        var node = try node()
        let before = try LogAudit(of: node.replica.catalogue, on: node.disk)
        try carryOut(5, .deleteUser(Self.ada), on: &node)
        expectForgotten(node)
        let after = try LogAudit(of: node.replica.catalogue, on: node.disk)
        #expect(after.rows.prefix(before.rows.count).elementsEqual(before.rows))
        let changed = zip(before.commands, after.commands).filter { $0 != $1 }
        #expect(changed.map(\.0.request.low) == [1, 3, 4])
        #expect(changed.allSatisfy { $0.redacted == $1 })
        // Segments that say nothing of her are the files that they were.
        let generations = node.replica.catalogue.archive.segments.map(\.generation)
        #expect(generations.count { $0 == 1 } == 3 && generations.contains(0))
    }

    @Test func `a node starts from each state table that is left`() throws {
        var node = try node()
        try carryOut(5, .deleteUser(Self.ada), on: &node)
        try post(3, on: &node)
        let tables = node.disk.names.filter { $0.hasSuffix(".state") }
        #expect(tables.count == StateTableFile.keptCount)
        for table in tables {
            let disk = SimulatedDisk(copying: node.disk)
            disk.lose(table)
            var again = try ScriptedNode(on: disk, settings: node.settings)
            try again.lead()
            #expect(again.replica.ledger.directory == node.replica.ledger.directory)
            #expect(again.replica.ledger.retention.newestErasure == nil)
        }
    }

    @Test func `where nobody was deleted, raised rules change no segment`() throws {
        var node = try ScriptedNode(members: 1, rules: .v2)
        try node.lead()
        try carryOut(1, .createUser(Self.row(Self.ada, "ada@example.com")), on: &node)
        #expect(node.replica.rules == .minimum)
        #expect(node.replica.ledger.retention.newestErasure == nil)
        #expect(node.replica.catalogue.archive.segments.allSatisfy { $0.generation == 0 })
    }

    @Test func `a deletion beside a run of compactions loses neither`() throws {
        var node = try node()
        node.command(
            5, .compact(CompactionOrder(policy: .newerThan, keptMicroseconds: 1, sealsFirst: true)))
        node.turn()
        node.command(6, .directory(.deleteUser(Self.ada)))
        node.turn()
        try node.write()
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        expectForgotten(node)
    }

    @Test func `a segment that cannot be read is among those that are compacted`() throws {
        var node = try node()
        let file = FileName.segment(LogIndex(1))
        var bytes = try #require(node.disk.contents(of: file))
        bytes[try #require(bytes.firstRange(of: Array("ada@".utf8))).lowerBound] ^= 1
        node.disk.replace(file, with: bytes)
        let report = try node.maintainer.perform(
            .compaction(.lookForUsers(place: 0, version: 1, knownUsers: [Self.ada, Self.bob])))
        #expect(
            report
                == .compaction(.lookedForUsers(place: 0, version: 1, describesOthers: true)))
    }
}

extension SimulatedDisk {
    /// The files that hold the text.
    fileprivate func files(holding text: String) -> [String] {
        names.filter { contents(of: $0)?.firstRange(of: Array(text.utf8)) != nil }
    }
}
