package import Bytes
package import Records

/// A block as all readers share it. It never changes.
struct StoredBlock: Sendable {
    /// A block's key in the `SectionCache`. None is used twice.
    typealias ID = UInt64

    enum Storage {
        case file(String)
        case memory([UInt8])
    }

    let id: ID
    let header: BlockHeader
    let storage: Storage

    var sequences: Range<Sequence> { header.sequences }

    var heldBytes: Int {
        guard case .memory(let bytes) = storage else { return header.heldBytes }
        return header.heldBytes + bytes.capacity
    }
}

/// The columns of consecutive sequences. Sections are loaded when they are first needed; a defect
/// means that one is damaged or unreadable.
package struct ColumnBlock {
    private let id: StoredBlock.ID
    let header: BlockHeader
    let storage: StoredBlock.Storage
    let loader: SectionLoader

    init(_ block: StoredBlock, _ loader: SectionLoader) {
        (id, header, storage) = (block.id, block.header, block.storage)
        self.loader = loader
    }

    package var sequences: Range<Sequence> { header.sequences }
    /// The sequence of row 0.
    package var base: UInt64 { header.base }

    /// The rows of those of `range` that are in the block.
    package func rows(of range: Range<Sequence>) -> Range<Int> {
        let part: Range<Sequence> = range.clamped(to: sequences)
        return Int(part.lowerBound.value - base)..<Int(part.upperBound.value - base)
    }

    package func rowSet(of range: Range<Sequence>) -> RowSet {
        RowSet(rows(of: range), rowCount: header.rowCount)
    }

    /// `decode` turns the stored form into the one that is kept, or returns nil for an invalid one.
    func section(
        _ number: Int, decode: ([UInt8]) -> [UInt8]? = { $0 }
    ) throws(ByteDefect) -> [UInt8] {
        if let known = loader.cache.withLock({ $0.section(number, of: id) }) { return known }
        guard let bytes = decode(try loader.load(header.sections[number], from: storage)) else {
            throw ByteDefect(offset: header.sections[number].stored.lowerBound)
        }
        if !bytes.isEmpty { loader.cache.withLock { $0.offer(bytes, number: number, of: id) } }
        return bytes
    }

    package func numbers(_ column: Column) throws(ByteDefect) -> IntegerColumn {
        let layout: IntegerLayout = header.layouts[column.rawValue]
        let packed: [UInt8] = try section(SectionNumber.numbers(column)) { layout.interleave($0) }
        return IntegerColumn(layout: layout, packed: packed)
    }

    package func dictionary(_ column: Column) throws(ByteDefect) -> ValueDictionary {
        let bytes: [UInt8] = try section(SectionNumber.dictionary(column)) {
            ValueDictionary.isValid($0.span) ? $0 : nil
        }
        return ValueDictionary(validated: bytes)
    }

    /// May have bits beyond the last row.
    package func rows(with flag: RowFlag) throws(ByteDefect) -> RowSet {
        let flags: [UInt8] = try section(SectionNumber.flags)
        let count: Int = RowSet.wordCount(rowCount: header.rowCount)
        var words = [UInt64](repeating: 0, count: count)
        unsafe flags[(8 * count * flag.rawValue)...].prefix(8 * count).withUnsafeBytes { source in
            unsafe words.withUnsafeMutableBytes { unsafe $0.copyMemory(from: source) }
        }
        loader.work += 4 * count
        return RowSet(words: words)
    }

    /// Late starts, and the rows that have a later revision in this block, before `end`.
    package func superseded(before end: Sequence) throws(ByteDefect) -> RowSet {
        var superseded: RowSet = try rows(with: .superseded)
        guard end < sequences.upperBound else { return superseded }
        let later: Range<Int> = rows(of: end..<sequences.upperBound)
        let distances: IntegerColumn = try numbers(.link)
        for row in later where distances[row] > 0 && distances[row] <= UInt64(row) {
            superseded.remove(row - Int(distances[row]))
        }
        loader.work += 4 * later.count
        return superseded
    }

    /// Calls `body` with the previous revision of each row from `first` on that has it in an earlier block.
    func forEachFarLink(from first: Sequence, _ body: (UInt64) -> Void) throws(ByteDefect) {
        let links: [UInt8] = try section(SectionNumber.farLinks)
        let bytes: Span<UInt8> = links.span
        let (start, base): (UInt64, UInt64) = (sequences.lowerBound.value, base)
        for offset in stride(from: 0, to: bytes.count, by: BlockHeader.farLinkBytes) {
            let row: UInt32 = bytes.littleEndian(at: offset)
            let previous: UInt64 = bytes.littleEndian(at: offset + 4)
            guard previous < start else { throw ByteDefect(offset: offset) }
            if base + UInt64(row) >= first.value { body(previous) }
        }
        loader.work += 2 * bytes.count
    }
}
