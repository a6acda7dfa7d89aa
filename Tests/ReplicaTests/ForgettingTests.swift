import Bytes
import Compaction
import Ledger
import Maintenance
import PeerWire
import Records
import RevisionTables
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// The rows of erased events leave the index while its tables are merged.
struct ForgettingTests {
    private static let secret = Array("secret".utf8)

    private static func erase(_ id: [UInt8]) -> DirectoryCommand.Change {
        .erase(uniqueID: id, reason: "asked for")
    }

    /// A node alone with seven archived segments, in each of which is an event of the secret
    /// unique_id; its index takes one step for so many rows. The next segment makes a merge due.
    private func node(rowsInStep: Int) throws -> ScriptedNode {
        var node = try ScriptedNode(members: 1, segmentBytes: 2_048)
        node.maintainer.mergeStepBytes = 60 * rowsInStep
        try node.lead()
        var number = 0
        while node.replica.catalogue.archive.segments.count < 7 {
            number += 1
            let id = number % 4 == 1 ? "secret" : "id \(number % 7)"
            try node.submit(UInt64(number), [.init(id: id, note: number)])
            node.turn()
            try node.write()
        }
        try #require(try node.rowCount(of: Self.secret) >= 7)
        return node
    }

    /// No table in use or on the disk has a row of the secret.
    private func check(_ node: ScriptedNode) throws {
        #expect(node.replica.ledger.retention.pending.isEmpty)
        #expect(try node.rowCount(of: Self.secret) == 0)
        let copy = SimulatedDisk(copying: node.disk)
        let opened = try IndexTables.open(
            disk: copy, through: node.replica.catalogue.archive.nextSequence,
            seed: RevisionKey.Seed(1))
        #expect(opened.missing.isEmpty && opened.damaged.isEmpty)
        #expect(try node.disk.list() == copy.list(), "tables are left that nobody uses")
        let again = try ScriptedNode(on: copy, settings: node.settings)
        #expect(try again.rowCount(of: Self.secret) == 0)
        #expect(try again.rowCount(of: Array("id 2".utf8)) > 0)
    }

    @Test(arguments: [1, 3, 10, 30])
    func `an erasure whose own segment makes a merge due, whatever a step is`(
        rowsInStep: Int
    ) throws {
        var node = try node(rowsInStep: rowsInStep)
        node.command(1, Self.erase(Self.secret))
        node.turn()
        var mergeSteps = 0
        while !node.tasks.isEmpty || !node.maintenance.isEmpty {
            for report in try node.round() where report == .merging { mergeSteps += 1 }
        }
        #expect(mergeSteps > 0)
        try check(node)
        #expect(!node.replica.log.index.isMergeDue, "a merge goes on when the rows have left")
    }

    @Test func `a second erasure while the rows of the first leave`() throws {
        var node = try node(rowsInStep: 2)
        node.command(1, Self.erase(Self.secret))
        node.turn()
        var steps = 0
        while !node.tasks.isEmpty || !node.maintenance.isEmpty {
            for report in try node.round() {
                guard report == .merging, !node.replica.log.index.tables.expired.erased.isEmpty
                else { continue }
                steps += 1
                if steps == 3 { node.command(2, Self.erase(Array("id 3".utf8))) }
            }
        }
        try check(node)
        #expect(node.replica.ledger.retention.erased.count == 2)
        #expect(try node.rowCount(of: Array("id 3".utf8)) == 0)
    }

    @Test func `without room the rows wait until the disk is measured again`() throws {
        var node = try node(rowsInStep: 2)
        node.command(1, Self.erase(Self.secret))
        node.turn()
        while !node.maintenance.contains(.purgeIndex) { _ = try node.round() }
        node.maintenance.removeAll { $0 == .purgeIndex }
        try node.write()
        node.maintenance = [.purgeIndex]
        node.disk.capacity = node.disk.usedByteCount + 4_000
        node.replica.measured(free: 4_000, total: 1 << 41, &node.current)
        try node.write()
        let status = node.replica.status(now: node.now)
        #expect(status.shortage?.work == .erasure && node.replica.ledger.retention.pending.isEmpty)
        #expect(!status.storage.compaction.isSettled)
        #expect(try node.rowCount(of: Self.secret) == 0, "the rows are hidden meanwhile")
        node.disk.capacity = nil
        node.replica.measured(free: 1 << 40, total: 1 << 41, &node.current)
        node.turn()
        try node.write()
        try check(node)
    }

    @Test func `the rows leave, wherever the node is cut`() throws {
        var begun = try node(rowsInStep: 4)
        begun.command(1, Self.erase(Self.secret))
        begun.turn()
        _ = try begun.round()
        var random = RandomSource(seed: 4)
        var cuts = 0
        for operation in stride(from: 0, to: .max, by: 5) {
            let disk = SimulatedDisk(copying: begun.disk)
            var node = try ScriptedNode(on: disk, settings: begun.settings)
            node.maintainer.mergeStepBytes = begun.maintainer.mergeStepBytes
            disk.plan(.crash, at: disk.operationCount + operation)
            do {
                try node.lead()
                try node.write()
                break
            } catch {
                try #require(disk.hasCrashed, "\(error)")
            }
            cuts += 1
            if operation % 2 == 0 { disk.restart() } else { disk.restartAfterPowerLoss(&random) }
            var again = try ScriptedNode(on: disk, settings: begun.settings)
            try again.lead()
            try again.write()
            try check(again)
        }
        #expect(cuts > 20)
    }

    // MARK: The maintainer alone

    /// A table that a merge reads in two parts, and seven small ones.
    private func maintainer(on disk: SimulatedDisk) throws -> Maintainer<SimulatedDisk> {
        var tables = IndexTables(seed: RevisionKey.Seed(1))
        var next: UInt64 = 0
        for count in [5_000, 1, 1, 1, 1, 1, 1, 1] as [UInt64] {
            var rows = SegmentRows(seed: tables.seed)
            for sequence in next..<(next + count) {
                rows.append(
                    RevisionRow(
                        key: RevisionKey(high: sequence &* 0x9e37_79b9_7f4a_7c15, low: sequence),
                        sequence: Sequence(sequence), revision: Revision(1), digest: .zero))
            }
            let range = Sequence(next)..<Sequence(next + count)
            _ = tables.adopt(try rows.write(sequences: range, disk: disk))
            next += count
        }
        var maintainer = Maintainer(
            disk: disk, manifest: Manifest(clusterID: ScriptedNode.cluster), tables: tables)
        maintainer.mergeStepBytes = 60 * 1_000
        return maintainer
    }

    @Test func `a merge that is under way keeps no rows that are erased meanwhile`() throws {
        let disk = SimulatedDisk()
        var maintainer = try maintainer(on: disk)
        #expect(try maintainer.perform(.mergeIndex) == .merging)
        let erased = [Sequence(3), Sequence(5_003)]
        _ = try maintainer.perform(
            .compaction(.swap(compaction: LogIndex(9), outputs: [], erased: erased)))
        var report = MaintenanceReport.merging
        while report == .merging { report = try maintainer.perform(.mergeIndex) }
        guard case .merged(let table?) = report else {
            Issue.record("nothing was merged")
            return
        }
        #expect(table.rowCount == 5_005)
    }

    @Test func `when the rows have left no file has them, though an estimate reads the index`()
        throws
    {
        var node = try node(rowsInStep: 100)
        node.maintainer.supersededStepBytes = 60
        let archive = node.replica.catalogue.archive
        let rules = CompactionRules(
            compaction: LogIndex(1), generation: 1, policy: .latest, cut: archive.nextSequence,
            timeBound: Timestamp(microseconds: .max), held: HeldIDs([]), erased: ErasedEvents([]))
        let plan = MaintenanceTask.compaction(.plan(place: 0, rules: rules))
        #expect(try node.maintainer.perform(plan) == .compaction(.planning))
        let old = try #require(try node.disk.list().first { $0.hasSuffix(".index") })
        _ = try node.maintainer.perform(
            .compaction(.swap(compaction: LogIndex(9), outputs: [], erased: [Sequence(0)])))
        #expect(try node.maintainer.perform(plan) == .compaction(.planning))
        while try node.maintainer.perform(.purgeIndex) == .merging {}
        #expect(try node.maintainer.perform(.removeTables([old])) == .done)
        #expect(try node.disk.byteCount(of: old) != nil, "the estimate reads it")
        _ = try node.maintainer.perform(.compaction(.sweep(fetched: false)))
        #expect(try node.disk.byteCount(of: old) == nil)
        #expect(try node.disk.byteCount(of: FileName.erasedRows) == nil)
        #expect(try node.maintainer.perform(plan) == .compaction(.planning))
    }

    @Test func `a damaged list of erased rows has the index built again`() throws {
        let node = try node(rowsInStep: 100)
        try ErasedRows.store([Sequence(0)], on: node.disk)
        let archive = node.replica.catalogue.archive
        let seed = RevisionKey.Seed(1)
        let intact = try IndexTables.start(archive, disk: node.disk, seed: seed)
        #expect(intact.tables.expired.erased == [Sequence(0)] && intact.rebuilt.isEmpty)
        node.disk.flipBit(70, of: FileName.erasedRows)
        let damaged = try IndexTables.start(archive, disk: node.disk, seed: seed)
        #expect(damaged.rebuilt == [.zero..<archive.nextSequence])
    }
}
