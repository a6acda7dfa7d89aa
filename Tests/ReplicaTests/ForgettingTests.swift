import Bytes
import Compaction
import Ledger
import Maintenance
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
                guard case .compaction(.forgetting) = report else { continue }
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
        var refusals = 0
        while !node.tasks.isEmpty || !node.maintenance.isEmpty {
            for report in try node.round() {
                // The next operation has to be the maintainer's, not the log writer's.
                guard case .compaction(.forgetting) = report, refusals == 0, node.tasks.isEmpty
                else { continue }
                refusals = 1
                node.disk.plan(.noSpace, at: node.disk.operationCount)
            }
        }
        #expect(refusals == 1 && node.replica.ledger.retention.pending.count == 1)
        node.pass(1_000)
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

    @Test func `tasks in any order never write from a table that was replaced`() throws {
        let disk = SimulatedDisk()
        var maintainer = try maintainer(on: disk)
        let forget = MaintenanceTask.compaction(
            .forget(compaction: LogIndex(9), sequences: [Sequence(3), Sequence(5_003)]))
        #expect(try maintainer.perform(.mergeIndex) == .merging)
        var isForgotten = false
        while !isForgotten {
            switch try maintainer.perform(forget) {
            case .compaction(.forgot(_, let table)):
                // The loop lets go of what this one replaces.
                let old = try #require(try disk.list().first { $0 > table.file })
                #expect(try maintainer.perform(.removeTables([old])) == .done)
            case .compaction(.forgotten): isForgotten = true
            default: break
            }
            if !isForgotten { #expect(try maintainer.perform(.mergeIndex) == .merged(nil)) }
        }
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
        let forget = MaintenanceTask.compaction(
            .forget(compaction: LogIndex(9), sequences: [Sequence(0)]))
        guard case .compaction(.forgot) = try node.maintainer.perform(forget) else {
            Issue.record("the table was not written again")
            return
        }
        #expect(try node.maintainer.perform(.removeTables([old])) == .done)
        #expect(try node.disk.byteCount(of: old) != nil, "the estimate reads it")
        #expect(
            try node.maintainer.perform(forget)
                == .compaction(.forgotten(compaction: LogIndex(9))))
        #expect(try node.disk.byteCount(of: old) == nil)
        #expect(try node.maintainer.perform(plan) == .compaction(.planning))
    }
}
