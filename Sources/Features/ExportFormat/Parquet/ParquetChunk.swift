import Bytes

/// The pages of one column in the open row group. For labels, it merges the texts of the parts into
/// the group's dictionary.
struct ParquetChunk: Sendable {
    /// The memory of a dictionary's entry, beside two copies of its text.
    private static let entryBytes: Int = 64

    let column: ParquetColumn
    private var pages: ParquetPage.Encoded = .init()
    private var indices: [[UInt8]: UInt32] = [:]
    /// The counted texts, in the order of their indices.
    private var dictionary: [UInt8] = []

    init(_ column: ParquetColumn) { self.column = column }

    var heldBytes: Int {
        pages.bytes.count + 2 * dictionary.count + Self.entryBytes * indices.count
    }
    var plainCount: Int { pages.plainCount }

    mutating func append(page: Span<UInt8>, plainCount: Int) {
        pages.bytes.append(page)
        pages.plainCount += plainCount
    }

    /// Appends a page of labels. `texts` has the text of each code, or nil for null.
    mutating func append(
        codes: [UInt16], texts: [[UInt8]?], rowCount: Int, _ compress: ParquetPart.Compressor
    ) {
        let known: [UInt32?] = texts.map { $0.map { index(of: $0) } }
        var page = ParquetPage(rowCount: rowCount)
        page.append(codes: codes, indices: known, dictionaryCount: indices.count)
        let encoded: ParquetPage.Encoded = page.finish(ParquetPage.dictionaryEncoding, compress)
        append(page: encoded.bytes.span, plainCount: encoded.plainCount)
    }

    private mutating func index(of text: [UInt8]) -> UInt32 {
        if let index = indices[text] { return index }
        indices[text] = UInt32(indices.count)
        dictionary.append(counted: text)
        return UInt32(indices.count - 1)
    }

    /// Writes the pages at `offset` of the file, and returns their `ColumnChunk` for the footer, and their
    /// size without compression.
    func write(rowCount: Int, at offset: Int, to output: inout [UInt8]) -> (Thrift, Int) {
        let isLabel: Bool = column.kind == .label
        let first: ParquetPage.Encoded =
            isLabel ? ParquetPage.dictionary(dictionary, count: indices.count) : .init()
        output += first.bytes
        output += pages.bytes
        let (path, zstd): (Thrift, Thrift) = (.list([.text("\(column.name)")]), .i32(6))
        let encodings: Thrift = .list(
            [ParquetPage.plainEncoding, ParquetPage.runLengthEncoding]
                + (isLabel ? [ParquetPage.dictionaryEncoding] : []))
        let metadata: Thrift = .structure([
            1: column.physicalType, 2: encodings, 3: path, 4: zstd, 5: .i64(rowCount),
            6: .i64(first.plainCount + pages.plainCount),
            7: .i64(first.bytes.count + pages.bytes.count), 9: .i64(offset + first.bytes.count),
            11: isLabel ? .i64(offset) : nil,
        ])
        return (.structure([2: .i64(0), 3: metadata]), first.plainCount + pages.plainCount)
    }
}
