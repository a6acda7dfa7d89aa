import Bytes
import ExportFormat
import Records

// Also built into `tools/fuzz`, as its target `parquet`.

/// Checks that the gateway refuses a node's pages, or makes a file that has their rows and a footer.
enum ParquetTrial {
    /// A node's pages for one erased event, without compression.
    static let part: [UInt8] = {
        let row: [UInt8] = Array("{\"erased\":true,\"sequence\":3}\n".utf8)
        return ParquetPart.encode(
            [(Sequence(3), row.indices)], of: row.span, resources: .auditEvents, compress: { $0 })
    }()

    /// Tries `input` as a part, and as changes to a valid one: each three bytes are an offset and a byte.
    static func run(_ input: [UInt8]) {
        var changed: [UInt8] = part
        for start in stride(from: 0, to: input.count - 2, by: 3) {
            let offset = Int(input.span.littleEndian(UInt16.self, at: start))
            changed[offset % changed.count] = input[start + 2]
        }
        _ = (isTaken(input), isTaken(changed))
    }

    static func isTaken(_ part: [UInt8]) -> Bool {
        var (export, file) = (EventExport(parquetOf: .auditEvents), [UInt8]())
        let name: EventExport.WriterName = { "\(part[$0].count) of \(part[$1].count)" }
        guard export.append(part: part.span, name: name, compress: { $0 }, to: &file) == nil else {
            precondition(file == Array("PAR1".utf8), "a refused part was written")
            return false
        }
        precondition(part.isEmpty == (export.rowCount == 0), "pages without rows")
        export.finish(&file)
        let footerBytes = Int(file.span.littleEndian(UInt32.self, at: file.count - 8))
        precondition(footerBytes + 12 <= file.count, "the footer begins before the file")
        return true
    }
}
