import Bytes
import Columns
import PeerWire
import Records

/// Feeds a `RunTable` from the rows of blocks.
struct BlockRuns: BlockConsumer {
    /// A row's codes of `RunTable.attributes`, two in each word.
    private struct Codes: Equatable {
        var low: UInt64 = 0
        var high: UInt64 = 0
    }

    /// Finds the series for the codes of one block, by open addressing.
    private struct SeriesCache {
        /// Indexes of `entries`; -1 where there is none.
        var slots: [Int32]
        var entries: [(codes: Codes, series: Int32)] = []

        /// At least half of the slots stay free.
        init(rowCount: Int) {
            let bits: Int = Int.bitWidth - (2 * rowCount).leadingZeroBitCount
            slots = [Int32](repeating: -1, count: 1 << bits)
        }

        /// The slot that has the codes, or the free one that would get them.
        @inline(__always)
        func slot(of codes: Codes, seed: UInt64) -> Int {
            let mixed: UInt64 = (codes.low ^ seed) &* 0x9E37_79B9_7F4A_7C15 &+ codes.high
            let hash: UInt64 = (mixed ^ mixed &>> 29) &* 0xD6E8_FEB8_6659_FD93
            let mask: Int = slots.count &- 1
            var slot: Int = Int(truncatingIfNeeded: hash &>> 40) & mask
            while slots[slot] >= 0, entries[Int(slots[slot])].codes != codes {
                slot = (slot &+ 1) & mask
            }
            return slot
        }
    }

    /// With the longest names, a batch adds about 1.2 MiB.
    private static let batchLimit: Int = 512
    /// Work for one run, and for finding a series by its name.
    private static let runWork: Int = 20
    private static let seriesWork: Int = 200

    private var table: RunTable
    private let store: ColumnStore
    private let byteLimit: Int
    private let seed: UInt64
    private var name: [UInt8] = []

    init(_ request: SliceRequest, _ store: ColumnStore) {
        table = RunTable(request.runs)
        self.store = store
        byteLimit = min(Int(request.byteLimit), store.settings.aggregateBytes)
        seed = request.runs.seed
    }

    var hasRoom: Bool { table.byteCount < byteLimit }

    func append(to bytes: inout [UInt8]) { table.append(to: &bytes) }

    mutating func add(_ rows: Span<Int32>, of block: ColumnBlock) throws(ByteDefect) -> Int {
        let size: Int = min(Self.batchLimit, rows.count)
        var batch = try RunBatch(block, size: size)
        var columns: [IntegerColumn] = []
        var dictionaries: [ValueDictionary] = []
        for column in RunTable.attributes.compactMap({ Column($0) }) {
            columns.append(try block.numbers(column))
            dictionaries.append(try block.dictionary(column))
        }
        var cache = SeriesCache(rowCount: rows.count)
        var codes = [Codes](repeating: Codes(), count: size)
        var series = [Int32](repeating: 0, count: size)
        var added: Int = 0
        while added < rows.count, added == 0 || hasRoom {
            let count: Int = min(size, rows.count - added)
            let part: Span<Int32> = rows.extracting(added..<added + count)
            for column in columns { Self.shift(part, of: column, into: &codes) }
            resolve(codes.span.extracting(0..<count), dictionaries, &cache, into: &series)
            batch.read(part)
            let runs: [CountedRun] = batch.runs
            table.add(runs.span.extracting(0..<count), series: series.span)
            added += count
        }
        store.add(work: added * Self.runWork + cache.entries.count * Self.seriesWork)
        return added
    }

    /// Appends one code to each row. After four the earlier batch's are gone.
    private static func shift(
        _ rows: Span<Int32>, of column: IntegerColumn, into codes: inout [Codes]
    ) {
        var output: MutableSpan<Codes> = codes.mutableSpan
        for index in 0..<rows.count {
            let old: Codes = output[index]
            output[index] = Codes(
                low: old.low &<< 32 | column[Int(rows[index])] & 0xFFFF_FFFF,
                high: old.high &<< 32 | old.low &>> 32)
        }
    }

    private mutating func resolve(
        _ codes: Span<Codes>, _ dictionaries: [ValueDictionary], _ cache: inout SeriesCache,
        into series: inout [Int32]
    ) {
        var output: MutableSpan<Int32> = series.mutableSpan
        for index in 0..<codes.count {
            let slot: Int = cache.slot(of: codes[index], seed: seed)
            if cache.slots[slot] < 0 {
                cache.slots[slot] = Int32(cache.entries.count)
                cache.entries.append((codes[index], findSeries(codes[index], dictionaries)))
            }
            output[index] = cache.entries[Int(cache.slots[slot])].series
        }
    }

    @inline(never)
    private mutating func findSeries(_ codes: Codes, _ dictionaries: [ValueDictionary]) -> Int32 {
        name.removeAll(keepingCapacity: true)
        for (index, dictionary) in dictionaries.enumerated() {
            let word: UInt64 = index < 2 ? codes.high : codes.low
            let code = Int(index % 2 == 0 ? word >> 32 : word & 0xFFFF_FFFF)
            let range: Range<Int> = dictionary.range(of: min(code, dictionary.count - 1))
            name.append(littleEndian: UInt32(range.count))
            name.append(contentsOf: dictionary.bytes[range])
        }
        let whole: [UInt8] = name
        return table.index(ofSeries: whole.span)
    }
}
