import Bytes
import Consensus
import Crypto
import Ledger
import Linux
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// The files of a node of an earlier release (`tools/record-release`), in a cluster of three.
struct RecordedNodeTests {
    static let released = LogRules.allCases.filter { $0 <= .v9 }
    private static let input = FileName.segment(LogIndex(1))

    /// All of them, the inputs of a compaction among them.
    static func files(
        of rules: LogRules
    ) throws -> [(name: String, bytes: [UInt8])] {
        let tests = "\(#filePath)".split(separator: "/").dropLast(2).joined(separator: "/")
        // Each release has raised the protocol and the rules by one.
        let disk = try DirectoryDisk(
            path: "/\(tests)/Recorded/protocol-\(rules.rawValue + 2)/node", isReadOnly: true)
        return try disk.list().map { name in
            (name, try disk.read(name, at: 0, count: try disk.byteCount(of: name) ?? 0))
        }
    }

    static func entries(_ files: [(name: String, bytes: [UInt8])]) throws -> [Entry] {
        var entries: [Entry] = []
        for (name, bytes) in files
        where name.hasSuffix(".segment") && !name.hasSuffix(".1.segment") {
            var offset = SegmentHeader.encodedSize
            while offset < bytes.count {
                let header = try EntryHeader(verifying: bytes.span, at: offset)
                entries.append(
                    try Entry(verifying: Array(bytes[offset..<(offset + header.byteCount)])))
                offset += header.byteCount
            }
        }
        return entries
    }

    @Test(arguments: released)
    func `a node goes on with the files of an earlier release`(rules: LogRules) throws {
        let disk = SimulatedDisk()
        for (name, bytes) in try Self.files(of: rules) where name != Self.input {
            try disk.create(name, byteCount: bytes.count)
            try disk.write([bytes], to: name, at: 0)
        }
        let identity = try #require(NodeFiles.identity(disk.contents(of: FileName.identity) ?? []))
        let node = try ScriptedNode(
            on: disk, settings: ReplicaSettings(), cluster: identity.clusterID)
        #expect(node.replica.ledger.rules == RulesInForce(rules))
        #expect(node.replica.members.count == 3)
        #expect(node.replica.catalogue.archive.segments.map(\.generation) == [1, 0])
    }

    @Test(arguments: released)
    func `while the rules are old a follower writes the files of an earlier release`(
        rules: LogRules
    ) throws {
        let recorded = try Self.files(of: rules)
        let entries = try Self.entries(recorded)
        let genesis = try Genesis(entries[0])
        let founded = try SimulatedNode(
            place: 0, genesis: entries[0], cluster: genesis.clusterID)
        var node = try ScriptedNode(
            on: founded.disk, settings: ReplicaSettings(), cluster: genesis.clusterID)
        for entry in entries.dropFirst() { try node.follow(entry) }
        for (name, bytes) in recorded where name.hasSuffix(".state") || name.hasSuffix(".segment") {
            guard name != Self.input else { continue }
            let written = try #require(node.disk.contents(of: name), "\(name)")
            #expect(written.prefix(bytes.count).elementsEqual(bytes), "\(name)")
        }
        let manifest = try #require(recorded.first { $0.name == FileName.manifest(0) }).bytes
        #expect(node.disk.contents(of: FileName.manifest(0)) == manifest)
    }
}
