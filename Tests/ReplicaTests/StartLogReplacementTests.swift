import Bytes
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog
import Testing
import Transparency
import TreeFiles

@testable import Replica
@testable import Simulation

/// A node with another event than the leader's, and with all checksums and digests right.
struct StartLogReplacementTests {
    private var leader: ScriptedNode
    private let root: TreeRoot

    init() throws {
        // In a term of which the other node does not know.
        leader = try Self.started(try ScriptedNode.withArchive().disk)
        root = try Self.grow(&leader)
    }

    private static func started(_ disk: SimulatedDisk) throws -> ScriptedNode {
        var settings = ReplicaSettings()
        settings.log = LogSettings(segmentBytes: 4_096)
        var node = try ScriptedNode(on: disk, settings: settings)
        try node.lead()
        try node.settle()
        return node
    }

    private static func grow(_ node: inout ScriptedNode) throws -> TreeRoot {
        for _ in 0..<100 where node.replica.tree.report?.lastIndex != node.replica.ledger.applied {
            node.pass(100)
            node.acknowledge()
            try node.write()
        }
        return try #require(node.replica.tree.report?.root)
    }

    private func marked(changing event: Int) throws -> SimulatedDisk {
        var node = try ScriptedNode.withArchive(changed: event)
        #expect(try Self.grow(&node) != root)
        _ = try node.maintainer.perform(.markDifference(root))
        return node.disk
    }

    /// Lets the leader answer for ten seconds, or to the end. `commits`: whether it has a majority.
    private mutating func replace(_ disk: SimulatedDisk, commits: Bool = true) throws
        -> RepairOutcome
    {
        var outcome = RepairOutcome()
        let recovered = try LogDirectory.recover(disk: disk, settings: leader.settings.log)
        guard
            var repair = try StartLogReplacement(
                recovered: recovered, disk: disk, settings: leader.settings, seed: 4)
        else { return outcome }
        for turn in UInt64(1)...200 where !outcome.isMended && outcome.failure == nil {
            let now = Instant(nanoseconds: turn * 50_000_000)
            repair.endTurn(now: now, into: &outcome)
            while let frame = outcome.frames.popLast() {
                guard case .peer(let peer) = frame.destination else { continue }
                let kind = try #require(FrameKind(rawValue: frame.bytes[4]))
                let bytes = frame.bytes
                leader.replica.receive(
                    kind, Frame.headerByteCount..<bytes.count, in: bytes.span, from: NodeID(3),
                    &leader.current)
                guard let job = leader.current.fetches.popLast() else {
                    leader.turn()
                    if commits { try leader.settle() }
                    continue
                }
                var answer: [UInt8] = []
                job.run(leader.source, into: &answer)
                let hello = Handshake(
                    role: .node, clusterID: ScriptedNode.cluster, node: peer, incarnation: .unknown)
                repair.receive(
                    .fetched, Frame.headerByteCount..<answer.count, in: answer.span, from: hello,
                    now: now, into: &outcome)
            }
        }
        return outcome
    }

    private func expectRight(_ disk: SimulatedDisk, _ event: Int) throws {
        #expect(try !StartLogReplacement.isDue(on: disk))
        var node = try Self.started(disk)
        #expect(try Self.grow(&node) == root)
        #expect(try node.rowCount(of: Array("e\(event)".utf8)) == 1)
        #expect(try node.rowCount(of: Array("x\(event)".utf8)) == 0)
    }

    @Test(arguments: [0, 31, 59])
    mutating func `the event is named, and log, index and tree become the leader's`(event: Int)
        throws
    {
        let disk = try marked(changing: event)
        let outcome = try replace(disk)
        let named = outcome.notices.map { notice -> UInt64? in
            switch notice {
            case .differs(let found): found.leaf
            case .replaced(let found): found.listed.first?.sequence.value
            default: nil
            }
        }
        let sequence: UInt64? = root.size - 60 + UInt64(event)
        #expect(outcome.isMended && named == [sequence, sequence])
        try expectRight(disk, event)
    }

    @Test mutating func `nothing is given up for an archive that ends before the log`() throws {
        let disk = try marked(changing: 3)
        let before = try LogDirectory.inspect(disk: disk).catalogue
        #expect(try !replace(disk, commits: false).isMended)
        let after = try LogDirectory.inspect(disk: disk).catalogue
        #expect(after.archive == before.archive && after.lastHeader == before.lastHeader)
        #expect(try replace(disk).isMended)
    }

    @Test mutating func `a replacement that is cut anywhere, twice, goes on`() throws {
        let found = try marked(changing: 40)
        var (operation, hasCrashed) = (0, true)
        while hasCrashed {
            let disk = SimulatedDisk(copying: found)
            var random = RandomSource(seed: UInt64(operation))
            hasCrashed = false
            for _ in 0..<2 {
                disk.plan(.crash, at: disk.operationCount + operation)
                _ = try? replace(disk)
                hasCrashed = hasCrashed || disk.hasCrashed
                disk.plan(.crash, at: -1)
                if operation % 3 == 0 {
                    disk.restart()
                } else {
                    disk.restartAfterPowerLoss(&random)
                }
            }
            _ = try replace(disk)
            disk.restartAfterPowerLoss(&random)
            let stored = UnrecordedRepairs.reports(in: disk.contents(of: UnrecordedRepairs.file))
            #expect(stored.map(\.first.sequence.value) == [root.size - 20])
            try expectRight(disk, 40)
            operation += 1
        }
        #expect(operation > 20)
    }
}
