import Bytes
import Records

// Invariants:
// - `offset` counts every byte that was written, because the footer has the offsets of the columns
// - rows wait for their group only after the gateway would have sent them in another format, so a
//   reader gets no row here that an erasure or a change of access would have kept from it there
// - only `finish` writes a footer, without which no reader opens the file

/// Collects the pages that nodes make into the row groups of a Parquet file
/// (https://parquet.apache.org/docs/file-format/).
struct ParquetFile: Sendable {
    static let magic: [UInt8] = .init("PAR1".utf8)
    /// A row group is written once its pages have this size, compressed or plain.
    private static let groupBytes: (compressed: Int, plain: Int) = (4 << 20, 128 << 20)
    /// The export fails beyond so many row groups, whose descriptions take about 40 MiB.
    private static let groupLimit: Int = 32_000

    private let columns: [ParquetColumn]
    /// The open row group.
    private var chunks: [ParquetChunk]
    private var openRowCount: Int = 0
    /// The footer's descriptions of the written row groups.
    private var groups: [UInt8] = []
    private var groupCount: Int = 0
    private var rowCount: Int = 0
    private var offset: Int = 0

    init(_ resources: EventFilter.Resources) {
        columns = ParquetColumn.all(of: resources) + [.writerName]
        chunks = columns.map(ParquetChunk.init)
    }

    var heldBytes: Int { chunks.reduce(groups.count) { $0 + $1.heldBytes } }

    var isFull: Bool { groupCount >= Self.groupLimit }

    mutating func begin(_ output: inout [UInt8]) {
        output += Self.magic
        offset += Self.magic.count
    }

    /// Takes a `ParquetPart`, and returns its rows' number and sequences. After a defect, the file
    /// cannot be continued.
    mutating func append(
        _ part: Span<UInt8>, name: EventExport.WriterName, compress: ParquetPart.Compressor,
        to output: inout [UInt8]
    ) throws(ByteDefect) -> (count: Int, first: UInt64, last: UInt64) {
        var cursor = ByteCursor(0..<part.count)
        let (first, last): (UInt64, UInt64) = (try cursor.integer(part), try cursor.integer(part))
        let count = Int(try cursor.integer(part, as: UInt16.self))
        guard count > 0 else { throw ByteDefect(offset: cursor.offset) }
        var labels: [ParquetLabels.Decoded] = []
        for index in chunks.indices.dropLast() {
            if columns[index].kind == .label {
                let decoded = try ParquetLabels.Decoded(&cursor, part, rowCount: count)
                let texts: [[UInt8]?] = decoded.texts.map { $0.map { part.copy($0) } }
                chunks[index].append(codes: decoded.codes, texts: texts, rowCount: count, compress)
                labels.append(decoded)
            } else {
                let plainCount = Int(try cursor.integer(part, as: UInt32.self))
                let page: Range<Int> = try cursor.counted(part)
                chunks[index].append(page: part.extracting(page), plainCount: plainCount)
            }
        }
        try cursor.finish()
        // A node's last columns are the application and the writer.
        let (codes, names) = Self.names(of: labels.removeLast(), in: labels.removeLast(), name)
        chunks[chunks.count - 1].append(codes: codes, texts: names, rowCount: count, compress)
        openRowCount += count
        if heldBytes - groups.count >= Self.groupBytes.compressed
            || chunks.reduce(0, { $0 + $1.plainCount }) >= Self.groupBytes.plain
        {
            writeGroup(&output)
        }
        return (count, first, last)
    }

    /// The column of the writers' names, with a code for each pair of a writer and an application.
    private static func names(
        of writers: ParquetLabels.Decoded, in applications: ParquetLabels.Decoded,
        _ name: EventExport.WriterName
    ) -> (codes: [UInt16], texts: [[UInt8]?]) {
        var texts: [[UInt8]?] = []
        var known: [SIMD2<UInt16>: UInt16] = [:]
        var previous: (pair: SIMD2<UInt16>, code: UInt16)?
        let codes: [UInt16] = (0..<max(writers.codes.count, applications.codes.count)).map { row in
            let pair = SIMD2(writers.code(ofRow: row), applications.code(ofRow: row))
            if let previous, previous.pair == pair { return previous.code }
            let code: UInt16 = known[pair] ?? UInt16(texts.count)
            if known.updateValue(code, forKey: pair) == nil {
                let application: Range<Int> = applications.texts[Int(pair.y)] ?? 0..<0
                let text: String = writers.texts[Int(pair.x)].map { name($0, application) } ?? ""
                texts.append(text.isEmpty ? nil : Array(text.utf8))
            }
            previous = (pair, code)
            return code
        }
        return (codes, texts)
    }

    /// Writes the rows that wait, and a byte between row groups, which readers skip.
    mutating func keepAlive(_ output: inout [UInt8]) {
        writeGroup(&output)
        output.append(0)
        offset += 1
    }

    private mutating func writeGroup(_ output: inout [UInt8]) {
        guard openRowCount > 0 else { return }
        output.reserveCapacity(output.count + heldBytes - groups.count)
        let written: [(description: Thrift, plainCount: Int)] = chunks.map { chunk in
            let start: Int = output.count
            defer { offset += output.count - start }
            return chunk.write(rowCount: openRowCount, at: offset, to: &output)
        }
        let described: [Thrift] = written.map { $0.description }
        let plainCount: Int = written.reduce(0) { $0 + $1.plainCount }
        Thrift.structure([1: .list(described), 2: .i64(plainCount), 3: .i64(openRowCount)])
            .append(to: &groups)
        (groupCount, rowCount, openRowCount) = (groupCount + 1, rowCount + openRowCount, 0)
        chunks = columns.map(ParquetChunk.init)
    }

    /// Writes the last row group and the footer, which ends with `closingRow`.
    mutating func finish(closingRow: [UInt8], _ output: inout [UInt8]) {
        writeGroup(&output)
        let root: Thrift = .structure([4: .text("schema"), 5: .i32(columns.count)])
        let totals: Thrift = .structure([1: .text("daybook"), 2: .binary(closingRow)])
        let start: Int = output.count
        Thrift.structure([
            1: .i32(1), 2: .list([root] + columns.map(\.schema)), 3: .i64(rowCount),
            4: .structures(count: groupCount, groups), 5: .list([totals]), 6: .text("daybook"),
        ]).append(to: &output)
        output.append(littleEndian: UInt32(output.count - start))
        output += Self.magic
    }
}
