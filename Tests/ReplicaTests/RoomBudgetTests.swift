import Bytes
import Ledger
import Maintenance
import Records
import RevisionTables
import SegmentLog
import Testing
import Transparency

@testable import Replica
@testable import Simulation

/// Erasures and compactions on a disk that is too small for a second copy of the archive.
struct RoomBudgetTests {
    private static let segmentBytes = 8_000
    private static let secret = Array("secret;".utf8)

    /// A single node with a revision of the secret event in each of its compressed segments.
    private func leader(events: Int = 900) throws -> ScriptedNode {
        var founded = try ScriptedNode(members: 1, segmentBytes: Self.segmentBytes)
        try founded.lead()
        for number in 0..<events {
            let id = number % 15 == 0 ? "secret;" : "e\(number / 2)"
            try founded.submit(UInt64(number + 1), [.init(id: id, note: number)])
            founded.turn()
            try founded.write()
        }
        var settings = founded.settings
        settings.uncompressedSegments = 0
        var node = try ScriptedNode(on: founded.disk, settings: settings)
        try node.lead()
        for _ in 0..<3 {
            node.pass(10_000)
            node.turn()
            try node.write()
        }
        return node
    }

    /// Works until nothing is left to do, and measures the disk as a driver does.
    private func work(_ node: inout ScriptedNode, after: (ScriptedNode) -> Void = { _ in }) throws {
        repeat {
            let room = node.disk.files.room()
            node.replica.measured(free: room.free, total: room.total, &node.current)
            node.turn()
            _ = try node.round()
            after(node)
        } while !node.tasks.isEmpty || !node.maintenance.isEmpty
    }

    private func hasSecret(_ node: ScriptedNode) -> Bool {
        node.disk.names.contains { node.disk.contents(of: $0)?.contains(Self.secret) ?? false }
    }

    private func unnamedSegments(_ node: ScriptedNode) -> [String] {
        let named = Set(node.replica.catalogue.archive.segments.map(\.file))
        return node.disk.names.filter { name in
            let segment = FileName.segment(named: name)
            return name.hasSuffix(".new") || segment?.generation ?? 0 > 0 && !named.contains(name)
        }
    }

    @Test(arguments: [10, 14, 40])
    func `an erasure in every segment ends in the room of the watermark and a table`(segments: Int)
        throws
    {
        var node = try leader()
        try #require(node.replica.catalogue.archive.segments.count > 25)
        // The last step writes each index table again.
        let tables = node.replica.log.index.tables.tables.compactMap {
            node.disk.contents(of: $0.file)?.count
        }
        let room = segments * Self.segmentBytes + (try #require(tables.max()))
        node.disk.capacity = node.disk.usedByteCount + room
        node.command(1, .erase(uniqueID: Self.secret, reason: "r"))
        var steps: Set<LogIndex> = []
        try work(&node) { node in
            guard let open = node.replica.ledger.retention.open else { return }
            steps.insert(open.index)
            #expect(open.compaction.inputs.count <= node.settings.compactionSegments)
        }
        #expect(steps.count > 3)
        #expect(node.replica.ledger.retention.pending.isEmpty && !hasSecret(node))
        #expect(try node.rowCount(of: Self.secret) == 0)
    }

    @Test func `outputs of compressed segments are never stored uncompressed`() throws {
        var node = try leader(events: 400)
        let isCompressed = { (segment: SegmentDescriptor, disk: SimulatedDisk) in
            disk.files.contents(of: segment.file)?.count != segment.byteCount
        }
        let inputs = node.replica.catalogue.archive.segments.filter { isCompressed($0, node.disk) }
        try #require(inputs.count > 8)
        node.command(1, .erase(uniqueID: Self.secret, reason: "r"))
        try work(&node) { node in
            let segments = node.replica.catalogue.archive.segments.prefix(inputs.count)
            #expect(segments.allSatisfy { isCompressed($0, node.disk) })
        }
        #expect(!hasSecret(node))
    }

    @Test func `a step without room leaves no output, and goes on when there is room`() throws {
        var node = try leader(events: 400)
        node.command(1, .erase(uniqueID: Self.secret, reason: "r"))
        // The disk is not measured, so the step has eight inputs.
        node.disk.capacity = node.disk.usedByteCount + 4 * Self.segmentBytes
        let reports = try (0..<40).flatMap { _ in try node.round() }
        #expect(reports.contains { if case .compaction(.failed) = $0 { true } else { false } })
        #expect(unnamedSegments(node) == [])
        node.disk.capacity = nil
        node.pass(1_000)
        try work(&node)
        #expect(node.replica.ledger.retention.pending.isEmpty && !hasSecret(node))
    }

    @Test func `a round ends after a loss of power in any operation`() throws {
        let prepared = try leader(events: 150)
        var settings = prepared.settings
        settings.compactionSegments = 2
        var random = RandomSource(seed: 1)
        for operation in 0... {
            let disk = SimulatedDisk(copying: prepared.disk)
            var node = try ScriptedNode(on: disk, settings: settings)
            try node.lead()
            node.command(1, .erase(uniqueID: Self.secret, reason: "r"))
            while node.replica.ledger.retention.erased.isEmpty { _ = try node.round() }
            disk.plan(.crash, at: disk.operationCount + operation)
            try? work(&node)
            guard disk.hasCrashed else { return #expect(operation > 60) }
            disk.restartAfterPowerLoss(&random)
            node = try ScriptedNode(on: disk, settings: settings)
            try node.lead()
            try work(&node)
            #expect(node.replica.ledger.retention.pending.isEmpty, "\(disk.interrupted)")
            #expect(!hasSecret(node) && unnamedSegments(node) == [], "\(disk.interrupted)")
            #expect(try node.rowCount(of: Self.secret) == 0, "\(disk.interrupted)")
        }
    }

    @Test func `a run passes over a damaged segment`() throws {
        var node = try leader(events: 200)
        node.disk.flipBit(8 * 2_000, of: FileName.segment(LogIndex(1)))
        node.command(1, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
        try work(&node)
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        let generations = node.replica.catalogue.archive.segments.prefix(4).map(\.generation)
        #expect(generations == [0, 1, 1, 1])
    }

    @Test func `an erasure in a damaged segment blocks no run, and ends when that is dropped`()
        throws
    {
        var node = try leader(events: 200)
        node.disk.flipBit(8 * 500, of: node.replica.catalogue.archive.segments[2].file)
        node.command(1, .erase(uniqueID: Self.secret, reason: "r"))
        try work(&node)
        node.command(2, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
        try work(&node)
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        #expect(node.replica.ledger.retention.pending.count == 1)
        node.command(3, .compact(CompactionOrder(policy: .dropDamaged, sealsFirst: true)))
        try work(&node)
        #expect(node.replica.ledger.retention.pending.isEmpty && !hasSecret(node))
    }

    @Test func `a run takes a step between any two rounds of erasures`() throws {
        var node = try leader(events: 400)
        node.command(1, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
        var count: UInt64 = 0
        while node.replica.ledger.retention.lastResult == nil {
            count += 1
            try #require(count < 190, "the run starves")
            node.command(1 + count, .erase(uniqueID: Array("e\(count)".utf8), reason: "r"))
            node.turn()
            _ = try node.round()
        }
        #expect(node.replica.ledger.retention.erased.contains { $0.removedBy != nil })
        try work(&node)
        #expect(node.replica.ledger.retention.pending.isEmpty)
    }

    @Test(arguments: 0..<24 as Range<UInt64>)
    func `after any damage, dropping leaves an archive that a start and the tree accept`(
        seed: UInt64
    )
        throws
    {
        var random = RandomSource(seed: seed)
        var node = try ScriptedNode.withArchive(members: 1)
        if random.chance(50) {
            node.pass(60_000)
            node.command(1, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
            try work(&node)
        }
        let root = node.replica.tree.report?.root
        let segment = random.pick(Array(node.replica.catalogue.archive.segments.dropLast(2)))
        var bytes = try #require(node.disk.contents(of: segment.file))
        for _ in 0...random.below(3) {
            let start = random.below(bytes.count)
            for offset in start..<min(bytes.count, start + 1 + random.below(600)) {
                bytes[offset] ^= 0x5A
            }
        }
        node.disk.replace(
            segment.file, with: random.chance(20) ? Array(bytes.prefix(bytes.count / 2)) : bytes)
        node.command(2, .compact(CompactionOrder(policy: .dropDamaged, sealsFirst: true)))
        try work(&node)
        #expect(node.replica.ledger.retention.lastResult?.outcome == .completed)
        #expect(!node.replica.catalogue.archive.names(segment))
        try IndexTables.removeAll(on: node.disk)
        node.disk.lose(FileName.treeHead)
        var again = try ScriptedNode(on: node.disk, settings: node.settings)
        for segment in again.replica.catalogue.archive.segments {
            #expect(SegmentCheck.isGood(segment, on: again.disk))
        }
        var rebuilt: [TreeRoot] = []
        for _ in 0..<40 where rebuilt.isEmpty {
            let task = MaintenanceTask.growTree([], roots: [root?.size ?? 0], anew: false)
            if case .tree(let report) = try again.maintainer.perform(task) {
                rebuilt = report.roots
            }
        }
        #expect(rebuilt.first == root)
    }

    @Test(arguments: [nil, 0, 1] as [UInt8?])
    func `a segment is given up only for a whole fetched file`(damage: UInt8?) throws {
        var node = try ScriptedNode.withArchive(members: 1)
        let segment = node.replica.catalogue.archive.segments[1]
        if let damage {
            var bytes = try #require(node.disk.contents(of: segment.file))
            bytes[bytes.count / 2] ^= damage
            _ = try node.maintainer.perform(
                .store(file: FetchedFiles.name(of: segment), offset: 0, bytes))
        }
        _ = try node.maintainer.perform(.giveUp([segment], for: segment))
        #expect(node.disk.names.contains(segment.file) == (damage != 0))
    }

    @Test func `a fetched file goes when an expiry has merged its segment into another`() throws {
        var node = try leader(events: 200)
        let file = FetchedFiles.name(of: node.replica.catalogue.archive.segments[1])
        node.pass(60_000)
        node.command(
            1, .compact(CompactionOrder(policy: .expire, keptMicroseconds: 1, sealsFirst: true)))
        try work(&node)
        _ = try node.maintainer.perform(.store(file: file, offset: 0, [1]))
        let merged = node.replica.catalogue.archive.segments[0]
        try #require(merged.sealCount > 1)
        _ = try node.maintainer.perform(.resumeFetching([merged]))
        #expect(!node.disk.names.contains(file))
    }

    @Test func `no job takes the room of entries, nor a merge that of events`() {
        var random = RandomSource(seed: 2)
        for _ in 0..<2_000 {
            let budget = RoomBudget(LogSettings(segmentBytes: 1 << (12 + random.below(16))))
            let total = UInt64(1) << (20 + random.below(24))
            let disk = (free: random.number(in: 0...total), total: total)
            let (floor, watermark) = (budget.floor(total: total), budget.watermark(total: total))
            #expect(budget.reserve(for: .merging, on: disk) > watermark)
            #expect(budget.reserve(for: .fetching, on: disk) > floor)
            let shrinking = budget.reserve(for: .shrinking, on: disk)
            #expect(shrinking <= disk.free / 2 && (disk.free < 3 * floor || shrinking > floor))
            #expect(budget.outputCount(on: disk) == 1 || disk.free > watermark)
        }
    }
}
