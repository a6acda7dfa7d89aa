import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// A node that takes over a peer's archive.
struct InstallingTests {
    /// A node with archived segments of terms 1 and 2.
    private func peer() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 3, segmentBytes: 4_096)
        for term in 0..<2 {
            if term > 0 { node = try ScriptedNode(on: node.disk, settings: node.settings) }
            try node.lead()
            for number in 1...40 {
                node.acknowledge()
                try node.submit(UInt64(number), [.init(id: "e\(term)-\(number)", note: number)])
                node.turn()
                try node.write()
            }
            for _ in 0..<8 {
                node.acknowledge()
                try node.write()
            }
        }
        try #require(node.replica.catalogue.archive.segments.last?.seal.term == Term(2))
        return node
    }

    private func hear(_ node: inout ScriptedNode, term: UInt64, _ base: LogPosition) {
        node.receive(.installHint(term: Term(term), base: base), from: 2)
    }

    /// `partBytes`: of files that come in parts; nil: node 2 is of an older release and sends them whole.
    @Test(arguments: [nil, 100] as [Int?])
    func `an archive of a later term waits until that term is stored`(partBytes: Int?) throws {
        let peer = try peer()
        let archive = peer.replica.catalogue.archive
        let base = archive.segments[1].seal.position
        var node = try ScriptedNode(members: 3, segmentBytes: 4_096)
        if let partBytes {
            var settings = node.settings
            settings.filePartBytes = partBytes
            node = try ScriptedNode(on: node.disk, settings: settings)
        }
        hear(&node, term: 1, base)
        for _ in 0..<2 {
            try node.fetch(from: [2: peer.disk], holding: peer.replica.catalogue)
        }
        #expect(node.replica.archive.fetches.isEmpty && node.replica.archive.transfer != nil)
        // It may stop here, and starts again with what it had.
        let stopped = try ScriptedNode(
            on: SimulatedDisk(copying: node.disk), settings: node.settings)
        #expect(stopped.replica.catalogue.archive.segments.isEmpty, "its vote is of term 1")
        hear(&node, term: 2, base)
        try node.write()
        let started = try ScriptedNode(on: node.disk, settings: node.settings)
        #expect(started.replica.catalogue.archive.lastIndex == archive.lastIndex)
    }

    /// A leader of three whose archive has erased "e3", and its disk from before that.
    private func erasing() throws -> (peer: ScriptedNode, before: SimulatedDisk) {
        var peer = try ScriptedNode.withArchive()
        let before = SimulatedDisk(copying: peer.disk)
        peer.command(1, .erase(uniqueID: Self.erased, reason: "asked for"))
        peer.turn()
        for _ in 0..<20 {
            try peer.write()
            peer.acknowledge()
            guard let part = peer.replica.archive.compacting.parts.first, let stage = part.stage
            else {
                continue
            }
            for other: UInt32 in [2, 3] {
                peer.report(from: other, .init(compaction: part.open.index, stage: stage))
            }
        }
        try #require(peer.replica.ledger.retention.erased.first?.removedBy != nil)
        return (peer, before)
    }

    private static let erased = Array("e3".utf8)

    @Test func `after a takeover no row of what the peer has erased is in the index`() throws {
        let (peer, before) = try erasing()
        var node = try ScriptedNode(on: before, settings: peer.settings)
        #expect(try node.rowCount(of: Self.erased) == 1)
        let archive = peer.replica.catalogue.archive
        hear(&node, term: 2, try #require(archive.segments.last).seal.position)
        try node.write()
        try node.fetch(from: [2: peer.disk], holding: peer.replica.catalogue)
        let started = try ScriptedNode(on: node.disk, settings: node.settings)
        #expect(started.replica.catalogue.archive.lastIndex == archive.lastIndex)
        #expect(try started.rowCount(of: Self.erased) == 0)
        #expect(try started.rowCount(of: Array("e4".utf8)) == 1)
    }

    @Test func `a takeover that is cut leaves the old archive with its index, or the new one`()
        throws
    {
        let (peer, before) = try erasing()
        let archive = peer.replica.catalogue.archive
        let own = try ScriptedNode(on: before, settings: peer.settings).replica.catalogue.archive
        for segment in archive.segments where !own.names(segment) {
            before.replace(
                FetchedFiles.name(of: segment),
                with: try #require(peer.disk.contents(of: segment.file)))
        }
        let state = try #require(
            try LogDirectory.inspect(disk: SimulatedDisk(copying: peer.disk)).state)
        let erased = peer.replica.ledger.retention.erased.flatMap(\.sequences)
        var seen: Set<Int> = []
        for operation in 0... {
            let disk = SimulatedDisk(copying: before)
            var node = try ScriptedNode(on: disk, settings: peer.settings)
            disk.plan(.crash, at: disk.operationCount + operation)
            let isDone =
                (try? node.maintainer.perform(.install(archive, state, erased: erased))) != nil
            if isDone { disk.plan(.crash, at: -1) } else { disk.restart() }
            let again = try ScriptedNode(on: disk, settings: peer.settings)
            let isNew = again.replica.catalogue.archive.lastIndex == archive.lastIndex
            let count = try again.rowCount(of: Self.erased)
            #expect(count == (isNew ? 0 : 1), "cut in operation \(operation)")
            seen.insert(count)
            if isDone { break }
        }
        #expect(seen == [0, 1])
    }

    @Test func `a hint is followed while a peer is asked for outputs of compactions`() throws {
        let peer = try peer()
        let archive = peer.replica.catalogue.archive
        var node = try ScriptedNode(members: 3, segmentBytes: 4_096)
        node.replica.archive.outputs = OutputTransfer(first: NodeID(3))
        node.replica.archive.fetcher.want(.manifest, from: [NodeID(3), NodeID(2)])
        node.turn()
        let question = try #require(
            node.sent.last { $0.bytes[4] == FrameKind.fetch.rawValue }, "node 3 is asked")
        hear(&node, term: 2, archive.segments[1].seal.position)
        #expect(node.replica.archive.outputs == nil)
        // The answer to that question comes late, and has nothing new.
        try node.answer(
            question.bytes, from: NodeID(3), node.disk, holding: node.replica.catalogue)
        #expect(node.replica.archive.transfer != nil)
        try node.fetch(from: [2: peer.disk], holding: peer.replica.catalogue)
        let started = try ScriptedNode(on: node.disk, settings: node.settings)
        #expect(started.replica.catalogue.archive.lastIndex == archive.lastIndex)
    }
}
