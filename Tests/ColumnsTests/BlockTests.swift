import Bytes
import Records
import Testing

@testable import Columns

struct BlockTests {
    /// Compares a filter with the evaluator of records. Returns the rows that were certain to match, and
    /// those that were left to the record.
    private func compare(
        _ filter: EventFilter, _ trial: BlockTrial, _ block: ColumnBlock,
        _ settings: ColumnSettings = ColumnSettings()
    ) throws -> (certain: Int, undecided: Int) {
        let found: RowMatches = try BlockFilter(filter, settings).matches(
            among: block.rowSet(of: block.sequences), of: block)
        let compiled = CompiledFilter(filter)
        var expected: RowSet = found.certain.cleared
        for (sequence, bytes) in trial.records {
            let record = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
            if compiled.accepts(record, in: bytes.span, recordedAt: BlockTrial.time(of: sequence)) {
                expected.insert(Int(sequence.value - block.base))
            }
        }
        #expect(found.certain.subtracting(expected).isEmpty, "too many for \(filter)")
        #expect(expected.subtracting(found.possible).isEmpty, "too few for \(filter)")
        return (found.certain.count, found.possible.count - found.certain.count)
    }

    private func notes(_ text: String) -> EventFilter {
        var filter = EventFilter()
        filter.search = TextCondition(term: text, in: .notes)
        return filter
    }

    @Test(arguments: UInt64(0)..<3)
    func `drawn filters agree with the evaluator of records, and decide most rows`(seed: UInt64)
        throws
    {
        let trial = try BlockTrial(seed: seed, count: 120)
        // Without a cache, with one that evicts, and with one that holds everything.
        let cacheBytes: Int = [0, 3_000, 1 << 20][Int(seed)]
        let block: ColumnBlock = BlockTrial.open(trial.encoded, cacheBytes: cacheBytes)
        var events = DrawnEvents(seed: seed + 50)
        var (certain, undecided): (Int, Int) = (0, 0)
        for number in 0..<400 {
            var settings = ColumnSettings()
            if number.isMultiple(of: 40) { settings.sliceWork = 100 }
            let found = try compare(
                events.filter(recorded: BlockTrial.recorded), trial, block, settings)
            (certain, undecided) = (certain + found.certain, undecided + found.undecided)
            #expect(block.loader.cache.withLock({ $0.byteCount }) <= cacheBytes)
        }
        #expect(certain > 8_000 && undecided < certain / 2)
    }

    @Test func `a rare number reads only its page of notes`() throws {
        let trial = try BlockTrial(seed: 1, count: 4_000) {
            "[\(10_000_019 + $0 * 7_919)]"
        }
        let block: ColumnBlock = BlockTrial.open(trial.encoded)
        #expect(block.header.pages.count >= 5)
        #expect(try compare(notes("\(10_000_019 + 2_345 * 7_919)"), trial, block).certain == 1)
        #expect(block.loader.statistics.searchedPages == 1)
        // Flags, filters and the page.
        #expect(block.loader.statistics.loadedSections == 3)
    }

    @Test func `parts of unique_ids are found without reading records`() throws {
        let trial = try BlockTrial(seed: 1, count: 120) { _ in "[]" }
        let block: ColumnBlock = BlockTrial.open(trial.encoded)
        let irregular: Int = try block.rows(with: .irregular).count
        // The last would match across the end of an id.
        for (term, isFound) in [("D 1", true), ("2", true), ("d 31", false), ("1id", false)] {
            var filter = EventFilter()
            filter.search = TextCondition(term: term, in: .uniqueID)
            let found = try compare(filter, trial, block)
            #expect((found.certain > 0) == isFound && found.undecided <= irregular, "\(term)")
        }
    }

    @Test func `a member's number is found in every spelling, and rules out other rows`() throws {
        let spellings: [String] = [
            "1200", "1200.00", "1.2e3", "12E+2", "120000e-2", "\"1200\"", "-1200", "0", "-0.0",
            "0e1",
            "0.05", "0.050", "5e-2", "12.5", "125e-1", "\"\\\"\",\"order\":12e2",
        ]
        let trial = try BlockTrial(seed: 1, count: 200) {
            "[{\"order\":\($0 < spellings.count ? spellings[$0] : "7"),\"hash\":\"3e4\"}]"
        }
        let block: ColumnBlock = BlockTrial.open(trial.encoded)
        let irregular: Int = try block.rows(with: .irregular).count
        for operand in ["1200", "01200.0", "-1200", "0.050", "12.50", "1200e0", "1.2e3", "0"] {
            let test: NoteMember.Test = .matches(TextPattern(parts: [Array(operand.utf8)]))
            let member = try #require(NoteMember(path: [Array("order".utf8)], test: test))
            var filter = EventFilter()
            filter.require(.term(.member(member)))
            let undecided: Int = try compare(filter, trial, block).undecided
            if !["1.2e3", "0"].contains(operand) {
                #expect(undecided <= spellings.count + irregular, "\(operand)")
            }
        }
    }

    @Test func `the record decides for very long notes, and after many matches inside letters`()
        throws
    {
        let texts: [String] = [
            String(repeating: "한", count: 9_000) + " x", String(repeating: "é", count: 20) + " e",
            "é é e", "é",
        ]
        let trial = try BlockTrial(seed: 1, count: 4) { "[\"\(texts[$0])\"]" }
        let block: ColumnBlock = BlockTrial.open(trial.encoded)
        let undecided: RowSet = try block.rows(with: .irregular)
        #expect(undecided.contains(Int(trial.records[0].sequence.value - block.base)))
        #expect(try compare(notes("x"), trial, block).certain == 0)
        let found = try compare(notes("e"), trial, block)
        #expect(found.certain == 1 && found.undecided >= 2)
    }

    @Test func `links give the newest revisions at every moment`() throws {
        let trial = try BlockTrial(seed: 5, count: 90)
        let block: ColumnBlock = BlockTrial.open(trial.encoded)
        let ids: [[UInt8]] = try trial.records.map { record in
            let bytes: [UInt8] = record.bytes
            return bytes.span.copy(
                try RecordView(decoding: bytes.span, at: 0, end: bytes.count).uniqueID)
        }
        for end in block.base...block.sequences.upperBound.value + 1 {
            let expected: [Int32] = ids.indices.filter { index in
                ids.indices.contains {
                    $0 > index && ids[$0] == ids[index] && trial.records[$0].sequence.value < end
                }
            }.map { Int32(trial.records[$0].sequence.value - block.base) }
            #expect(try block.superseded(before: Sequence(end)).rows(isFalling: false) == expected)
        }
    }

    @Test(
        arguments: [
            ([5, 5], 0), ([1_000, 3_000, 256_000], 1), ([0, 1, 256], 2), ([7, 8, 1 << 32], 4),
            ([0, 1, .max], 8),
        ] as [([UInt64], Int)])
    func `numbers take the fewest bytes, and come back`(values: [UInt64], width: Int) {
        let layout = IntegerLayout(of: values)
        let rows: [Int32] = values.indices.map { Int32(2 * $0 + 1) }
        let column = IntegerColumn(
            layout: layout,
            packed: layout.interleave(layout.planes(of: values, at: rows, rowCount: 7)))
        #expect(layout.width == width && rows.map { column[Int($0)] } == values)
    }

    @Test(arguments: [0, 1, 8, 9, 16, 17, 32, 33, 64])
    func `a selection has exactly the rows in its range`(bits: Int) {
        var random = RandomSource(seed: UInt64(bits))
        for _ in 0..<100 {
            let scale: UInt64 = bits < 60 ? 1 + random.below(UInt64(7)) : 1
            let least: UInt64 = bits < 60 ? random.below(UInt64(1_000)) : 0
            let values = (0...random.below(200)).map { _ in
                least + scale * (random.next() >> (64 - bits))
            }
            let layout = IntegerLayout(of: values)
            let rows = values.indices.map { Int32($0) }
            let column = IntegerColumn(
                layout: layout,
                packed: layout.interleave(layout.planes(of: values, at: rows, rowCount: rows.count))
            )
            let edges = [0, .max] + values.prefix(9).flatMap { [$0 &- 1, $0, $0 &+ 1] }
            let ends = (0..<2).map { _ in edges[random.below(edges.count)] }.sorted()
            let among = random.below(values.count)..<values.count
            let found = column.select(
                RowSet(among, rowCount: values.count), within: ends[0]...ends[1])
            let expected = among.filter { (ends[0]...ends[1]).contains(values[$0]) }
            #expect(found.rows(isFalling: false).map { Int($0) } == expected)
        }
    }

    @Test func `sets of rows find their first member in either direction`() {
        var random = RandomSource(seed: 1)
        for _ in 0..<300 {
            let members: [Int] = Set((0..<random.below(4)).map { _ in random.below(200) }).sorted()
            var rows = RowSet(0..<0, rowCount: 200)
            for row in members { rows.insert(row) }
            let ends: [Int] = [random.below(201), random.below(201)].sorted()
            let range: Range<Int> = ends[0]..<ends[1]
            #expect(rows.first(in: range, isFalling: false) == members.first(where: range.contains))
            #expect(rows.first(in: range, isFalling: true) == members.last(where: range.contains))
            #expect(RowSet(range, rowCount: 200).rows(isFalling: false) == range.map { Int32($0) })
        }
    }

    @Test func `a header reads back, and forged blocks reach no trap`() throws {
        let trial = try BlockTrial(seed: 2, count: 20)
        var bytes: [UInt8] = []
        trial.encoded.header.append(to: &bytes)
        var (cursor, end): (ByteCursor, Int) = (ByteCursor(0..<bytes.count), 0)
        let header = try BlockHeader(&cursor, bytes.span, offset: &end)
        #expect(header == trial.encoded.header && end == trial.encoded.bytes.count)
        var random = RandomSource(seed: 3)
        let readable: Int = (0..<400).count { _ in
            trial.readForged((0..<12).map { _ in UInt8(random.below(256)) })
        }
        #expect((40..<360).contains(readable))
    }

    /// If this fails, raise `FoldedText.version`: stored texts would no longer be found.
    @Test func `texts are folded as version 1 stores them`() {
        let json: [UInt8] = Array("Stra\\u00dfE \\\"Ü\\\" 한😀".utf8) + [0xFF]
        var folded: [UInt8] = []
        FoldedText.append(json.span, hasEscapes: true, to: &folded)
        let expected: String = "strasse \"u\u{308}\" \u{1112}\u{1161}\u{11AB}😀"
        #expect(
            FoldedText.version == 1 && folded == Array(expected.utf8) + [0xF4, 0x90, 0x83, 0xBF])
    }
}
