import Bytes
import Columns
import Ledger
import PeerWire
import Reading
import Records
import SegmentLog
import Simulation
import Testing

@testable import Replica

struct ColumnReadTests {
    /// Blocks of a few rows; whole segments; slices that are cut everywhere; hardly any cache.
    private static func settings(_ number: Int) -> ColumnSettings {
        var settings: ColumnSettings = number == 1 ? ColumnSettings() : .small
        (settings.probedRecords, settings.selectiveRatio) = (0, 0)
        if number == 2 { (settings.sliceWork, settings.aggregateBytes) = (30_000, 1) }
        if number == 3 { settings.memoryBytes = 60_000 }
        return settings
    }

    @Test(arguments: 0..<4)
    func `columns and the scan agree at every step of erasures, expiries and compactions`(
        number: Int
    ) throws {
        var node = try ColumnNode(seed: UInt64(number), Self.settings(number))
        for _ in 0..<8 {
            try node.post(entries: 3)
            try node.compare(reads: 4)
        }
        try node.post(["id 3", "id 4"])
        try node.run(.erase(uniqueID: Array("id 3".utf8), reason: "asked for"), reads: 1)
        try node.run(.addHold(NamedID(uniqueID: Array("id 4".utf8)), reason: "court"))
        node.node.clockAhead += 2 * Int64(ColumnNode.day)
        try node.post(entries: 8, ids: 20..<45)
        let expiry = CompactionOrder(
            policy: .expire, keptMicroseconds: ColumnNode.day, sealsFirst: true)
        try node.run(.compact(expiry), reads: 1)
        #expect(node.archive.segments.contains { $0.sealCount > 1 })
        // Expired unique_ids are posted again.
        try node.post(entries: 12)
        try node.compare(reads: 20)
        try node.run(.compact(CompactionOrder(policy: .latest, sealsFirst: true)), reads: 1)
        try node.post(entries: 6)
        try node.restart()
        try node.compare(reads: 30)
        #expect(node.columnReads > 60 && node.matchCount > 500)
        #expect(try node.store.heldBytes <= Self.settings(number).memoryBytes || number == 3)
    }

    @Test(arguments: [(3, 64), (64, 3), (5, 7)])
    func `counts stay right when a file's blocks end elsewhere than those in memory did`(
        fileRows: Int, tailRows: Int
    ) throws {
        var settings = ColumnSettings()
        (settings.blockRows, settings.tailBlockRows) = (fileRows, tailRows)
        var node = try ColumnNode(seed: 1, settings)
        for _ in 0..<30 {
            try node.post(entries: 1, ids: 0..<6)
            try node.compare(node.count)
            var earlier: SliceRequest = node.count
            let end: UInt64 = node.node.replica.ledger.nextSequence.value
            earlier.filter.newestBefore = Sequence(end - min(end, 8))
            earlier.until = earlier.filter.newestBefore
            try node.compare(earlier)
        }
        #expect(node.files.count > 2)
    }

    @Test(arguments: [1, 2])
    func `runs of chosen series agree with the scan, and erased ones have no row or record`(
        number: Int
    ) throws {
        var node = try ColumnNode(seed: 5, Self.settings(number))
        try node.post(entries: 30)
        var request: SliceRequest = node.count
        (request.form, request.isFalling, request.runs.seed) = (.runs, true, 9)
        func series(_ slices: [Slice]) throws -> [RunSeries] {
            var list: [RunSeries] = []
            for rows in slices.map(\.rows) { list += try RunSeries.list(rows.span, seed: 9) }
            return list
        }
        let erased: Sequence = node.node.replica.ledger.nextSequence
        try node.post(["doomed"])
        let before: [Sequence] = try series(node.compare(request)).flatMap(\.runs).map(\.sequence)
        try node.run(.erase(uniqueID: Array("doomed".utf8), reason: "asked for"))
        let all: [RunSeries] = try series(node.compare(request))
        let after: [Sequence] = all.flatMap(\.runs).map(\.sequence)
        #expect(
            before.contains(erased) && after.sorted() == before.filter { $0 != erased }.sorted())

        let starts: Range<Timestamp> = Timestamp.absent..<Timestamp(microseconds: .max)
        let chosen: Set<RevisionKey> = Set(all.prefix(5).map(\.key))
        request.runs.periods = chosen.sorted().map { .init(series: $0, starts: starts) }
        let some: [CountedRun] = try series(node.compare(request)).flatMap(\.runs)
        #expect(some == all.filter { chosen.contains($0.key) }.flatMap(\.runs))

        var records = SliceRequest(
            from: .zero, until: nil, form: .records, byteLimit: .max, filter: EventFilter())
        records.named = before.sorted()
        #expect(try node.compare(records).flatMap(\.places).map(\.sequence) == after.sorted())
    }

    @Test func `a count is one slice that reads no segment, no table and no entry twice`() throws {
        var node = try ColumnNode(seed: 1, ColumnSettings())
        try node.post(entries: 150)
        try #require(node.archive.segments.count > ReadJob.passedSegments / 2)
        #expect(try node.compare(node.count).count == 1)
        let before: ColumnStatistics = try node.store.statistics
        let lookups: Int = node.node.replica.log.lookupCount
        node.node.disk.readCounts = [:]
        node.node.query(1, .slice(node.count))
        node.node.turn()
        #expect(try node.node.slices().map(\.matchCount) == [30])
        #expect(node.node.disk.readCounts == [:] && node.node.replica.log.lookupCount == lookups)
        try node.post(["new"])
        try node.compare(node.count)
        #expect(try node.store.statistics.encodedEntries <= before.encodedEntries + 2)
    }

    @Test func `a selective search reads only the segments with a match, and others no columns`()
        throws
    {
        var settings = ColumnSettings()
        settings.probedRecords = 16
        var node = try ColumnNode(seed: 1, settings)
        try node.post(entries: 70)
        try node.post(["needle"])
        try node.post(entries: 70)
        var request: SliceRequest = node.count
        (request.form, request.filter.newestBefore) = (.rows, nil)
        request.until = node.archive.nextSequence
        request.filter.require(.not(.term(.outcome(.failed))))
        try node.compare(request)
        #expect(node.columnReads == 0)
        request.filter.query = .term(.exact(.uniqueID, Array("needle".utf8)))
        node.node.disk.readCounts = [:]
        node.node.query(1, .slice(request))
        node.node.turn()
        #expect(try node.node.slices().map(\.matchCount) == [1])
        let segments: Int? = node.node.disk.readCounts?.keys.count { $0.hasSuffix(".segment") }
        #expect(node.archive.segments.count > 8 && (1...4).contains(segments ?? 0))
    }

    @Test func `entries that only the followers have on disk are counted`() throws {
        var node = try ColumnNode(seed: 1)
        node.node = try ScriptedNode(members: 3, columns: .small)
        try node.node.lead()
        node.node.acknowledge()
        node.node.turn()
        for ids in [["a", "b"], ["a", "c"], ["c"]] {
            try node.post(ids, isWritten: ids[1...] == ["b"])
            node.node.acknowledge()
            node.node.acknowledge(by: 3)
        }
        try #require(!node.node.tasks.isEmpty)
        let counts: [UInt32] = try node.compare(node.count).map(\.matchCount)
        #expect(counts == [3])
        #expect(node.columnReads == 1)
        try node.compare(reads: 20)
    }

    @Test func `a file that links into a segment is rebuilt when an expiry changes that one`()
        throws
    {
        var node = try ColumnNode(seed: 1)
        try node.post(["old"])
        try node.post(entries: 10)
        node.node.clockAhead += 2 * Int64(ColumnNode.day)
        try node.post(entries: 10, ids: 50..<60)
        let revised: Sequence = node.node.replica.ledger.nextSequence
        try node.post(["old"])
        try node.post(entries: 10, ids: 50..<60)
        let segment: SegmentDescriptor = node.archive.segments[
            try #require(node.archive.place(holding: revised))]
        let before: [UInt8] = try #require(node.node.disk.contents(of: segment.columns))
        let expiry = CompactionOrder(
            policy: .expire, keptMicroseconds: ColumnNode.day, sealsFirst: true)
        try node.run(.compact(expiry))
        let file: ColumnFile<SimulatedDisk> = try #require(
            ColumnFile(of: segment, in: node.archive, on: node.node.disk))
        #expect(file.validByteCount() != nil && node.missingCount == 0)
        #expect(node.node.disk.contents(of: segment.columns) != before)
        try node.compare(node.count)
    }
}
