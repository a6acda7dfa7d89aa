import Bytes
import Compression
import Records

/// A block with its stored sections. Their offsets count from the start of `bytes`.
struct EncodedBlock {
    var header: BlockHeader
    var bytes: [UInt8] = []

    mutating func append(section: [UInt8], _ zstd: Zstandard) {
        let stored: [UInt8] = section.isEmpty ? [] : zstd.compress(section)
        header.sections.append(
            Section(
                stored: bytes.count..<bytes.count + stored.count, byteCount: section.count,
                checksum: CRC32C.checksum(stored.span)))
        bytes += stored
    }
}

/// Collects the rows of one block. Each row gets `link`, and a whole event then `append`.
struct BlockBuilder {
    /// Bytes of values, notes and unique_ids after which a block ends. This keeps sections within their limit.
    private static let contentBytes: Int = 8 * 1_024 * 1_024
    /// Sequences without a row after which a block ends, as in expired segments.
    private static let gapLimit: UInt64 = 4_096

    private let seed: RevisionKey.Seed
    private let base: UInt64
    private var sequences: Range<Sequence>
    /// The rows of whole events, and their numbers in each column before `link`.
    private var eventRows: [Int32] = []
    private var numbers: [[UInt64]] = .init(repeating: [], count: Column.link.rawValue)
    private var dictionaries: [DictionaryBuilder] = .init(
        repeating: DictionaryBuilder(), count: Column.dictionaryCount)
    /// Row 0 has no link, and makes 0 the minimum, which all other rows without one get.
    private var linkRows: [Int32] = [0]
    private var linkDistances: [UInt64] = [0]
    private var farLinks: [UInt8] = []
    /// The flag bitmaps: one word per `RowFlag` for every 64 rows.
    private var flags: [UInt64] = []
    private var notes: NotesBuilder = .init()
    private var idBytes: ByteSet = .init()
    /// The two parts of the section of unique_ids.
    private var idLengths: [UInt8] = []
    private var idTexts: [UInt8] = []
    private var scratch: [UInt8] = []

    private static let flagCount: Int = RowFlag.allCases.count

    init(first: Sequence, seed: RevisionKey.Seed) {
        self.seed = seed
        base = first.value & ~63
        sequences = first..<first
    }

    private var contentByteCount: Int {
        dictionaries.reduce(notes.byteCount + idTexts.count) { $0 + $1.byteCount }
    }

    var heldBytes: Int { 2 * contentByteCount + 128 * eventRows.count }

    func hasRoom(for sequence: Sequence, rowLimit: Int) -> Bool {
        sequence.value - sequences.lowerBound.value < UInt64(rowLimit)
            && sequence.value - base < UInt64(BlockHeader.rowLimit)
            && sequence.value - sequences.upperBound.value < Self.gapLimit
            && contentByteCount < Self.contentBytes
    }

    /// Begins the row of `sequence`, whose unique_id has its previous revision at `previous`.
    mutating func link(_ sequence: Sequence, to previous: Sequence?) {
        sequences = sequences.lowerBound..<sequence.advanced(by: 1)
        let row = Int(sequence.value - base)
        while flags.count <= (row >> 6) * Self.flagCount {
            flags.append(contentsOf: repeatElement(0, count: Self.flagCount))
        }
        guard let previous else { return }
        if sequences.contains(previous) {
            linkRows.append(Int32(row))
            linkDistances.append(sequence.value - previous.value)
            supersede(previous)
        } else {
            farLinks.append(littleEndian: UInt32(row))
            farLinks.append(littleEndian: previous.value)
        }
    }

    /// Marks a row that has been begun as not current.
    mutating func supersede(_ sequence: Sequence) { set(.superseded, Int(sequence.value - base)) }

    /// Fills the row that was begun last.
    mutating func append(_ record: RecordView, in bytes: Span<UInt8>, recordedAt: Timestamp) {
        let row = Int(sequences.upperBound.value - 1 - base)
        eventRows.append(Int32(row))
        set(.event, row)
        append(record.scriptName, of: bytes, to: .scriptName)
        append(record.hostName, of: bytes, to: .hostName)
        append(record.fileName, of: bytes, to: .fileName)
        append(record.application, of: bytes, to: .application)
        append(record.updatedIn, of: bytes, to: .updatedIn)
        appendOwner(record, bytes)
        append(IntegerColumn.number(ofTime: record.startedAt.microseconds), to: .startedAt)
        append(IntegerColumn.number(ofTime: recordedAt.microseconds), to: .recordedAt)
        appendDuration(record, row)
        appendID(bytes.extracting(record.uniqueID), row)
        switch EventOutcome(of: record, in: bytes) {
        case .ok: break
        case .failed: set(.failed, row)
        case .running: set(.running, row)
        }
        guard let range = record.notes else { return }
        if !notes.append(bytes.extracting(range), row: row) { set(.irregular, row) }
        flagSpellings(in: bytes.extracting(range), row)
    }

    /// Flags the escapes and exponents of a JSON text, which a search of its folded form would miss.
    private mutating func flagSpellings(in json: Span<UInt8>, _ row: Int) {
        var (hasBackslash, hasExponent, isInString): (Bool, Bool, Bool) = (false, false, false)
        var offset: Int = 0
        while offset < json.count {
            let byte: UInt8 = json[offset]
            if byte == UInt8(ascii: "\\") {
                (hasBackslash, offset) = (true, offset + 1)
            } else if byte == UInt8(ascii: "\"") {
                isInString.toggle()
            } else if !isInString, byte | 0x20 == UInt8(ascii: "e"), offset > 0,
                json[offset - 1] &- UInt8(ascii: "0") <= 9
            {
                hasExponent = true
            }
            offset += 1
        }
        if hasBackslash { set(.escaped, row) }
        if hasExponent { set(.exponent, row) }
    }

    private mutating func set(_ flag: RowFlag, _ row: Int) {
        flags[(row >> 6) * Self.flagCount + flag.rawValue] |= 1 << (row & 63)
    }

    private mutating func append(_ number: UInt64, to column: Column) {
        numbers[column.rawValue].append(number)
    }

    private mutating func append(_ range: Range<Int>?, of bytes: Span<UInt8>, to column: Column) {
        guard let range else { return append(0, to: column) }
        let code: UInt64 = dictionaries[column.rawValue].code(
            of: bytes.extracting(range), seed: seed)
        append(code, to: column)
    }

    private mutating func appendOwner(_ record: RecordView, _ bytes: Span<UInt8>) {
        scratch.removeAll(keepingCapacity: true)
        scratch.append(record.foreignOwner == nil ? 0 : 1)
        scratch.append(littleEndian: record.foreignOwner ?? 0)
        scratch.append(bytes.extracting(record.application))
        let owner: [UInt8] = scratch
        append(0..<owner.count, of: owner.span, to: .owner)
    }

    /// The duration is the one that counts add up. Filters have another where a time was unreadable.
    private mutating func appendDuration(_ record: RecordView, _ row: Int) {
        let isFinished: Bool = record.stopTime != nil
        let (length, isUnknown): (Int64, Bool) = record.stoppedAt.microseconds
            .subtractingReportingOverflow(record.startedAt.microseconds)
        append(isFinished && !isUnknown ? UInt64(clamping: length) : 0, to: .duration)
        if isFinished { set(.finished, row) }
        if isFinished != (record.stoppedAt != .absent) || isFinished && isUnknown {
            set(.irregular, row)
        }
    }

    private mutating func appendID(_ uniqueID: Span<UInt8>, _ row: Int) {
        scratch.removeAll(keepingCapacity: true)
        FoldedText.append(uniqueID, hasEscapes: false, to: &scratch)
        let folded: [UInt8] = scratch
        idBytes.insert(folded.span)
        append(UInt64(CRC32C.checksum(folded.span)), to: .idHash)
        guard let length = UInt16(exactly: folded.count + 1) else { return set(.irregular, row) }
        idLengths.append(contentsOf: repeatElement(0, count: 2 * row - idLengths.count))
        idLengths.append(littleEndian: length)
        idTexts += folded
        idTexts.append(NotesPage.terminator)
    }

    /// The block so far. More rows may follow.
    func encode(_ zstd: Zstandard) -> EncodedBlock {
        var block = EncodedBlock(header: BlockHeader(sequences: sequences))
        let rowCount: Int = block.header.rowCount
        for (column, values) in zip(Column.allCases, numbers + [linkDistances]) {
            let layout = IntegerLayout(of: values)
            block.header.layouts.append(layout)
            let rows: [Int32] = column == .link ? linkRows : eventRows
            block.append(section: layout.planes(of: values, at: rows, rowCount: rowCount), zstd)
        }
        for dictionary in dictionaries { block.append(section: dictionary.encoded, zstd) }
        var bitmaps: [UInt8] = []
        for flag in RowFlag.allCases {
            for index in stride(from: flag.rawValue, to: flags.count, by: Self.flagCount) {
                bitmaps.append(littleEndian: flags[index])
            }
        }
        var notes: NotesBuilder = notes
        notes.endPage()
        var ids: [UInt8] = idLengths
        ids.append(contentsOf: repeatElement(0, count: 2 * rowCount - ids.count))
        ids += idTexts
        for section in [bitmaps, farLinks, notes.filters, ids] + notes.sections {
            block.append(section: section, zstd)
        }
        block.header.pages = notes.pages
        block.header.idBytes = idBytes
        return block
    }
}
