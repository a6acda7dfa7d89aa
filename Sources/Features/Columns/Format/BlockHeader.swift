import Bytes
package import Records

/// The columns with one number for each row. The first six hold codes of a dictionary.
package enum Column: Int, CaseIterable, Sendable {
    case scriptName, hostName, fileName, application, updatedIn
    /// The fields that `EventReach` checks: whether the revision is foreign (1 byte), the owner's
    /// number (2 bytes), and the application.
    case owner
    case startedAt
    /// In microseconds; 0 without a stop_time.
    case duration
    case recordedAt
    /// The CRC-32C of the folded unique_id.
    case idHash
    /// How many rows back the previous revision is; 0 if it is not in the block.
    case link

    static let dictionaryCount: Int = 6

    /// nil for the unique_id, which has a section of its own.
    package init?(_ attribute: AttributeValue.Attribute) {
        switch attribute {
        case .uniqueID: return nil
        case .scriptName: self = .scriptName
        case .hostName: self = .hostName
        case .fileName: self = .fileName
        case .application: self = .application
        case .updatedIn: self = .updatedIn
        }
    }
}

/// The columns with one bit for each row.
package enum RowFlag: Int, CaseIterable, Sendable {
    /// A whole audit event. Other rows have at most links.
    case event
    /// It has a stop_time.
    case finished
    /// Its outcome; with neither it is `ok`.
    case failed, running
    /// A later row of the block is a revision of the same unique_id, or it is a late start.
    case superseded
    /// Its notes have a backslash.
    case escaped
    /// Its notes or unique_id are too long to be stored, or its times give no plain duration. The
    /// record decides.
    case irregular
    /// Its notes have a number with an exponent.
    case exponent
}

/// The numbers of a block's sections, in their order in the file.
enum SectionNumber {
    static func numbers(_ column: Column) -> Int { column.rawValue }
    static func dictionary(_ column: Column) -> Int { 11 + column.rawValue }
    static let flags: Int = 17
    /// Row (4) and previous revision (8) of each link that leaves the block.
    static let farLinks: Int = 18
    static let filters: Int = 19
    /// The folded unique_ids of all rows, laid out as a `NotesPage`.
    static let ids: Int = 20
    static func page(_ index: Int) -> Int { 21 + index }
}

/// One Zstandard frame; none if the section is empty.
struct Section: Equatable, Sendable {
    /// No section is longer, so a damaged file cannot cause a larger allocation.
    static let byteLimit: Int = 16 * 1_024 * 1_024

    let stored: Range<Int>
    let byteCount: Int
    /// CRC-32C of the stored bytes.
    let checksum: UInt32
}

/// The byte values that occur in some texts.
struct ByteSet: Equatable, Sendable {
    var words: SIMD4<UInt64> = .zero

    init() {}

    init(_ text: [UInt8]) { insert(text.span) }

    mutating func insert(_ text: Span<UInt8>) {
        var added: InlineArray<4, UInt64> = .init(repeating: 0)
        for index in 0..<text.count { added[Int(text[index] >> 6)] |= 1 &<< UInt64(text[index]) }
        words |= SIMD4(added[0], added[1], added[2], added[3])
    }

    func isSubset(of other: ByteSet) -> Bool { words & ~other.words == .zero }
}

/// Describes the columns of consecutive sequences. Rows count from the multiple of 64 at or before the
/// first one, so that sets of rows line up with sets of sequences.
struct BlockHeader: Equatable, Sendable {
    static let rowLimit: Int = 65_536
    static let farLinkBytes: Int = 12

    let sequences: Range<Sequence>
    /// The layout of each column, indexed by `Column`.
    var layouts: [IntegerLayout] = []
    /// The byte values that occur in the folded unique_ids.
    var idBytes: ByteSet = .init()
    var pages: [NotesPage] = []
    var sections: [Section] = []

    init(sequences: Range<Sequence>) { self.sequences = sequences }

    var base: UInt64 { sequences.lowerBound.value & ~63 }
    var rowCount: Int { Int(sequences.upperBound.value - base) }

    var heldBytes: Int { 512 + sections.count * 48 + pages.count * 32 }

    /// `offset` is where its sections begin in the file, and moves to their end.
    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>, offset: inout Int) throws(ByteDefect) {
        let first: UInt64 = try cursor.counter(bytes)
        let count = Int(try cursor.integer(bytes, as: UInt32.self))
        guard count > 0, Int(first & 63) + count <= Self.rowLimit else {
            throw ByteDefect(offset: cursor.offset)
        }
        sequences = Sequence(first)..<Sequence(first + UInt64(count))
        for _ in Column.allCases { layouts.append(try IntegerLayout(&cursor, bytes)) }
        for index in 0..<4 { idBytes.words[index] = try cursor.integer(bytes) }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            pages.append(try nextPage(&cursor, bytes))
        }
        for number in 0..<SectionNumber.page(pages.count) {
            let storedCount = Int(try cursor.integer(bytes, as: UInt32.self))
            let byteCount = Int(try cursor.integer(bytes, as: UInt32.self))
            guard isValid(byteCount: byteCount, ofSection: number), byteCount <= Section.byteLimit,
                storedCount <= byteCount + byteCount / 128 + 128
            else { throw ByteDefect(offset: cursor.offset) }
            sections.append(
                Section(
                    stored: offset..<offset + storedCount, byteCount: byteCount,
                    checksum: try cursor.integer(bytes)))
            offset += storedCount
        }
    }

    private func nextPage(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> NotesPage {
        let first = Int(try cursor.integer(bytes, as: UInt16.self))
        let count = Int(try cursor.integer(bytes, as: UInt16.self))
        let filterBytes = Int(try cursor.integer(bytes, as: UInt16.self))
        guard first >= pages.last?.rows.upperBound ?? 0, count > 0, first + count <= rowCount,
            GramFilter.byteCounts.contains(filterBytes), filterBytes.nonzeroBitCount == 1
        else { throw ByteDefect(offset: cursor.offset) }
        let start: Int = pages.last?.filter.upperBound ?? 0
        return NotesPage(rows: first..<first + count, filter: start..<start + filterBytes)
    }

    private func isValid(byteCount: Int, ofSection number: Int) -> Bool {
        switch number {
        case layouts.indices: byteCount == layouts[number].width * rowCount
        case SectionNumber.flags:
            byteCount == RowFlag.allCases.count * 8 * RowSet.wordCount(rowCount: rowCount)
        case SectionNumber.farLinks:
            byteCount.isMultiple(of: Self.farLinkBytes) && byteCount <= Self.farLinkBytes * rowCount
        case SectionNumber.filters: byteCount == pages.last?.filter.upperBound ?? 0
        case SectionNumber.ids: byteCount >= 2 * rowCount
        case SectionNumber.page(0)...:
            byteCount >= 2 * pages[number - SectionNumber.page(0)].rows.count
        default: true
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: sequences.lowerBound.value)
        bytes.append(littleEndian: UInt32(sequences.upperBound.value - sequences.lowerBound.value))
        for layout in layouts { layout.append(to: &bytes) }
        for index in 0..<4 { bytes.append(littleEndian: idBytes.words[index]) }
        bytes.append(littleEndian: UInt32(pages.count))
        for page in pages {
            for number in [page.rows.lowerBound, page.rows.count, page.filter.count] {
                bytes.append(littleEndian: UInt16(number))
            }
        }
        for section in sections {
            bytes.append(littleEndian: UInt32(section.stored.count))
            bytes.append(littleEndian: UInt32(section.byteCount))
            bytes.append(littleEndian: section.checksum)
        }
    }
}
