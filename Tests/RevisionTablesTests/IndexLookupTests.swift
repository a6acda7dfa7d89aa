import Bytes
import Records
import SegmentLog
import Simulation
import Testing

@testable import RevisionTables

struct IndexLookupTests {
    /// One id with `count` revisions, each of a content of its own, in ten tables.
    private func tables(
        revisions count: Int, on disk: SimulatedDisk, merged: Bool
    ) throws -> (tables: IndexTables, rows: [RevisionRow]) {
        var random = RandomSource(seed: 5)
        let rows = (0..<count).map { number in
            RevisionRow(
                key: testKey("one"), sequence: Sequence(UInt64(number)),
                revision: Revision(UInt32(number + 1)), digest: testDigest(&random))
        }
        var tables = IndexTables(seed: testSeed)
        for part in 0..<10 {
            let range = (count / 10 * part)..<(count / 10 * (part + 1))
            _ = tables.adopt(
                try writeTable(
                    Array(rows[range]), UInt64(range.lowerBound)..<UInt64(range.upperBound),
                    on: disk))
        }
        if merged { try mergeAll(&tables, on: disk) }
        return (tables, rows)
    }

    @Test(arguments: [false, true])
    func `an equal content is found in few blocks, however many revisions there are`(
        merged: Bool
    ) throws {
        let disk = SimulatedDisk()
        let (tables, rows) = try tables(revisions: 20_000, on: disk, merged: merged)
        var random = RandomSource(seed: 6)
        let end = Sequence(20_000)
        for place in [0, 1, 15, 16, 17, 9_999, 19_999] {
            var blocks = BlockReader(disk)
            let found = try tables.newest(
                of: testKey("one"), with: try #require(rows[place].digest), before: end, &blocks)
            #expect(found == rows[place])
            #expect(blocks.count <= 4, "revision \(place + 1)")
        }
        for _ in 0..<100 {
            var blocks = BlockReader(disk)
            let found = try tables.newest(
                of: testKey("one"), with: testDigest(&random), before: end, &blocks)
            #expect(found == nil)
            #expect(blocks.count <= 4)
        }
    }

    @Test func `a part of an id's rows is found in few blocks, in both orders`() throws {
        let disk = SimulatedDisk()
        let (tables, rows) = try tables(revisions: 20_000, on: disk, merged: true)
        var random = RandomSource(seed: 7)
        for _ in 0..<200 {
            let first = random.below(20_000)
            let range = first..<min(first + random.below(70), 20_000)
            let sequences =
                Sequence(UInt64(range.lowerBound))..<Sequence(UInt64(range.upperBound))
            for order in [RevisionOrder.oldestFirst, .newestFirst] {
                var found: [RevisionRow] = []
                var blocks = BlockReader(disk)
                try tables.visit(testKey("one"), in: sequences, order, &blocks) { row in
                    found.append(row)
                    return true
                }
                if order == .newestFirst { found.reverse() }
                #expect(found == Array(rows[range]))
                // A search among 236 blocks, and at most three with the rows.
                #expect(blocks.count <= 12)
            }
        }
    }

    @Test func `tables of the release before answer the same, merged with later ones too`() throws {
        for seed in UInt64(0)..<4 {
            let disk = SimulatedDisk()
            var model = Model(seed: seed, idCount: 20)
            var random = RandomSource(seed: seed)
            var tables = IndexTables(seed: testSeed)
            for segment in UInt64(0)..<30 {
                let rows = model.append(40, from: segment * 40)
                let range = (segment * 40)..<(segment * 40 + 40)
                let isEarlier = random.below(3) == 0
                _ = tables.adopt(
                    isEarlier
                        ? try writeEarlierTable(rows, range, on: disk)
                        : try writeTable(rows, range, on: disk))
                if random.below(6) == 0 {
                    try mergeAll(&tables, on: disk)
                    try model.check(tables, on: disk)
                }
            }
            try mergeAll(&tables, on: disk)
            try model.check(tables, on: disk)
        }
    }

    @Test(arguments: UInt64(0)..<3)
    func `a thread that asks about many events learns which have a later revision`(
        seed: UInt64
    ) throws {
        let disk = SimulatedDisk()
        var model = Model(seed: seed, idCount: 300)
        var random = RandomSource(seed: seed)
        var tables = IndexTables(seed: testSeed)
        var rows: [RevisionRow] = []
        let later = LaterRevisions(disk: disk)
        for segment in UInt64(0)..<24 {
            let new = model.append(400, from: segment * 400)
            rows += new
            _ = tables.adopt(
                try writeTable(new, (segment * 400)..<(segment * 400 + 400), on: disk))
            if segment == 16 { try mergeAll(&tables, on: disk) }
            for _ in 0..<100 {
                let row = rows[random.below(rows.count)]
                let end = Sequence(UInt64(random.below(rows.count + 9)))
                let expected = rows.contains {
                    $0.key == row.key && $0.sequence > row.sequence && $0.sequence < end
                }
                let isFollowed = try later.isFollowed(row.key, row.sequence, before: end, tables)
                #expect(isFollowed == expected, "\(row.sequence) before \(end)")
            }
        }
        // Once the tables were passed, an event without a later revision costs no block, but for the filters' mistakes.
        let end = tables.nextSequence
        let newest = model.byKey.values.compactMap(\.last)
        for _ in 0..<2 {
            disk.readCounts = [:]
            for row in newest {
                let isFollowed = try later.isFollowed(row.key, row.sequence, before: end, tables)
                #expect(!isFollowed)
            }
        }
        #expect((disk.readCounts ?? [:]).values.reduce(0, +) <= newest.count / 20)
    }
}
