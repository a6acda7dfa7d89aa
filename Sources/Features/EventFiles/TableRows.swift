import Bytes

/// Cuts text into rows and cells (RFC 4180), with what spreadsheets and FileMaker add to it: other
/// separators, spaces around cells, line breaks of every kind.
struct TableRows {
    /// One cell. A quoted one is without its quotes.
    struct Cell: Equatable {
        let range: Range<Int>
        var isQuoted = false

        var isEmpty: Bool { range.isEmpty }
    }

    enum Next: Equatable {
        /// The row's cells are in `cells`; `end` is behind it. `isEnded`: by a line end.
        case row(end: Int, isEnded: Bool)
        /// The text must go on first.
        case unfinished
        /// A quote that is not closed, or closed within a cell.
        case broken(String)
    }

    let separator: UInt8
    let lineEnd: UInt8
    /// Both CR and LF end a row, unless they are in quotes.
    var acceptsAnyLineEnd = false
    /// A quote that the text so far does not close is not waited for.
    var givesUpOnQuote = false
    /// Cells of a row after which a quoted line break shows that quotes are unbalanced.
    var multilineCellLimit = Int.max
    private(set) var cells: [Cell] = []

    /// A row with more cells is broken.
    private static let cellLimit = EventFile.eventBytes

    init(separator: UInt8, lineEnd: UInt8) {
        self.separator = separator
        self.lineEnd = lineEnd
    }

    /// Whether nothing stands in the row that was read last, or only the fence around a table in a chat.
    func isBlank(_ bytes: [UInt8]) -> Bool {
        cells.allSatisfy(\.isEmpty)
            || cells.count == 1 && bytes[cells[0].range].starts(with: "```".utf8)
    }

    /// Reads the row that begins at `start`.
    mutating func read(_ bytes: [UInt8], from start: Int, isAtEnd: Bool) -> Next {
        cells.removeAll(keepingCapacity: true)
        // The LF of a CRLF, where CR ended the previous row.
        let isSplit = lineEnd == 0x0D && start < bytes.count && bytes[start] == 0x0A
        var offset = isSplit ? start + 1 : start
        while true {
            guard cells.count < Self.cellLimit else { return .broken(EventFile.tooLong) }
            let first = skipSpace(bytes, offset)
            if first < bytes.count, bytes[first] == UInt8(ascii: "\"") {
                switch quoted(bytes, first, isAtEnd) {
                case .end(let end): offset = end
                case .unfinished: return .unfinished
                case .broken(let reason):
                    // Tabs separate without quotes, too: this one belongs to the text.
                    guard separator == 0x09 else { return .broken(reason) }
                    offset = plain(bytes, offset)
                }
            } else {
                offset = plain(bytes, offset)
            }
            guard offset < bytes.count else {
                return isAtEnd ? .row(end: offset, isEnded: false) : .unfinished
            }
            if bytes[offset] == lineEnd { return .row(end: offset + 1, isEnded: true) }
            if bytes[offset] != separator { return endRow(bytes, at: offset, isAtEnd) }
            offset += 1
        }
    }

    /// Ends the row at a line end that is not the file's usual one.
    private func endRow(_ bytes: [UInt8], at offset: Int, _ isAtEnd: Bool) -> Next {
        let next = offset + 1
        guard bytes[offset] == 0x0D else { return .row(end: next, isEnded: true) }
        guard next < bytes.count || isAtEnd else { return .unfinished }
        return .row(end: next < bytes.count && bytes[next] == 0x0A ? next + 1 : next, isEnded: true)
    }

    private func endsCell(_ byte: UInt8) -> Bool {
        byte == separator || byte == lineEnd || acceptsAnyLineEnd && (byte == 0x0D || byte == 0x0A)
    }

    /// Spaces, the zero bytes of columns with a fixed width, and the other half of a line end.
    private func isSpace(_ byte: UInt8) -> Bool {
        byte == 0x20 || byte == 0 || (byte == 0x0D || byte == 0x0A) && !endsCell(byte)
    }

    private func skipSpace(_ bytes: [UInt8], _ start: Int) -> Int {
        var offset = start
        while offset < bytes.count, isSpace(bytes[offset]) { offset += 1 }
        return offset
    }

    /// Reads a cell without quotes; returns where what ends it is.
    private mutating func plain(_ bytes: [UInt8], _ start: Int) -> Int {
        var offset = start
        while offset < bytes.count, !endsCell(bytes[offset]) { offset += 1 }
        var (first, last) = (start, offset)
        while first < last, isSpace(bytes[first]) { first += 1 }
        while last > first, isSpace(bytes[last - 1]) { last -= 1 }
        cells.append(Cell(range: first..<last))
        return offset
    }

    private enum Quoted { case end(Int), unfinished, broken(String) }

    /// Reads a cell whose first quote is at `start`, to what ends it.
    private mutating func quoted(_ bytes: [UInt8], _ start: Int, _ isAtEnd: Bool) -> Quoted {
        guard let last = closing(bytes, start) else {
            // FileMaker's files with tabs have neither quotes nor line breaks in cells.
            let isLost = isAtEnd || !mayBreakLines || givesUpOnQuote
            return isLost ? .broken("missing closing quote") : .unfinished
        }
        let behind = skipSpace(bytes, last + 1)
        guard behind == bytes.count || endsCell(bytes[behind]),
            mayBreakLines && cells.count < multilineCellLimit
                || !bytes[start..<last].contains(lineEnd)
        else { return .broken("unexpected text after a closing quote") }
        cells.append(Cell(range: (start + 1)..<last, isQuoted: true))
        return .end(behind)
    }

    private var mayBreakLines: Bool { separator != 0x09 || lineEnd != 0x0D }

    /// The quote that closes the one at `start`: two in a row stand for one in the text.
    private func closing(_ bytes: [UInt8], _ start: Int) -> Int? {
        var offset = start + 1
        while offset < bytes.count {
            if bytes[offset] != UInt8(ascii: "\"") {
                offset += 1
            } else if offset + 1 < bytes.count, bytes[offset + 1] == UInt8(ascii: "\"") {
                offset += 2
            } else {
                return offset
            }
        }
        return nil
    }

    /// Appends the cell's text: quotes single, and each line break as LF. FileMaker writes a vertical tab
    /// for one.
    static func appendText(_ cell: Cell, _ bytes: [UInt8], to text: inout [UInt8]) {
        var offset = cell.range.lowerBound
        while offset < cell.range.upperBound {
            let byte = bytes[offset]
            offset += 1
            switch byte {
            case UInt8(ascii: "\"") where cell.isQuoted:
                text.append(byte)
                offset += 1
            case 0x0D:
                text.append(0x0A)
                if offset < cell.range.upperBound, bytes[offset] == 0x0A { offset += 1 }
            case 0x0B: text.append(0x0A)
            default: text.append(byte)
            }
        }
    }

    static func text(_ cell: Cell, _ bytes: [UInt8]) -> String {
        var text: [UInt8] = []
        appendText(cell, bytes, to: &text)
        return String(decoding: text, as: UTF8.self)
    }
}
