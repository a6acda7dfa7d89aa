import Bytes
import Records
import SegmentLog
import Simulation
import Testing

@testable import RevisionTables

let testSeed = RevisionKey.Seed(high: 0x0123_4567_89ab_cdef, low: 0xfedc_ba98_7654_3210)

func testKey(_ uniqueID: String, seed: RevisionKey.Seed = testSeed) -> RevisionKey {
    let bytes = Array(uniqueID.utf8)
    return RevisionKey(bytes.span, 0..<bytes.count, seed: seed)
}

func testDigest(_ random: inout RandomSource) -> Digest {
    var bytes: [UInt8] = []
    for _ in 0..<4 { bytes.append(littleEndian: random.next()) }
    return Digest(bytes)
}

/// Writes rows as the table of one segment.
@discardableResult
func writeTable(
    _ rows: [RevisionRow], _ sequences: Range<UInt64>, on disk: SimulatedDisk,
    seed: RevisionKey.Seed = testSeed, format: TableFormat = .wide
) throws -> IndexTable {
    var gathered = SegmentRows(seed: seed)
    for row in rows { gathered.append(row) }
    return try gathered.write(
        sequences: Sequence(sequences.lowerBound)..<Sequence(sequences.upperBound), format: format,
        disk: disk)
}

/// Events with revisions of few ids, and what any index of them must answer.
struct Model {
    private(set) var rows: [RevisionRow] = []
    private(set) var byKey: [RevisionKey: [RevisionRow]] = [:]
    private var random: RandomSource
    private let idCount: Int

    init(seed: UInt64, idCount: Int) {
        random = RandomSource(seed: seed)
        self.idCount = idCount
    }

    /// `count` further events, one in eight of which is administrative and has no row.
    mutating func append(_ count: Int, from first: UInt64) -> [RevisionRow] {
        var added: [RevisionRow] = []
        for sequence in first..<(first + UInt64(count)) where random.below(8) > 0 {
            // Few of the ids have many of the revisions.
            let number = random.below(2) == 0 ? random.below(idCount) : random.below(3)
            let key = testKey("id-\(number)")
            let known = byKey[key] ?? []
            // Some go back to an earlier content.
            let digest =
                known.isEmpty || random.below(3) > 0
                ? testDigest(&random) : known[random.below(known.count)].digest ?? .zero
            let row = RevisionRow(
                key: key, sequence: Sequence(sequence),
                revision: (known.last?.revision ?? .zero).next, digest: digest,
                isForeign: !known.isEmpty && sequence % 3 == 0)
            byKey[key, default: []].append(row)
            added.append(row)
        }
        rows += added
        return added
    }

    mutating func remove(_ key: RevisionKey) {
        byKey[key] = nil
        rows.removeAll { $0.key == key }
    }

    mutating func removeRows(where isGone: (RevisionRow) -> Bool) {
        rows.removeAll(where: isGone)
        let kept: Set<Sequence> = Set(rows.map(\.sequence))
        byKey = byKey.mapValues { $0.filter { kept.contains($0.sequence) } }
    }

    /// Rows of a table of these: later revisions have two.
    static func rowCount(_ rows: [RevisionRow]) -> Int {
        rows.count + rows.count { $0.revision >= ContentRows.firstRevision }
    }

    /// Whether an equal content is found as by a search from the end.
    func checkContents(_ tables: IndexTables, on disk: SimulatedDisk) throws {
        var random = RandomSource(seed: UInt64(rows.count))
        for number in 0..<(idCount + 20) {
            let key = testKey("id-\(number)")
            let known = byKey[key] ?? []
            for _ in 0..<(known.count > 64 ? 40 : 3) {
                let digest =
                    known.isEmpty || random.below(8) == 0
                    ? testDigest(&random) : known[random.below(known.count)].digest ?? .zero
                let end =
                    random.below(2) == 0
                    ? tables.nextSequence
                    : Sequence(UInt64(random.below(Int(tables.nextSequence.value) + 1)))
                var blocks = BlockReader(disk)
                let found = try tables.newest(of: key, with: digest, before: end, &blocks)
                let expected = known.last { $0.digest == digest && $0.sequence < end }
                try #require(found == expected, "id-\(number) before \(end)")
            }
        }
    }

    func check(_ tables: IndexTables, on disk: SimulatedDisk) throws {
        try checkContents(tables, on: disk)
        for number in 0..<(idCount + 20) {
            let key = testKey("id-\(number)")
            let expected = byKey[key] ?? []
            let newest = try tables.newest(of: key, disk: disk)
            try #require(newest == expected.last, "id-\(number)")
            let rows = try tables.rows(of: key, disk: disk)
            try #require(rows == expected.reversed(), "id-\(number)")
        }
    }
}

/// Writes rows as the release did that knew no rows for contents.
func writeEarlierTable(
    _ rows: [RevisionRow], _ sequences: Range<UInt64>, on disk: SimulatedDisk
) throws -> IndexTable {
    let range = Sequence(sequences.lowerBound)..<Sequence(sequences.upperBound)
    let header = TableHeader(
        sequences: range, level: 0, rewrite: 0, seed: testSeed, contentsFrom: range.upperBound,
        capacity: RowCounts(rows: rows.count), format: .wide)
    var writer = try TableWriter(header, capacity: RowCounts(rows: rows.count), disk: disk)
    let sorted = rows.sorted {
        RowLayout.precedes($0.key, $0.sequence, $1.key, $1.sequence)
    }
    for row in sorted {
        #expect(try writer.append(row, disk: disk))
    }
    return try writer.finish(disk: disk)
}

extension IndexTable {
    /// Shows all rows of `key`, newest first.
    func visit(
        _ key: RevisionKey, disk: SimulatedDisk, _ visit: (RevisionRow) -> Bool
    ) throws(IndexFailure) {
        var blocks = BlockReader(disk)
        try self.visit(key, in: sequences, .newestFirst, &blocks, visit)
    }
}

extension IndexTables {
    /// All rows of `key`, newest first.
    func rows(of key: RevisionKey, disk: SimulatedDisk) throws(IndexFailure) -> [RevisionRow] {
        var blocks = BlockReader(disk)
        var rows: [RevisionRow] = []
        try visit(key, in: .zero..<Sequence(.max), .newestFirst, &blocks) { row in
            rows.append(row)
            return true
        }
        return rows
    }
}

/// Runs merges until none is due, in small steps, and removes their inputs.
func mergeAll(_ tables: inout IndexTables, on disk: SimulatedDisk) throws {
    while let inputs = tables.nextMerge() {
        var merge = try TableMerge(joining: inputs, disk: disk)
        try finish(&merge, &tables, on: disk)
    }
}

func finish(
    _ merge: inout TableMerge, _ tables: inout IndexTables, on disk: SimulatedDisk
) throws {
    var table: IndexTable?
    while table == nil { table = try merge.step(byteBudget: 1_000, disk: disk) }
    try disk.remove(tables.adopt(try #require(table)).map(\.file))
}

/// The error that `operation` throws; nil when it does not.
func failure<Value>(_ operation: () throws(IndexFailure) -> Value) -> IndexFailure? {
    do throws(IndexFailure) {
        _ = try operation()
        return nil
    } catch { return error }
}
