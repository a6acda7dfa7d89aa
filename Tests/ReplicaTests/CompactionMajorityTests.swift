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

/// What a leader of three decides by its own report and those of its peers.
struct CompactionMajorityTests {
    /// A leader whose COMPACT entry is applied, and which has made its own outputs.
    private func begin() throws -> (node: ScriptedNode, open: OpenCompaction) {
        var node = try ScriptedNode(members: 3)
        try node.lead()
        node.acknowledge()
        try node.submit(1, [.init(note: 1), .init(note: 2)])
        node.turn()
        try settle(&node)
        node.command(
            1, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
        node.turn()
        try settle(&node)
        let open = try #require(node.replica.ledger.retention.open)
        return (node, open)
    }

    /// Writes, and lets node 2 acknowledge, until nothing more happens.
    private func settle(_ node: inout ScriptedNode) throws {
        for _ in 0..<12 {
            try node.write()
            node.acknowledge()
        }
    }

    private func outputs(_ node: ScriptedNode) -> [Digest] {
        node.replica.archive.compacting.parts.first?.outputs.map(\.digest) ?? []
    }

    private func removals(_ node: ScriptedNode) -> [RemovalRange] {
        node.replica.archive.compacting.parts.first?.removals ?? []
    }

    /// The report of a peer that made the same as this node.
    private func made(_ node: ScriptedNode) -> CompactionReport.Stage {
        .made(outputs(node), removals: removals(node))
    }

    @Test func `only stubs that a majority reports are recorded`() throws {
        var (node, open) = try begin()
        let before = node.replica.ledger.nextSequence
        let own = try #require(removals(node).first)
        var forged = RemovalBitmaps(own.sequences)
        for sequence: UInt64 in [0, 1] { forged.insert(Resource.stub, at: Sequence(sequence)) }
        // nil: the peer has not applied the UPGRADE yet.
        let others: [[RemovalRange]?] = [[forged.range], [], nil]
        for other in others {
            node.report(
                from: 2, .init(compaction: open.index, stage: .made(outputs(node), removals: other))
            )
            try settle(&node)
            #expect(node.replica.ledger.retention.open?.isDone == false)
        }
        node.report(from: 3, .init(compaction: open.index, stage: made(node)))
        try settle(&node)
        #expect(node.replica.ledger.nextSequence == before.advanced(by: 1))
        let entry = node.replica.log.entry(holding: before, &node.current)
        let records = try entry?.removalRecords()
        #expect(records?.map(\.ranges) == [[own]] && records?.first?.cause == "latest")
    }

    @Test func `a step that a proposed hold overtakes records nothing`() throws {
        var (node, open) = try begin()
        let before = node.replica.ledger.nextSequence
        node.command(2, .addHold(NamedID(uniqueID: Array("held".utf8)), reason: "case"))
        node.turn()
        #expect(node.replica.log.openCommand != nil && !removals(node).isEmpty)
        node.report(from: 2, .init(compaction: open.index, stage: made(node)))
        node.turn()
        try settle(&node)
        #expect(node.replica.ledger.retention.holds.count == 1)
        #expect(node.replica.ledger.retention.compactedThrough == .zero)
        #expect(node.replica.ledger.nextSequence == before.advanced(by: 1), "the hold's own event")
    }

    @Test func `one node's digests decide nothing; a second one's the same do`() throws {
        var (node, open) = try begin()
        #expect(!outputs(node).isEmpty && !open.isDone)
        node.report(from: 2, .init(compaction: open.index.next, stage: made(node)))
        try settle(&node)
        #expect(node.replica.ledger.retention.open?.isDone == false)
        node.report(from: 2, .init(compaction: open.index, stage: made(node)))
        try settle(&node)
        #expect(node.replica.ledger.retention.open?.outputs == outputs(node))
        // Swapped here; the inputs stay until a majority has.
        #expect(node.replica.catalogue.archive.segments[0].generation == 1)
        let input = FileName.segment(LogIndex(1))
        #expect(try node.disk.list().contains(input))
        node.report(from: 3, .init(compaction: open.index, stage: .swapped))
        try settle(&node)
        #expect(node.replica.ledger.retention.open == nil)
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        #expect(try !node.disk.list().contains(input))
    }

    @Test func `a step that changes nothing is not told`() throws {
        var (node, open) = try begin()
        node.stepDown()
        try node.write()
        let isReport = { (frame: (to: Destination, bytes: [UInt8])) in
            frame.bytes[4] == FrameKind.compactionReport.rawValue
        }
        let told = node.sent.count(where: isReport)
        #expect(told > 0)
        for _ in 0..<3 {
            node.replica.maintained(.compaction(.preparing(compaction: open.index)), &node.current)
            node.turn()
        }
        #expect(node.sent.count(where: isReport) == told)
    }

    @Test func `three that made different things abandon it, and the inputs stay`() throws {
        var (node, open) = try begin()
        let other = Digest([UInt8](repeating: 1, count: 32))
        node.report(from: 2, .init(compaction: open.index, stage: .made([other], removals: [])))
        try settle(&node)
        #expect(node.replica.ledger.retention.open != nil)
        node.report(from: 3, .init(compaction: open.index, stage: .withheld))
        try settle(&node)
        #expect(node.replica.ledger.retention.open == nil)
        #expect(node.replica.ledger.retention.lastResult?.outcome == .noMajority)
        #expect(node.replica.catalogue.archive.segments[0].generation == 0)
        // What was made in vain is swept away.
        let names = try node.disk.list()
        #expect(!names.contains(FileName.segment(LogIndex(1), generation: 1)))
        #expect(names.contains(FileName.segment(LogIndex(1))))
    }

    @Test func `a majority against this node's files is not its own, and it says so`() throws {
        var (node, open) = try begin()
        let other = Digest([UInt8](repeating: 1, count: 32))
        for peer: UInt32 in [2, 3] {
            node.report(
                from: peer, .init(compaction: open.index, stage: .made([other], removals: [])))
        }
        try settle(&node)
        #expect(node.replica.ledger.retention.open?.outputs == [other])
        #expect(node.replica.catalogue.archive.segments[0].generation == 0)
        #expect(node.replica.lacksCompaction)
        // Outputs that the log does not name are not taken, whoever has them.
        try giveManifest(&node, output: Digest([UInt8](repeating: 2, count: 32)), open)
        #expect(node.replica.archive.fetches.isEmpty)
        try giveManifest(&node, output: other, open)
        #expect(node.replica.archive.fetches.map(\.segment.digest) == [other])
    }

    private func onlyPart(of manifest: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        FilePart(
            digest: Digest(Array(manifest.suffix(Digest.byteCount))),
            byteCount: UInt64(manifest.count), bytes: manifest
        ).append(to: &bytes)
        return bytes
    }

    /// Answers the question for a manifest with one in which the first segment is that output.
    private func giveManifest(
        _ node: inout ScriptedNode, output: Digest, _ open: OpenCompaction
    ) throws {
        let asked = try #require(
            try fetches(&node).first { $0.fetch.item == .manifestPart(from: 0) },
            "no manifest is asked for")
        var manifest = node.replica.catalogue.archive
        let input = manifest.segments[0]
        manifest.replace(
            with: [
                SegmentDescriptor(
                    header: SegmentHeader(
                        clusterID: input.clusterID, after: nil,
                        compaction: CompactedHeader(
                            generation: 1, cut: .zero, compaction: open.index,
                            sealChecksum: input.seal.checksum)),
                    seal: input.seal, byteCount: input.byteCount, digest: output,
                    stateTable: input.stateTable)
            ], through: open.index)
        var answer: [UInt8] = []
        Fetched(
            id: asked.fetch.id, outcome: .found, bytes: onlyPart(of: manifest.encoded(node.hash))
        )
        .append(to: &answer)
        node.replica.receive(
            .fetched, 0..<answer.count, in: answer.span, from: asked.to, &node.current)
        node.turn()
    }

    /// What peers were asked for since the last time.
    private func fetches(
        _ node: inout ScriptedNode
    ) throws -> [(to: NodeID, fetch: Fetch)] {
        node.pass(50)
        node.acknowledge()
        let frames = node.sent
        node.sent.removeAll()
        return try frames.compactMap { frame in
            guard case .peer(let peer) = frame.to, frame.bytes[4] == FrameKind.fetch.rawValue
            else { return nil }
            return (
                peer, try Fetch(Frame.headerByteCount..<frame.bytes.count, frame.bytes.span)
            )
        }
    }

    @Test func `outputs that peers have replaced since are asked for anew, by their manifest`()
        throws
    {
        var (node, open) = try begin()
        let other = Digest([UInt8](repeating: 1, count: 32))
        for peer: UInt32 in [2, 3] {
            node.report(
                from: peer, .init(compaction: open.index, stage: .made([other], removals: [])))
        }
        try settle(&node)
        try giveManifest(&node, output: other, open)
        for _ in 0..<2 {
            let asked = try #require(try fetches(&node).first, "no peer is asked for the output")
            guard case .chunkDigests = asked.fetch.item else {
                Issue.record("asks for \(asked.fetch.item)")
                return
            }
            var answer: [UInt8] = []
            Fetched(id: asked.fetch.id, outcome: .absent).append(to: &answer)
            node.replica.receive(
                .fetched, 0..<answer.count, in: answer.span, from: asked.to, &node.current)
            node.turn()
        }
        node.pass(2_000)
        let next = try fetches(&node).map(\.fetch.item)
        #expect(next == [.manifestPart(from: 0)] && node.replica.archive.fetches.isEmpty)
    }

    @Test func `peers are asked for the outputs in turn, for the leader may lack them too`() throws
    {
        var (node, open) = try begin()
        let other = Digest([UInt8](repeating: 1, count: 32))
        for peer: UInt32 in [2, 3] {
            node.report(
                from: peer, .init(compaction: open.index, stage: .made([other], removals: [])))
        }
        try settle(&node)
        var asked: [NodeID] = []
        for _ in 0..<4 {
            let question = try #require(try fetches(&node).first, "no manifest is asked for")
            asked.append(question.to)
            // Its archive is as old as this node's.
            var answer: [UInt8] = []
            Fetched(
                id: question.fetch.id, outcome: .found,
                bytes: onlyPart(of: node.replica.catalogue.archive.encoded(node.hash))
            ).append(to: &answer)
            node.replica.receive(
                .fetched, 0..<answer.count, in: answer.span, from: question.to, &node.current)
            node.turn()
            node.pass(2_000)
        }
        #expect(Set(asked) == [NodeID(2), NodeID(3)])
    }

    @Test func `who has the outputs stays until enough of the others have them`() throws {
        var (node, open) = try begin()
        node.report(from: 3, .init(compaction: open.index, stage: made(node)))
        try settle(&node)
        node.report(from: 3, .init(compaction: open.index, stage: .swapped))
        try settle(&node)
        #expect(node.replica.ledger.retention.open == nil)
        // Nodes 1 and 3 have them; 1 and 2 would be left.
        node.acknowledge(by: 3)
        node.ask(9, .change(.remove(NodeID(3))))
        var replies: [ClusterReply] = []
        for _ in 0..<20 where replies.isEmpty {
            node.pass(50)
            node.acknowledge(by: 3)
            try settle(&node)
            replies = try node.clusterReplies()
        }
        guard case .refused(.lagging, let detail)? = replies.first?.outcome else {
            Issue.record("answers \(replies)")
            return
        }
        #expect(detail.contains("what the last compaction made"))
        node.report(from: 2, .init(compaction: open.index, stage: .swapped))
        node.ask(10, .change(.remove(NodeID(3))))
        node.turn()
        try settle(&node)
        #expect(node.replica.memberRows.map(\.id) == [NodeID(1), NodeID(2)])
    }

    @Test func `a leader that waits too long abandons it`() throws {
        var (node, _) = try begin()
        node.now = node.now.advanced(byNanoseconds: node.settings.compactionNanoseconds)
        node.acknowledge()
        try settle(&node)
        #expect(node.replica.ledger.retention.lastResult?.outcome == .noMajority)
    }

    @Test func `an open compaction keeps no node awake without pause`() throws {
        var (node, _) = try begin()
        node.turn()
        #expect(node.replica.nextDeadline() > node.now)
        node.stepDown()
        #expect(node.replica.nextDeadline() > node.now)
    }

    @Test func `reports are made to a new leader again`() throws {
        var (node, open) = try begin()
        node.stepDown()
        let reports = try node.sent.filter { $0.to == .peer(NodeID(3)) }.compactMap { frame in
            frame.bytes[4] == FrameKind.compactionReport.rawValue
                ? try CompactionReport(
                    Frame.headerByteCount..<frame.bytes.count, frame.bytes.span) : nil
        }
        #expect(
            reports.map(\.compaction) == [open.index] && reports.map(\.stage) == [made(node)])
        #expect(reports.first?.removed?.revisions ?? 0 > 0)
    }
}
