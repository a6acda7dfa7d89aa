import Bytes
import Records
import SegmentLog
import Simulation
import Testing

@testable import RevisionTables

extension RevisionRow {
    fileprivate func with(_ content: RowContent) -> RevisionRow {
        RevisionRow(
            key: key, sequence: sequence, revision: revision, content: content,
            isForeign: isForeign, isLateStart: isLateStart)
    }

    /// The row as a short table returns it.
    fileprivate var short: RevisionRow { with(.fingerprint(fingerprint)) }
}

struct ShortTableTests {
    private let disk: SimulatedDisk = .init()

    /// One of 40 digests with only four prefixes, so that most matching fingerprints are false.
    private func collidingDigest(_ random: inout RandomSource) -> Digest {
        var bytes = [UInt8](repeating: 1, count: Digest.byteCount)
        (bytes[0], bytes[8]) = (random.below(4), random.below(10))
        return Digest(bytes)
    }

    private func history(_ count: UInt64, _ random: inout RandomSource) -> [RevisionRow] {
        var newest: [Int: Revision] = [:]
        return (0..<count).map { sequence in
            let id = random.below(2) == 0 ? random.below(200) : random.below(3)
            let revision = (newest[id] ?? .zero).next
            newest[id] = revision
            return RevisionRow(
                key: testKey("id-\(id)"), sequence: Sequence(sequence), revision: revision,
                digest: collidingDigest(&random), isForeign: random.below(4) == 0,
                isLateStart: random.below(9) == 0)
        }
    }

    private func superseded(_ tables: IndexTables, on disk: SimulatedDisk) throws -> [Sequence] {
        var pass = try SupersededPass(tables, cut: tables.nextSequence, disk: disk)
        let bits = try pass.step(byteBudget: .max, disk: disk)
        return Array(try #require(bits).elements(in: .zero..<tables.nextSequence))
    }

    /// Compares look-ups with `rows`, and returns the number of false candidates.
    private func check(
        _ tables: IndexTables, _ rows: [RevisionRow], _ random: inout RandomSource
    ) throws -> Int {
        var falseCount = 0
        for _ in 0..<40 {
            let key = rows[random.below(rows.count)].key
            let own = rows.filter { $0.key == key }
            try #require(
                try tables.rows(of: key, disk: disk).map(\.short) == own.reversed().map(\.short))
            let digest = collidingDigest(&random)
            var blocks = BlockReader(disk)
            var end = tables.nextSequence
            var confirmed: [RevisionRow] = []
            while let candidate = try tables.newest(of: key, with: digest, before: end, &blocks) {
                let row = rows[Int(candidate.sequence.value)]
                try #require(candidate.short == row.short && candidate.sequence < end)
                try #require(candidate.digest == nil || candidate.digest == row.digest)
                if row.digest == digest { confirmed.append(row) } else { falseCount += 1 }
                end = candidate.sequence
            }
            try #require(confirmed.reversed() == own.filter { $0.digest == digest })
        }
        return falseCount
    }

    @Test(arguments: UInt64(0)..<4)
    func `mixed tables miss no equal content, whether merged or made short`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let rows = history(1_400, &random)
        var tables = IndexTables(seed: testSeed)
        for first in stride(from: 0, to: rows.count, by: 100) {
            var part = Array(rows[first..<(first + 100)])
            let range = UInt64(first)..<UInt64(first + 100)
            let kind = random.below(4)
            // The rows of short stubs.
            for offset in part.indices where kind == 3 && random.below(2) == 0 {
                part[offset] = part[offset].with(.prefix(try #require(part[offset].digest).prefix))
            }
            let table =
                kind == 0
                ? try writeEarlierTable(part, range, on: disk)
                : try writeTable(part, range, on: disk, format: kind == 2 ? .short : .wide)
            #expect(table.format == (kind < 2 ? .wide : .short))
            _ = tables.adopt(table)
        }
        _ = try check(tables, rows, &random)
        try mergeAll(&tables, on: disk)
        _ = try check(tables, rows, &random)
        while let table = tables.nextToShorten {
            var merge = try TableMerge(shortening: table, expired: tables.expired, disk: disk)
            try finish(&merge, &tables, on: disk)
        }
        tables = try IndexTables.open(disk: disk, through: Sequence(1_400), seed: testSeed).tables
        #expect(try check(tables, rows, &random) > 0)

        let other = SimulatedDisk()
        var wide = IndexTables(seed: testSeed)
        _ = wide.adopt(try writeTable(rows, 0..<1_400, on: other))
        #expect(try superseded(tables, on: disk) == superseded(wide, on: other))
    }

    @Test(arguments: [8, 9, 16, 17, 24, 33, 48, 62] as [UInt64])
    func `sequences and revisions of every width come back`(bits: UInt64) throws {
        var random = RandomSource(seed: bits)
        let step = UInt64(1) << (bits - 8)
        let rows = (UInt64(1)...256).map { number in
            RevisionRow(
                key: testKey("id-\(number)"), sequence: Sequence(999 + number * step),
                revision: Revision(UInt32.max >> (2 + (62 - bits) / 2)),
                digest: testDigest(&random),
                isForeign: number % 2 == 0, isLateStart: number % 3 == 0)
        }
        let table = try writeTable(rows, 1_000..<(1_000 + 256 * step), on: disk, format: .short)
        for row in rows {
            var found: [RevisionRow] = []
            try table.visit(row.key, disk: disk) {
                found.append($0)
                return true
            }
            #expect(found == [row.short])
        }
    }

    @Test func `a run of two revisions takes at most 36 bytes`() throws {
        var random = RandomSource(seed: 1)
        let rows = (UInt64(0)..<20_000).map { number in
            RevisionRow(
                key: testKey("id-\(number / 2)"), sequence: Sequence(number),
                revision: Revision(UInt32(number % 2 + 1)), digest: testDigest(&random))
        }
        let wide = try writeTable(rows, 0..<5_000_000, on: disk)
        var merge = try TableMerge(shortening: wide, expired: ExpiredRows(), disk: disk)
        #expect(try merge.step(byteBudget: .max, disk: disk) == nil, "the keys are counted first")
        let announced = merge.byteCounts.all
        let table = try merge.step(byteBudget: .max, disk: disk)
        #expect(try #require(table).byteCount <= min(announced, 36 * 10_000))
    }

    @Test func `a forged block with a good checksum is damage, or has rows in range`() throws {
        var random = RandomSource(seed: 2)
        let table = try writeTable(history(150, &random), 0..<150, on: disk, format: .short)
        let original = try #require(disk.contents(of: table.file))
        let start = table.header.blocksOffset
        var refused = 0
        for _ in 0..<1_000 {
            var bytes = original
            let offset =
                random.below(2) == 0
                ? BlockLayout.countOffset + random.below(4) : random.below(4_080)
            bytes[start + offset] = UInt8(truncatingIfNeeded: random.next())
            let end = start + BlockLayout.checksumOffset
            let checksum = CRC32C.checksum(bytes.span.extracting(start..<end))
            bytes.put(littleEndian: checksum, at: end)
            disk.replace(table.file, with: bytes)
            var stream = RowStream(table)
            var isInRange = true
            do throws(IndexFailure) {
                while try stream.advance(disk: disk) {
                    isInRange = isInRange && table.sequences.contains(stream.row.sequence)
                }
            } catch {
                #expect(error == .damaged(file: table.file, .block(0)))
                refused += 1
            }
            #expect(isInRange)
        }
        #expect((100..<900).contains(refused))
    }

    /// Changes one byte of the header, the fences or a block, and corrects all checksums.
    private func forge(_ bytes: inout [UInt8], _ header: TableHeader, _ random: inout RandomSource)
    {
        let block = header.blocksOffset + random.below(header.blockCount) * BlockLayout.byteCount
        let parts: [(start: Int, count: Int)] = [
            (56, 40), (112, 8), (header.fencesOffset, header.blockCount * 8),
            (block, BlockLayout.countOffset), (block + BlockLayout.countOffset, 4),
        ]
        let part = parts[random.below(parts.count)]
        let offset = part.start + random.below(part.count)
        bytes[offset] = UInt8(truncatingIfNeeded: random.next())
        let blockEnd = block + BlockLayout.checksumOffset
        let checksums: [(range: Range<Int>, offset: Int)] = [
            (block..<blockEnd, blockEnd), (header.fencesOffset..<header.blocksOffset, 100),
            (0..<4_092, 4_092),
        ]
        for field in checksums {
            let checksum = CRC32C.checksum(bytes.span.extracting(field.range))
            bytes.put(littleEndian: checksum, at: field.offset)
        }
    }

    private func allRows(of table: IndexTable, on disk: SimulatedDisk) throws -> [RevisionRow] {
        var stream = RowStream(table)
        var rows: [RevisionRow] = []
        while try stream.advance(disk: disk) { rows.append(stream.row) }
        return rows
    }

    @Test func `a forged table is damage, or can be searched and rewritten`() throws {
        var random = RandomSource(seed: 3)
        let rows = history(300, &random)
        let original = try writeTable(rows, 0..<300, on: disk, format: .short)
        var refused = 0
        for _ in 0..<200 {
            var bytes = try #require(disk.contents(of: original.file))
            forge(&bytes, original.header, &random)
            let forged = SimulatedDisk(copying: disk)
            forged.replace(original.file, with: bytes)
            do {
                let table = try IndexTable.load(original.file, disk: forged)
                var tables = IndexTables(seed: testSeed)
                _ = tables.adopt(table)
                let wanted = rows[random.below(rows.count)]
                var blocks = BlockReader(forged)
                if let found = try tables.newest(
                    of: wanted.key, with: collidingDigest(&random), before: wanted.sequence, &blocks
                ) {
                    #expect(found.key == wanted.key && found.sequence < wanted.sequence)
                }
                let before = try allRows(of: table, on: forged)
                var merge = try TableMerge(purging: [table], of: ExpiredRows(), disk: forged)
                try finish(&merge, &tables, on: forged)
                let after = try allRows(of: tables.tables[0], on: forged)
                #expect(after == before)
            } catch let error as IndexFailure {
                #expect(error.file == original.file)
                refused += 1
            }
        }
        #expect((20..<180).contains(refused))
    }

    @Test func `the bytes of format 2`() throws {
        let rows = (UInt32(1)...2).map {
            RevisionRow(
                key: testKey("a"), sequence: Sequence(6 + UInt64($0)), revision: Revision($0),
                digest: Digest(Array(UInt8(0)..<32)), isForeign: $0 == 2)
        }
        let table = try writeTable(rows, 7..<300, on: disk, format: .short)
        let bytes = try #require(disk.contents(of: table.file))
        #expect(bytes.count == 12_288 && bytes[8] == 2 && bytes[112] == 1)
        let expected = [
            "3925f74d1e34913115a3d10ffa92d35c", "00000004b3a1f4", "0001000ab3a1f4", "00",
        ]
        #expect(Hex.encode(Array(bytes[8_192..<8_223])) == expected.joined())
        #expect(Hex.encode(Array(bytes[12_272..<12_280])) == "0200010100000000")
    }
}
