import Bytes
import Ledger
import Maintenance
import PeerWire
import Records
import RevisionTables
import SegmentLog
import Simulation
import Testing
import Transparency
import TreeFiles

@testable import Replica

/// The tree of a whole node follows an expiry.
struct TreeExpiryTests {
    private static let day: Int64 = 86_400_000_000

    /// A node alone with 60 old events in many segments.
    private func node() throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1, segmentBytes: 1_024)
        node.replica.log.settings.compactionSegments = 2
        try node.lead()
        for batch in 0..<12 {
            try node.submit(
                UInt64(batch + 1), (0..<5).map { .init(id: "\(batch)-\($0)", note: $0) })
            try grow(&node)
        }
        return node
    }

    private func grow(_ node: inout ScriptedNode) throws {
        node.pass(1_100)
        node.turn()
        try node.write()
    }

    private func orderExpiry(_ node: inout ScriptedNode) {
        node.clockAhead = 2 * Self.day
        node.command(
            1,
            .compact(
                CompactionOrder(
                    policy: .expire, keptMicroseconds: UInt64(Self.day), sealsFirst: true)))
        node.turn()
    }

    private func anchor(_ size: UInt64, _ node: inout ScriptedNode) throws -> Fetched.Outcome {
        let outcome: Fetched.Outcome = node.replica.tree.keepAnchor(
            of: 7, at: size, &node.replica.log, &node.current)
        node.turn()
        try node.write()
        return outcome
    }

    @Test func `a run of many steps prunes the tree once, before the node is settled`() throws {
        var node: ScriptedNode = try node()
        orderExpiry(&node)
        var swaps: Int = 0
        while !node.tasks.isEmpty || !node.maintenance.isEmpty {
            for case .compaction(.swapped) in try node.round() { swaps += 1 }
            if swaps > 0, node.disk.names.contains(FileName.tree(level: 0)) {
                #expect(!node.replica.archive.compacting.isSettled)
            }
        }
        #expect(swaps >= 4 && node.replica.archive.compacting.isSettled)
        #expect(node.disk.names.filter { $0.hasPrefix("tree.nodes") } == ["tree.nodes.1"])
        #expect(try StoredHashes(node.disk).nodes(in: 1..<60).count < 40)
    }

    /// The roots of all earlier sizes, from the files: a running node has its last tile in memory.
    private func roots(_ node: ScriptedNode) throws -> TreeReport {
        var maintainer: Maintainer<SimulatedDisk> = Maintainer(
            disk: node.disk, manifest: node.maintainer.manifest,
            tables: node.replica.log.index.tables)
        let task: MaintenanceTask = .growTree([], roots: Array(1..<40), anew: false)
        guard case .tree(let report) = try maintainer.perform(task) else {
            throw ReplicaFailure.storage("no report of the tree")
        }
        return report
    }

    @Test func `an anchor keeps its root, and a pruned root is no damage`() throws {
        var plain: ScriptedNode = try node()
        orderExpiry(&plain)
        try grow(&plain)
        let size: UInt64 = try #require(try roots(plain).prunedSizes.last)

        var node: ScriptedNode = try node()
        let outcomes: [Fetched.Outcome] = try [1_000, size, size, 1].map { try anchor($0, &node) }
        #expect(outcomes == [.absent, .damaged, .found, .found])
        let before: TreeReport = try roots(node)
        orderExpiry(&node)
        try grow(&node)
        let after: TreeReport = try roots(node)
        #expect(after.failure == nil && !after.prunedSizes.isEmpty)
        #expect(after.roots == before.roots.filter { !after.prunedSizes.contains($0.size) })
        #expect(after.roots.contains { $0.size == size })
    }
}
