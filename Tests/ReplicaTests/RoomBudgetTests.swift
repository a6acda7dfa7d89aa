import Bytes
import Ledger
import Maintenance
import Records
import RevisionTables
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Erasures and compactions on a disk that is too small for a second copy of the archive.
struct RoomBudgetTests {
    private static let segmentBytes = 8_000
    private static let secret = Array("secret;".utf8)

    /// A single node with a revision of the secret event in each of its compressed segments.
    private func leader(events: Int = 900, rules: LogRules = .newest) throws -> ScriptedNode {
        var founded = try ScriptedNode(members: 1, segmentBytes: Self.segmentBytes, rules: rules)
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

    @Test func `under rules 4 a round is one step`() throws {
        var node = try leader(events: 400, rules: .v4)
        node.command(1, .erase(uniqueID: Self.secret, reason: "r"))
        try work(&node) { #expect($0.replica.ledger.retention.open?.compaction.isPartial != true) }
        #expect(node.replica.ledger.retention.pending.isEmpty && !hasSecret(node))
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

    @Test func `a failed run does not delay an erasure`() throws {
        var node = try leader(events: 100)
        node.disk.flipBit(8 * 2_000, of: FileName.segment(LogIndex(1)))
        node.command(1, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
        try work(&node)
        try #require(node.replica.ledger.retention.lastResult?.outcome == .noMajority)
        node.command(2, .erase(uniqueID: Array("e49".utf8), reason: "r"))
        try work(&node)
        #expect(node.replica.ledger.retention.erased.map { $0.removedBy != nil } == [true])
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
