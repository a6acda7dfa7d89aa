import Bytes

/// The first rows of a text that may be a table.
package struct TableSample {
    package struct Row {
        package let cells: [String]
        /// The offset after it.
        package let end: Int

        package init(cells: [String], end: Int) { (self.cells, self.end) = (cells, end) }
    }

    /// Rows among which `append` looks for a table's header: titles may stand above it.
    package static let headerRows: Int = 20

    private let text: TextWindow
    /// The candidates for the byte that separates cells.
    package let separators: [UInt8]
    /// The offset after Excel's first line `sep=;`, or 0.
    package let start: Int

    init(_ text: TextWindow) {
        self.text = text
        let end: Int = text.endOfLine(from: 0) ?? 0
        let line: [UInt8] = text.bytes[..<end].filter { ![0x22, 0x0A, 0x0D, 0x20].contains($0) }
        if line.count == 5, String(decoding: line[..<4], as: UTF8.self).lowercased() == "sep=" {
            (separators, start) = ([line[4]], end)
        } else {
            (separators, start) = ([0x2C, 0x3B, 0x09, 0x7C], 0)
        }
    }

    /// Samples a complete text whose lines end with LF.
    package init(whole bytes: [UInt8]) {
        var text = TextWindow()
        text.bytes = bytes
        text.isAtEnd = true
        self.init(text)
    }

    package var byteCount: Int { text.bytes.count }

    package func line(at offset: Int) -> UInt64 { text.line(at: offset) }

    /// Whether any separator gives a time in the first 200 rows and 256 columns.
    var hasTimes: Bool {
        separators.contains { separator in
            rows(separator, limit: 200).contains { row in
                row.cells.prefix(256).contains { CellTime.time($0) != nil }
            }
        }
    }

    /// The rows that are complete and not blank.
    package func rows(_ separator: UInt8, limit: Int = headerRows) -> [Row] {
        read(separator, limit: limit).rows
    }

    /// Why a line below the first row cannot be read, if any cannot.
    package var firstFault: String? {
        let widest = separators.max { width(by: $0) < width(by: $1) } ?? separators[0]
        return read(widest, limit: Self.headerRows).fault
    }

    private func width(by separator: UInt8) -> Int {
        rows(separator, limit: 1).first?.cells.count ?? 0
    }

    private func read(_ separator: UInt8, limit: Int) -> (rows: [Row], fault: String?) {
        var reading = TableRows(separator: separator, lineEnd: text.lineEnd)
        // A header that ends differently from the other lines must not swallow the first row.
        reading.acceptsAnyLineEnd = true
        var found: [Row] = []
        var (offset, fault): (Int, String?) = (start, nil)
        while found.count < limit, offset < text.bytes.count {
            switch reading.read(text.bytes, from: offset, isAtEnd: text.isAtEnd) {
            case .row(let end, _):
                offset = end
                if reading.isBlank(text.bytes) { continue }
                found.append(
                    Row(cells: reading.cells.map { TableRows.text($0, text.bytes) }, end: end))
            case .broken(let reason):
                if fault == nil, !found.isEmpty {
                    fault = "Line \(text.line(at: offset)): \(reason)"
                }
                // A title may have a single quote.
                guard let end: Int = text.endOfLine(from: offset) else { return (found, fault) }
                offset = end
            case .unfinished: return (found, fault)
            }
        }
        return (found, fault)
    }

    /// Whether it is Event.log, Access.log or scriptEvent.log of FileMaker Server.
    package var isServerLog: Bool {
        func isNumber(_ cell: String) -> Bool { Int32(cell) != nil }
        // The first line may be the end of one that was cut.
        return rows(0x09, limit: 2).map(\.cells).contains { cells in
            if cells == ["Timestamp", "Error", "Message"] { return true }
            guard cells.count >= 3 else { return false }
            let shape: [UInt8] = cells[0].utf8.map {
                (0x30...0x39).contains($0) ? 0x30 : $0 == 0x2B ? 0x2D : $0
            }
            guard shape.elementsEqual("0000-00-00 00:00:00.000 -0000".utf8) else { return false }
            return cells.count == 3 ? isNumber(cells[1]) : cells.count == 5 && isNumber(cells[2])
        }
    }
}
