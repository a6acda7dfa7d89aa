import Bytes
import Records
import SegmentLog
import Simulation
import Testing

@testable import RevisionTables

/// Tables over segments of 100 events, some of which have expired.
private struct ExpiringIndex {
    let disk: SimulatedDisk = .init()
    var model: Model
    var tables: IndexTables = .init(seed: testSeed)
    var segments: [ExpiredRows.Segment] = []
    var segmentsRead: Int = 0
    private var fingerprint: UInt64 = 0

    init(seed: UInt64, segmentCount: Int) throws {
        model = Model(seed: seed, idCount: 100)
        for _ in 0..<segmentCount { try appendSegment() }
    }

    mutating func appendSegment() throws {
        let first: UInt64 = tables.nextSequence.value
        let rows: [RevisionRow] = model.append(100, from: first)
        _ = tables.adopt(try writeTable(rows, first..<(first + 100), on: disk))
        while let inputs = tables.nextMerge() {
            var merge = try TableMerge(
                joining: inputs, expired: tables.expired, disk: disk)
            try finish(&merge, &tables, on: disk)
        }
    }

    /// One output takes the place of the segments in `range`.
    mutating func expire(_ range: Range<UInt64>, where isGone: (RevisionRow) -> Bool) {
        let sequences: Range<Sequence> = Sequence(range.lowerBound)..<Sequence(range.upperBound)
        model.removeRows { sequences.contains($0.sequence) && isGone($0) }
        fingerprint += 1
        var random = RandomSource(seed: fingerprint)
        segments.removeAll { $0.sequences.overlaps(sequences) }
        segments.append(ExpiredRows.Segment(sequences: sequences, fingerprint: random.next()))
        segments.sort { $0.sequences.lowerBound < $1.sequences.lowerBound }
        follow()
    }

    mutating func restart() throws {
        tables = try IndexTables.open(disk: disk, through: tables.nextSequence, seed: testSeed)
            .tables
        follow()
    }

    mutating func purge() throws {
        while let inputs = tables.nextPurge() {
            var merge = try TableMerge(purging: inputs, of: tables.expired, disk: disk)
            try finish(&merge, &tables, on: disk)
        }
    }

    private mutating func follow() {
        let rows: [RevisionRow] = model.rows
        var count: Int = 0
        let next: ExpiredRows = tables.expired.following(segments, tables: tables.tables) {
            (segment: ExpiredRows.Segment) -> SequenceBits in
            count += 1
            var bits = SequenceBits()
            for row in rows where segment.sequences.contains(row.sequence) {
                bits.insert(row.sequence)
            }
            return bits
        }
        segmentsRead += count
        tables.adopt(next)
    }

    func pass(
        cut: Sequence, bounds: [UInt64], covered: SequenceBits = SequenceBits()
    ) throws -> ContinuedPass.Result {
        var pass = try ContinuedPass(
            tables, cut: cut,
            bounds: bounds.map { .init(time: time(of: $0), sequence: Sequence($0)) },
            covered: covered, disk: disk)
        while true {
            if let result = try pass.step(byteBudget: 5_000, disk: disk) { return result }
        }
    }
}

private func time(of sequence: UInt64) -> Timestamp { Timestamp(microseconds: Int64(sequence)) }

struct ExpiredRowsTests {
    private static let all: Range<Sequence> = .zero..<Sequence(.max)

    @Test(arguments: UInt64(0)..<4)
    func `look-ups agree with a dictionary through expiries, merges, purges and restarts`(
        seed: UInt64
    ) throws {
        var random = RandomSource(seed: seed)
        var index = try ExpiringIndex(seed: seed, segmentCount: 6)
        for _ in 0..<16 {
            let first = UInt64(random.below(Int(index.tables.nextSequence.value / 100)))
            let share: Int = 1 + random.below(3)
            index.expire((first * 100)..<(first * 100 + 100)) { _ in random.below(3) < share }
            switch random.below(4) {
            case 0: try index.restart()
            case 1: try index.purge()
            default: try index.appendSegment()
            }
            for (key, rows) in index.model.byKey {
                try #require(try index.tables.rows(of: key, disk: index.disk) == rows.reversed())
            }
        }
        try index.purge()
        #expect(index.tables.rowCount == Model.rowCount(index.model.rows))
        #expect(index.tables.expired.isEmpty)
        let read: Int = index.segmentsRead
        try index.restart()
        #expect(index.segmentsRead == read && index.tables.nextPurge() == nil)
    }

    @Test func `equal content and later revisions are not found among expired rows`() throws {
        var index = try ExpiringIndex(seed: 1, segmentCount: 9)
        index.expire(0..<500) { _ in true }
        try index.model.check(index.tables, on: index.disk)
        index.expire(700..<800) { _ in true }
        let later: LaterRevisions<SimulatedDisk> = LaterRevisions(disk: index.disk)
        for row in index.model.rows {
            let isFollowed: Bool = try later.isFollowed(
                row.key, row.sequence, before: Sequence(900), index.tables)
            #expect(isFollowed == (index.model.byKey[row.key]?.last != row))
        }
    }

    @Test func `a long run writes nothing, and one purge shrinks the file and its filter`() throws {
        var index = try ExpiringIndex(seed: 2, segmentCount: 64)
        let files: [String] = try index.disk.list()
        let memory: Int = index.tables.memoryByteCount
        for first in stride(from: UInt64(0), to: 6_300, by: 100) {
            index.expire(first..<(first + 100)) { _ in true }
        }
        #expect(try index.disk.list() == files && index.segmentsRead == 63)
        try index.purge()
        #expect(index.tables.tables.map(\.header.rewrite) == [1])
        #expect(index.tables.memoryByteCount * 30 < memory)
        try index.model.check(index.tables, on: index.disk)
    }

    @Test func `under a steady load the number of tables stays the same`() throws {
        var index = try ExpiringIndex(seed: 3, segmentCount: 3)
        for end in stride(from: UInt64(100), through: 8_000, by: 100) {
            try index.appendSegment()
            index.expire(0..<end) { $0.sequence.value % 1_000 != 1 }
            try index.purge()
            try #require(try index.disk.list().count <= 5, "at \(end)")
        }
        #expect(index.tables.rowCount == Model.rowCount(index.model.rows))
    }

    @Test(arguments: UInt64(0)..<4)
    func `continued revisions are those of a model, also in the middle of a run`(
        seed: UInt64
    ) throws {
        var index = try ExpiringIndex(seed: seed, segmentCount: 11)
        let cut = Sequence(1_000)
        let bounds: [UInt64] = [950, 450, 720]
        var expected: [Sequence: Timestamp] = [:]
        for rows in index.model.byKey.values {
            let newest: UInt64 = rows.last { $0.sequence < cut }?.sequence.value ?? 0
            for row in rows {
                let passed: [UInt64] = bounds.filter { row.sequence.value < $0 && $0 <= newest }
                expected[row.sequence] = passed.max().map(time(of:))
            }
        }
        #expect(Set(expected.values.map(\.microseconds)).count == 3)
        #expect(try index.pass(cut: cut, bounds: bounds).continued(in: Self.all) == expected)
        index.expire(0..<300) { expected[$0.sequence] == nil }
        try index.restart()
        let rest: Range<Sequence> = Sequence(300)..<Sequence(600)
        #expect(
            try index.pass(cut: cut, bounds: bounds).continued(in: rest)
                == expected.filter { rest.contains($0.key) })
    }

    @Test func `a covered revision pins all of its unique_id`() throws {
        let index = try ExpiringIndex(seed: 5, segmentCount: 4)
        let rows: [RevisionRow] = try #require(index.model.byKey[testKey("id-1")])
        var covered = SequenceBits()
        covered.insert(rows[20].sequence)
        let result: ContinuedPass.Result = try index.pass(
            cut: Sequence(400), bounds: [], covered: covered)
        #expect(result.pinned.elements(in: Self.all) == rows.map(\.sequence))
    }

    @Test func `passes take no memory for a trillion pruned events`() throws {
        let disk = SimulatedDisk()
        let far: UInt64 = 1 << 40
        let key: RevisionKey = testKey("a")
        let rows: [RevisionRow] = [5, far, far + 1].enumerated().map {
            RevisionRow(
                key: key, sequence: Sequence($1), revision: Revision(UInt32($0 + 1)), digest: .zero)
        }
        var tables = IndexTables(seed: testSeed)
        _ = tables.adopt(try writeTable(rows, 0..<(far + 2), on: disk))
        var pass = try SupersededPass(tables, cut: tables.nextSequence, disk: disk)
        let found: SequenceBits? = try pass.step(byteBudget: 5_000, disk: disk)
        let bits: SequenceBits = try #require(found)
        #expect(bits.elements(in: Self.all) == [Sequence(5), Sequence(far)])
        #expect(bits.memoryByteCount == 1_024)
        let (first, words): (Sequence, [UInt64]) = bits.bitmap(
            of: Sequence(far - 9)..<Sequence(far + 2))
        #expect(first == Sequence(far) && words.first == 1 && words.count == 64)
        let later: LaterRevisions<SimulatedDisk> = LaterRevisions(disk: disk)
        #expect(try later.isFollowed(key, Sequence(far), before: tables.nextSequence, tables))
    }
}
