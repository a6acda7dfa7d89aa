import Bytes
import Compression
import Records
import SegmentLog
import Simulation

@testable import Columns

// Also built into `tools/fuzz`, as its target `columns`.

/// A block of drawn events, with the records that it was made from.
struct BlockTrial {
    static let recorded: ClosedRange<Int64> = 1_000...2_000

    private(set) var records: [(sequence: Sequence, bytes: [UInt8])] = []
    let encoded: EncodedBlock
    private let zstd: Zstandard = .init()

    /// `notes` replaces the drawn notes of an event. Some sequences have no event.
    init(seed: UInt64, count: Int, notes: (Int) -> String? = { _ in nil }) throws {
        var events = DrawnEvents(seed: seed)
        var sequence = Sequence(100 + seed % 64)
        var builder = BlockBuilder(first: sequence, seed: RevisionKey.Seed(seed))
        var newest: [Int: Sequence] = [0: Sequence(7)]
        for number in 0..<count {
            let id: Int = events.random.below(30)
            let bytes: [UInt8] = events.record(
                id: "id \(id)", number: number, writtenBy: "t", notes: notes(number))
            builder.link(sequence, to: newest.updateValue(sequence, forKey: id))
            builder.append(
                try RecordView(decoding: bytes.span, at: 0, end: bytes.count), in: bytes.span,
                recordedAt: Self.time(of: sequence))
            records.append((sequence, bytes))
            sequence = sequence.advanced(by: events.oneIn(5) ? 3 : 1)
        }
        encoded = builder.encode(zstd)
    }

    static func time(of sequence: Sequence) -> Timestamp {
        Timestamp(microseconds: recorded.lowerBound + 3 * Int64(sequence.value))
    }

    static func open(_ encoded: EncodedBlock, cacheBytes: Int = 1 << 24) -> ColumnBlock {
        let loader = SectionLoader(
            disk: SimulatedDisk(), cache: NoLock(SectionCache(byteLimit: cacheBytes)))
        return ColumnBlock(loader.register(encoded.header, in: .memory(encoded.bytes)), loader)
    }

    /// Changes sections and the header as `input` says, with the right checksums, and reads all of
    /// it. Nothing may trap. Returns whether it was read without a defect.
    @discardableResult
    func readForged(_ input: [UInt8]) -> Bool {
        guard let forged = forge(input) else { return false }
        let block: ColumnBlock = Self.open(forged)
        var events = DrawnEvents(seed: UInt64(CRC32C.checksum(input.span)))
        let all: RowSet = block.rowSet(of: block.sequences)
        do throws(ByteDefect) {
            for _ in 0..<6 {
                let filter: EventFilter = events.filter(recorded: Self.recorded)
                let found: RowMatches = try BlockFilter(filter, ColumnSettings()).matches(
                    among: all, of: block)
                precondition(found.possible.subtracting(all).isEmpty, "a match outside the block")
            }
            _ = try block.superseded(before: block.sequences.lowerBound.advanced(by: 1))
            try block.forEachFarLink(from: .zero) { _ in }
            let rows: [Int32] = all.rows(isFalling: false)
            for column in Column.allCases {
                let numbers: IntegerColumn = try block.numbers(column)
                for row in rows { _ = numbers[Int(row)] }
            }
        } catch { return false }
        return true
    }

    /// Each four bytes name a section or the header, an offset in it, and a new byte.
    private func forge(_ input: [UInt8]) -> EncodedBlock? {
        let original: ColumnBlock = Self.open(encoded)
        let count: Int = encoded.header.sections.count
        func change(_ bytes: [UInt8], _ target: Int) -> [UInt8] {
            var bytes: [UInt8] = bytes
            for start in stride(from: 0, to: input.count - 3, by: 4)
            where !bytes.isEmpty && min(Int(input[start]) % (2 * count), count) == target {
                let offset = Int(input.span.littleEndian(UInt16.self, at: start + 1))
                bytes[offset % bytes.count] = input[start + 3]
            }
            return bytes
        }
        var forged = EncodedBlock(header: encoded.header)
        forged.header.sections = []
        for (number, section) in encoded.header.sections.enumerated() {
            let bytes: [UInt8] = (try? original.loader.load(section, from: original.storage)) ?? []
            forged.append(section: change(bytes, number), zstd)
        }
        var header: [UInt8] = []
        forged.header.append(to: &header)
        header = change(header, count)
        var (cursor, end): (ByteCursor, Int) = (ByteCursor(0..<header.count), 0)
        guard let parsed = try? BlockHeader(&cursor, header.span, offset: &end),
            end == forged.bytes.count
        else { return nil }
        forged.header = parsed
        return forged
    }
}
