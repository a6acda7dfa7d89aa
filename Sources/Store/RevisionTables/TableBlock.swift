import Bytes
import Records

/// The layout of a table's rows; docs/reference/segment-format.md describes both.
package enum TableFormat: UInt32, Sendable {
    /// Each row has its key and its content digest.
    case wide = 1
    /// A block lists each key once, and a row has only a fingerprint of its content. Needs rules 6.
    case short = 2
}

/// The field widths of a short row: key number, sequence, revision with its marks, fingerprint.
struct ShortRowLayout {
    static let fingerprintBytes: Int = 3
    /// Rows in a full block, with a key each and the widest fields, or with one key and the narrowest.
    static let rowsPerBlock: ClosedRange<Int> = 127...677

    let firstSequence: UInt64
    let sequenceBytes: Int
    var revisionBytes: Int = 1

    init(_ sequences: Range<Sequence>) {
        firstSequence = sequences.lowerBound.value
        sequenceBytes = Self.width(of: sequences.upperBound.value - 1 - firstSequence)
    }

    var revisionOffset: Int { 1 + sequenceBytes }
    var fingerprintOffset: Int { revisionOffset + revisionBytes }
    var byteCount: Int { fingerprintOffset + Self.fingerprintBytes }

    func byteCount(keys: Int, rows: Int) -> Int { keys * RevisionKey.byteCount + rows * byteCount }

    static func width(of value: UInt64) -> Int { max(1, 8 - value.leadingZeroBitCount / 8) }
}

/// Reads the rows of one block, in either format, from the buffer that holds it.
struct TableBlock {
    let rowCount: Int
    private let start: Int
    private let keyCount: Int
    private let rowsStart: Int
    private let rowBytes: Int
    /// nil in a wide table.
    private let short: ShortRowLayout?

    /// No row may be read before `isValid` has accepted these bytes.
    init(_ bytes: Span<UInt8>, at start: Int, of header: TableHeader) {
        self.start = start
        let counts = Int(bytes.littleEndian(UInt32.self, at: start + BlockLayout.countOffset))
        switch header.format {
        case .wide:
            (rowCount, keyCount, rowBytes, short) = (counts, 0, RowLayout.byteCount, nil)
        case .short:
            var layout = ShortRowLayout(header.sequences)
            layout.revisionBytes = counts >> 24
            (rowCount, keyCount) = (counts & 0xffff, counts >> 16 & 0xff)
            (rowBytes, short) = (layout.byteCount, layout)
        }
        rowsStart = start + keyCount * RevisionKey.byteCount
    }

    /// Whether the rows fit, have keys, and are within `sequences`, by which readers index bitmaps.
    func isValid(_ bytes: Span<UInt8>, for sequences: Range<Sequence>) -> Bool {
        let rowsEnd = rowsStart + rowCount * rowBytes
        guard rowCount > 0, rowsEnd <= start + BlockLayout.countOffset,
            (1...4).contains(short?.revisionBytes ?? 4)
        else { return false }
        let (first, end) = (sequences.lowerBound.value, sequences.upperBound.value)
        var offset = rowsStart
        while offset < rowsEnd {
            let sequence = sequence(bytes, at: offset).value
            guard sequence >= first, sequence < end, short == nil || Int(bytes[offset]) < keyCount
            else { return false }
            offset += rowBytes
        }
        return true
    }

    /// The values by which rows are sorted.
    func order(of row: Int, _ bytes: Span<UInt8>) -> (key: RevisionKey, sequence: Sequence) {
        let offset = rowsStart + row * rowBytes
        let keyOffset = short == nil ? offset : start + Int(bytes[offset]) * RevisionKey.byteCount
        return (RowLayout.key(bytes, at: keyOffset), sequence(bytes, at: offset))
    }

    func row(_ row: Int, _ bytes: Span<UInt8>) -> RevisionRow {
        let offset = rowsStart + row * rowBytes
        guard let short else { return RowLayout.row(bytes, at: offset) }
        let (key, sequence) = order(of: row, bytes)
        let marked = Self.field(bytes, at: offset + short.revisionOffset, short.revisionBytes)
        let fingerprint = Self.field(
            bytes, at: offset + short.fingerprintOffset, ShortRowLayout.fingerprintBytes)
        return RevisionRow(
            key: key, sequence: sequence, revision: Revision(UInt32(marked >> 2)),
            content: .fingerprint(UInt32(fingerprint)), isForeign: marked & 2 != 0,
            isLateStart: marked & 1 != 0)
    }

    /// The number of rows before that of `key` and `sequence`.
    func rowCount(before key: RevisionKey, _ sequence: Sequence, _ bytes: Span<UInt8>) -> Int {
        var (lower, upper) = (0, rowCount)
        while lower < upper {
            let middle = (lower + upper) / 2
            let row = order(of: middle, bytes)
            if RowLayout.precedes(row.key, row.sequence, key, sequence) {
                lower = middle + 1
            } else {
                upper = middle
            }
        }
        return lower
    }

    private func sequence(_ bytes: Span<UInt8>, at offset: Int) -> Sequence {
        guard let short else { return RowLayout.sequence(bytes, at: offset) }
        return Sequence(
            short.firstSequence &+ Self.field(bytes, at: offset + 1, short.sequenceBytes))
    }

    /// Loads a whole word, which the block's trailer keeps within the buffer.
    private static func field(_ bytes: Span<UInt8>, at offset: Int, _ width: Int) -> UInt64 {
        bytes.littleEndian(UInt64.self, at: offset) & (UInt64.max &>> UInt64(64 - 8 * width))
    }
}

/// Gathers the sorted rows of one block and encodes them.
struct BlockEncoder {
    private let format: TableFormat
    private var short: ShortRowLayout
    private var rows: [RevisionRow] = []
    private var keyCount: Int = 0

    init(_ header: TableHeader) {
        format = header.format
        short = ShortRowLayout(header.sequences)
    }

    /// nil while the block is empty.
    var firstKey: RevisionKey? { rows.first?.key }

    /// False if the row does not fit. An empty block takes any row.
    mutating func append(_ row: RevisionRow) -> Bool {
        let keys = keyCount + (rows.last?.key == row.key ? 0 : 1)
        var layout = short
        layout.revisionBytes = max(
            short.revisionBytes, ShortRowLayout.width(of: UInt64(Self.markedRevision(of: row))))
        let count = rows.count + 1
        let byteCount =
            format == .wide
            ? count * RowLayout.byteCount : layout.byteCount(keys: keys, rows: count)
        guard byteCount <= BlockLayout.countOffset else { return false }
        (keyCount, short) = (keys, layout)
        rows.append(row)
        return true
    }

    /// Appends the block to `output` and begins an empty one.
    mutating func finish(number: Int, tag: UInt32, to output: inout [UInt8]) {
        let start = output.count
        if format == .wide { for row in rows { RowLayout.append(row, to: &output) } }
        output.append(
            contentsOf: repeatElement(0, count: start + BlockLayout.byteCount - output.count))
        var counts = rows.count
        if format == .short {
            putShortRows(at: start, in: &output)
            counts |= keyCount << 16 | short.revisionBytes << 24
        }
        output.put(littleEndian: UInt32(counts), at: start + BlockLayout.countOffset)
        output.put(littleEndian: UInt32(number), at: start + BlockLayout.numberOffset)
        output.put(littleEndian: tag, at: start + BlockLayout.tagOffset)
        let end = start + BlockLayout.checksumOffset
        let checksum = CRC32C.checksum(output.span.extracting(start..<end))
        output.put(littleEndian: checksum, at: end)
        rows.removeAll(keepingCapacity: true)
        (keyCount, short.revisionBytes) = (0, 1)
    }

    /// Stores each field as a whole word, whose upper zeros the next field overwrites.
    private func putShortRows(at start: Int, in output: inout [UInt8]) {
        var offset = start + keyCount * RevisionKey.byteCount
        var keyNumber = -1
        var key: RevisionKey?
        for row in rows {
            if row.key != key {
                key = row.key
                keyNumber += 1
                let keyOffset = start + keyNumber * RevisionKey.byteCount
                output.put(littleEndian: row.key.high, at: keyOffset)
                output.put(littleEndian: row.key.low, at: keyOffset + 8)
            }
            output[offset] = UInt8(keyNumber)
            output.put(littleEndian: row.sequence.value - short.firstSequence, at: offset + 1)
            output.put(
                littleEndian: Self.markedRevision(of: row), at: offset + short.revisionOffset)
            output.put(littleEndian: row.fingerprint, at: offset + short.fingerprintOffset)
            offset += short.byteCount
        }
    }

    private static func markedRevision(of row: RevisionRow) -> UInt32 {
        row.revision.value << 2 | (row.isForeign ? 2 : 0) | (row.isLateStart ? 1 : 0)
    }
}
