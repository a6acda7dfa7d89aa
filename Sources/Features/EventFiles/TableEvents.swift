import Bytes

/// Events of a table, one for each row.
struct TableEvents {
    private let separator: UInt8
    private let width: Int
    /// Empty if the file has none.
    private let header: [String]
    private var conversion: RowConversion
    /// nil unless Daybook exported the table.
    private(set) var export: ExportRows?
    /// Whether the file may still be written, so that a short last row is not whole.
    private let mayGrow: Bool
    private var rows: TableRows
    /// The columns without a use that have been empty so far.
    private var unusedColumns: [TableLayout.Named]
    private(set) var names: ParameterNames = .init([])
    /// Bytes that the current row must have before it is read again.
    private var retryBytes = 0
    /// Whether rows have ended with both CR and LF.
    private var hasMixedLineEnds = false
    /// The line of the last quote that was read as text because nothing closed it within the limit.
    private var unclosedQuoteLine: UInt64?
    /// The first row that may be several, and a last row that may be cut off.
    private var joinedLine: UInt64?
    private var cutLine: UInt64?

    /// Cells beyond the last column that may have line breaks.
    private static let surplusCells = 64

    /// `isResumed`: the first rows will not be read.
    init(_ columns: TableColumns, _ options: EventFile.Options, lineEnd: UInt8, isResumed: Bool) {
        separator = columns.separator
        width = columns.layout.width
        header = columns.names
        mayGrow = options.mayGrow
        let export: ExportRows? = ExportRows(header: columns.names, isResumed: isResumed)
        self.export = export
        let exported = Set(ParameterNames.exportedNames.map { ColumnKey($0) })
        unusedColumns = columns.layout.unknown.filter {
            export == nil || !exported.contains(ColumnKey($0.name))
        }
        conversion = RowConversion(columns, options, isExport: export != nil)
        rows = TableRows(separator: columns.separator, lineEnd: lineEnd)
        rows.multilineCellLimit = width + Self.surplusCells
    }

    /// How its rows are read, for people.
    var summary: String {
        let kind: String = export == nil ? "table" : "Daybook export"
        return switch separator {
        case 0x09: "\(kind) with tabs"
        case 0x2C: "\(kind) with commas"
        case 0x3B: "\(kind) with semicolons"
        default: "\(kind) with \(Character(UnicodeScalar(separator)))"
        }
    }

    /// `isAtEnd`: every row has been read.
    func warnings(isAtEnd: Bool) -> [String] {
        var warnings: [String] = []
        if let line: UInt64 = unclosedQuoteLine {
            warnings.append(
                "line \(line): missing closing quote; the opening quote is read as text")
        }
        if let joinedLine {
            warnings.append(
                "line \(joinedLine): a quoted cell has lines that look like rows. If its "
                    + "quotes are text, several rows are read as one: remove the first quote")
        }
        return warnings + (export?.warnings(isAtEnd: isAtEnd) ?? [])
    }

    /// See `EventFile.objection`.
    var objection: String? {
        cutLine.map {
            "seems to be cut off: line \($0) lacks cells and a line end. If that row is whole, end its line"
        } ?? conversion.objection
    }

    /// nil where the text must go on first, or is over.
    ///
    /// A long row is held until it ends: only the next quote shows whether the lines before it are
    /// the text of one cell, or rows after a stray quote.
    mutating func next(_ text: inout TextWindow) throws(UnreadableFile) -> FileEvent? {
        while !text.isEmpty {
            guard text.isAtEnd || text.bytes.count - text.offset >= retryBytes else { return nil }
            retryBytes = 0
            switch readRow(text) {
            case .unfinished: return try wait(text)
            case .broken(let reason):
                // A long cell that is well-formed holds no rows.
                let last = rows.cells.last?.range.upperBound ?? text.offset
                let start = last - text.offset > EventFile.eventBytes ? last : text.offset
                guard let end = text.endOfLine(from: start) else { return try wait(text) }
                return fault(&text, reason, to: end)
            case .row(let end, let isEnded):
                if rows.isBlank(text.bytes) || export == nil && repeatsHeader(text) {
                    text.read(to: end)
                    continue
                }
                let isShort = rows.cells.count < width
                if !isEnded, mayGrow, isShort { return text.readUnfinished() }
                switch export?.read(rows.cells, text.bytes, isEnded: isEnded) ?? .event {
                case .event: return event(&text, end, isEnded: isEnded)
                case .other: text.read(to: end)
                case .fault(let reason): return fault(&text, reason, to: end)
                }
            }
        }
        return nil
    }

    /// Waits for more of a row. A long one is read again only when it has doubled.
    private mutating func wait(_ text: TextWindow) throws(UnreadableFile) -> FileEvent? {
        let count = text.bytes.count - text.offset
        guard count <= EventFile.endlessBytes else { throw .endless(line: text.place.line) }
        if count > EventFile.eventBytes { retryBytes = min(2 * count, EventFile.endlessBytes + 1) }
        return nil
    }

    /// Reads the next row by the file's line end, or by either one if only that fits the columns.
    private mutating func readRow(_ text: TextWindow) -> TableRows.Next {
        if hasMixedLineEnds, let row = readToAnyLineEnd(text) { return row }
        var next = rows.read(text.bytes, from: text.offset, isAtEnd: text.isAtEnd)
        let isEndless = text.bytes.count - text.offset > EventFile.endlessBytes
        if next == .unfinished, isEndless, separator == 0x09 {
            // Files with tabs need no quotes, so a single one is ordinary text there.
            unclosedQuoteLine = text.place.line
            rows.givesUpOnQuote = true
            next = rows.read(text.bytes, from: text.offset, isAtEnd: false)
            rows.givesUpOnQuote = false
        }
        switch next {
        case .unfinished: return next
        case .row: if !hasSurplusCells { return next }
        case .broken: break
        }
        let saved = rows
        guard let row = readToAnyLineEnd(text) else {
            rows = saved
            return next
        }
        hasMixedLineEnds = true
        return row
    }

    private mutating func readToAnyLineEnd(_ text: TextWindow) -> TableRows.Next? {
        rows.acceptsAnyLineEnd = true
        defer { rows.acceptsAnyLineEnd = false }
        let next = rows.read(text.bytes, from: text.offset, isAtEnd: text.isAtEnd)
        guard case .row = next, rows.cells.count == width else { return nil }
        return next
    }

    private func repeatsHeader(_ text: TextWindow) -> Bool {
        rows.cells.elementsEqual(header) {
            $0.range.count <= $1.utf8.count + 2 && TableRows.text($0, text.bytes) == $1
        }
    }

    private var hasSurplusCells: Bool {
        rows.cells.dropFirst(width).contains { !$0.isEmpty }
    }

    private func fault(_ text: inout TextWindow, _ reason: String, to end: Int) -> FileEvent {
        let (line, lastLine) = (text.place.line, text.line(at: end - 1))
        let extent = lastLine > line ? " (lines \(line) to \(lastLine) are one row)" : ""
        text.read(to: end)
        return FileEvent(
            line: line, .fault(reason + extent), next: text.place, nextLine: text.nextLine)
    }

    private mutating func event(
        _ text: inout TextWindow, _ end: Int, isEnded: Bool
    ) -> FileEvent {
        let range = text.offset..<end
        if UTF8Validation.firstDefect(text.bytes.span, in: range) != nil {
            return fault(&text, EventFile.noCharacter, to: end)
        }
        if let reason = misfit(text, end) {
            // The lines after a quote may be rows, unless they are a long, properly closed cell.
            let isOne = range.count > EventFile.eventBytes || !mayJoinRows(text, end)
            return fault(&text, reason, to: isOne ? end : text.endOfLine(from: text.offset) ?? end)
        }
        let content: FileEvent.Content = conversion.event(
            rows.cells, text.bytes, line: text.place.line)
        if case .fault(let reason) = content { return fault(&text, reason, to: end) }
        let start = text.place
        noteUnusedCells(line: start.line)
        if !isEnded, rows.cells.count < width { cutLine = start.line }
        if joinedLine == nil, rows.cells.contains(where: { holdsRow($0, text) }) {
            joinedLine = start.line
        }
        text.read(to: end)
        // A last row that nothing ends may go on: it is read again the next time.
        var event = FileEvent(
            line: start.line, content, next: isEnded ? text.place : start,
            nextLine: isEnded ? text.place.line : start.line)
        (event.duration, event.row) = (conversion.completion.duration, conversion.completion.row)
        return event
    }

    private mutating func noteUnusedCells(line: UInt64) {
        let cells = rows.cells
        func isFilled(_ unused: TableLayout.Named) -> Bool {
            unused.column < cells.count && !cells[unused.column].isEmpty
        }
        for unused in unusedColumns where isFilled(unused) { names.add(unused.name, line: line) }
        unusedColumns.removeAll(where: isFilled)
    }

    private func holdsRow(_ cell: TableRows.Cell, _ text: TextWindow) -> Bool {
        guard cell.isQuoted, export == nil, text.bytes[cell.range].contains(text.lineEnd) else {
            return false
        }
        // Tabs are rare in text, but commas are not.
        guard separator != 0x09 else {
            return text.bytes[cell.range].count { $0 == separator } >= width - 1
        }
        return text.bytes[cell.range].split(separator: text.lineEnd).dropFirst().contains { line in
            let cells = line.split(separator: separator, omittingEmptySubsequences: false)
            return cells.count == width
                && cells.contains { CellTime.time(String(decoding: $0, as: UTF8.self)) != nil }
        }
    }

    /// Whether the text up to `end` has further lines that may be rows. Where the first line has a time, a row would have one too.
    private func mayJoinRows(_ text: TextWindow, _ end: Int) -> Bool {
        guard let second = text.endOfLine(from: text.offset), second < end else { return false }
        func hasTime(_ range: Range<Int>) -> Bool {
            text.bytes[range].split { [separator, 0x0A, 0x0D, 0x22].contains($0) }.contains {
                $0.count <= 128 && CellTime.time(String(decoding: $0, as: UTF8.self)) != nil
            }
        }
        return end - second > EventFile.eventBytes || !hasTime(text.offset..<second)
            || hasTime(second..<end)
    }

    /// Why the cells cannot be those of one row. A quote that is missing joins rows to one, in which others
    /// would be lost.
    private func misfit(_ text: TextWindow, _ end: Int) -> String? {
        let (count, wanted) = (rows.cells.count, width)
        guard count != wanted else { return nil }
        if hasSurplusCells {
            return
                "\(count) cells in \(wanted) columns: text that holds the separator needs quotes, "
                + "and further columns need names in the header"
        }
        guard count < wanted, count != header.count, mayJoinRows(text, end) else {
            return nil
        }
        return "\(count) cells in \(wanted) columns, over several lines: is a quote missing?"
    }
}
