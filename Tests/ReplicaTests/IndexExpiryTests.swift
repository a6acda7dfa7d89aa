import Bytes
import Ledger
import Maintenance
import PeerWire
import Records
import RevisionTables
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// The index of a whole node follows an expiry.
struct IndexExpiryTests {
    private static let day: Int64 = 86_400_000_000
    private static let expire: DirectoryCommand.Change = .compact(
        CompactionOrder(policy: .expire, keptMicroseconds: UInt64(day), sealsFirst: true))

    /// A node alone whose events are two days old, but for the second revision of "revised". The
    /// expiry is ordered.
    private func node(segmentCount: Int) throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1, segmentBytes: 1_024)
        node.replica.log.settings.compactionSegments = 2
        try node.lead()
        _ = try post("revised", note: 0, to: &node)
        var number: Int = 0
        while node.replica.catalogue.archive.segments.count < segmentCount {
            _ = try post("old \(number)", note: 0, to: &node)
            number += 1
        }
        node.clockAhead = 2 * Self.day
        _ = try post("revised", note: 1, to: &node)
        node.command(1, Self.expire)
        node.turn()
        return node
    }

    private func post(_ id: String, note: Int, to node: inout ScriptedNode) throws -> Receipt {
        node.posts += 1
        try node.submit(node.posts, [.init(id: id, note: note)])
        node.turn()
        try node.write()
        return try #require(try node.answers().last?.receipts.first)
    }

    /// Lets the log writer or the maintainer work, one at a time, until the node `isThere`.
    private func advance(_ node: inout ScriptedNode, until isThere: (ScriptedNode) -> Bool) throws {
        while !isThere(node) {
            let work: [LogTask] = node.tasks
            node.tasks = []
            if work.isEmpty {
                try #require(!node.maintenance.isEmpty)
                let task: MaintenanceTask = node.maintenance.removeFirst()
                node.replica.maintained(try node.maintainer.perform(task), &node.current)
            } else {
                try node.writer.perform(work, marking: &node.persist)
                node.replica.written(work.count, &node.current)
            }
            node.turn()
        }
    }

    private func restart(on disk: SimulatedDisk, like node: ScriptedNode) throws -> ScriptedNode {
        var again = try ScriptedNode(on: disk, settings: node.settings)
        again.clockAhead = 2 * Self.day + 60_000_000
        return again
    }

    /// Only the two rows of "revised" are left, and an expired event is new again.
    private func check(_ node: inout ScriptedNode) throws {
        let tables: IndexTables = node.replica.log.index.tables
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        #expect(tables.rowCount == 2 && tables.expired.isEmpty)
        #expect(node.replica.archive.compacting.isSettled)
        #expect(try node.disk.list().count { $0.contains(".index") } == tables.tables.count)
        let kept: Receipt = try post("revised", note: 0, to: &node)
        #expect(kept.verdict == .duplicate && kept.revision == Revision(1))
        let new: Receipt = try post("old 0", note: 0, to: &node)
        #expect(new.verdict == .appended && new.revision == Revision(1))
    }

    @Test func `a run of many steps rewrites each table once, and the index can be rebuilt`() throws
    {
        var node: ScriptedNode = try node(segmentCount: 16)
        var swaps: Int = 0
        var rewrites: Int = 0
        while !node.tasks.isEmpty || !node.maintenance.isEmpty {
            for report in try node.round() {
                if case .merged(.some) = report { rewrites += 1 }
                guard case .compaction(.swapped) = report else { continue }
                swaps += 1
                #expect(try node.rowCount(of: Array("old 0".utf8)) == 0)
            }
        }
        #expect(swaps >= 8 && rewrites <= 3)
        let copy = SimulatedDisk(copying: node.disk)
        try check(&node)
        try IndexTables.removeAll(on: copy)
        var rebuilt: ScriptedNode = try restart(on: copy, like: node)
        try rebuilt.lead()
        try check(&rebuilt)
    }

    @Test func `a leader that has not swapped does not call an expired event a duplicate`() throws {
        var node: ScriptedNode = try node(segmentCount: 2)
        try advance(&node) { !$0.replica.log.hasCompacted }
        try node.submit(900, [.init(id: "old 0", note: 0), .init(id: "revised", note: 1)])
        node.turn()
        try node.write()
        #expect(try node.answers().flatMap(\.receipts).map(\.verdict) == [.unjudged, .duplicate])
    }

    @Test func `an erasure that races a step lists events that are about to expire`() throws {
        var node: ScriptedNode = try node(segmentCount: 2)
        try advance(&node) { !$0.replica.log.hasCompacted }
        node.command(2, .erase(uniqueID: Array("old 0".utf8), reason: "asked for"))
        node.turn()
        try node.write()
        let erased: Erased = try #require(node.replica.ledger.erased(Array("old 0".utf8)))
        #expect(erased.sequences == [Sequence(1)] && erased.removedBy != nil)
        #expect(node.replica.log.index.tables.rowCount == 2)
    }

    @Test func `without room for a table the rows stay hidden, and leave later`() throws {
        var node: ScriptedNode = try node(segmentCount: 3)
        try advance(&node) { $0.maintenance.contains(.purgeIndex) }
        node.maintenance.removeAll { $0 == .purgeIndex }
        try node.write()
        node.maintenance = [.purgeIndex]
        node.replica.measured(free: 1 << 30, total: 1 << 31, &node.current)
        node.disk.plan(.noSpace, at: node.disk.operationCount)
        try node.write()
        #expect(!node.replica.archive.compacting.isSettled)
        #expect(node.replica.log.index.tables.rowCount > 2)
        var again: ScriptedNode = try restart(on: SimulatedDisk(copying: node.disk), like: node)
        for stale in [node, again] { #expect(try stale.rowCount(of: Array("old 0".utf8)) == 0) }
        try again.lead()
        try check(&again)
        // The disk has no more room than it seemed to have before.
        node.pass(3_000)
        node.turn()
        try node.write()
        #expect(node.replica.archive.compacting.isSettled)
    }

    @Test func `the rows leave, wherever the node is cut`() throws {
        var begun: ScriptedNode = try node(segmentCount: 3)
        _ = try begun.round()
        var random = RandomSource(seed: 4)
        var cuts: Int = 0
        for operation in stride(from: 0, to: .max, by: 5) {
            let disk = SimulatedDisk(copying: begun.disk)
            var node: ScriptedNode = try restart(on: disk, like: begun)
            disk.plan(.crash, at: disk.operationCount + operation)
            do {
                try node.lead()
                break
            } catch {
                try #require(disk.hasCrashed, "\(error)")
            }
            cuts += 1
            if operation % 2 == 0 { disk.restart() } else { disk.restartAfterPowerLoss(&random) }
            var again: ScriptedNode = try restart(on: disk, like: begun)
            try again.lead()
            try check(&again)
        }
        #expect(cuts > 20)
    }
}
