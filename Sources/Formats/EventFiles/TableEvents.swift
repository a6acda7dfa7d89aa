import Bytes
import JSON

/// Events of a table: each row a JSON object of the cells that have a parameter and are not empty.
struct TableEvents {
    private let columns: TableColumns
    private let parameters: [EventParameter]
    private let names: [[UInt8]]
    /// Whether the file may still be written, so that a short last row is not whole.
    private let mayGrow: Bool
    private var rows: TableRows
    private var document = JSONDocument()
    private var scratch: [UInt8] = []
    /// Bytes that the current row must have before it is read again.
    private var retryBytes = 0
    /// Whether rows have ended with both CR and LF.
    private var hasMixedLineEnds = false
    /// Of the last quote that was taken as text because nothing closed it within the limit.
    private(set) var unclosedQuoteLine: UInt64?

    /// Cells beyond the last column that may have line breaks.
    private static let surplusCells = 64

    init(
        _ columns: TableColumns, _ parameters: [EventParameter], lineEnd: UInt8, mayGrow: Bool
    ) {
        self.columns = columns
        self.parameters = parameters
        self.mayGrow = mayGrow
        names = parameters.map { Array("\"\($0.name)\":".utf8) }
        rows = TableRows(separator: columns.separator, lineEnd: lineEnd)
        rows.multilineCellLimit = columns.parameters.count + Self.surplusCells
    }

    /// How its rows are read, for people.
    var summary: String {
        switch columns.separator {
        case 0x09: "table with tabs"
        case 0x2C: "table with commas"
        case 0x3B: "table with semicolons"
        default: "table with \(Character(UnicodeScalar(columns.separator)))"
        }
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
                if rows.isBlank(text.bytes) {
                    text.read(to: end)
                    continue
                }
                let isShort = rows.cells.count < columns.parameters.count
                if !isEnded, mayGrow, isShort { return text.readUnfinished() }
                return event(&text, end, isEnded: isEnded)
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
        if next == .unfinished, isEndless, columns.separator == 0x09 {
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
        guard case .row = next, rows.cells.count == columns.parameters.count else { return nil }
        return next
    }

    private var hasSurplusCells: Bool {
        rows.cells.dropFirst(columns.parameters.count).contains { !$0.isEmpty }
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
            // What a quote opened may be rows, unless it is a long cell that was closed properly.
            let isLong = range.count > EventFile.eventBytes
            return fault(&text, reason, to: isLong ? end : text.endOfLine(from: text.offset) ?? end)
        }
        var content: [UInt8] = []
        content.reserveCapacity(range.count + names.count * 16)
        for (cell, parameter) in zip(rows.cells, columns.parameters) {
            guard let parameter, !cell.isEmpty else { continue }
            // Doubled quotes shrink a cell to half at most.
            guard content.count + cell.range.count / 2 <= EventFile.eventBytes else {
                return fault(&text, EventFile.tooLong, to: end)
            }
            if parameters[parameter].form == .text, Self.isRounded(text.bytes[cell.range]) {
                let number = TableRows.text(cell, text.bytes).abbreviated
                return fault(
                    &text,
                    "\(number) is a number that the spreadsheet has shortened: "
                        + "format the column as text", to: end)
            }
            content.append(content.isEmpty ? UInt8(ascii: "{") : UInt8(ascii: ","))
            content.append(contentsOf: names[parameter])
            append(cell, text.bytes, parameters[parameter].form, to: &content)
        }
        guard !content.isEmpty else {
            return fault(&text, "the row has no value in any imported column", to: end)
        }
        content.append(UInt8(ascii: "}"))
        guard content.count <= EventFile.eventBytes else {
            return fault(&text, EventFile.tooLong, to: end)
        }
        // A last row that nothing ends may go on: it is read again the next time.
        let start = text.place
        text.read(to: end)
        return FileEvent(
            line: start.line, .event(content), next: isEnded ? text.place : start,
            nextLine: isEnded ? text.place.line : start.line)
    }

    /// Why the cells cannot be those of one row. A quote that is missing joins rows to one, in which others
    /// would be lost.
    private func misfit(_ text: TextWindow, _ end: Int) -> String? {
        let (count, wanted) = (rows.cells.count, columns.parameters.count)
        guard count != wanted else { return nil }
        if hasSurplusCells {
            return "\(count) cells in \(wanted) columns: text that holds the separator needs quotes"
        }
        guard count < wanted, text.endOfLine(from: text.offset) != end else { return nil }
        return "\(count) cells in \(wanted) columns, over several lines: is a quote missing?"
    }

    // MARK: Cells

    private mutating func append(
        _ cell: TableRows.Cell, _ bytes: [UInt8], _ form: EventParameter.Form,
        to content: inout [UInt8]
    ) {
        scratch.removeAll(keepingCapacity: true)
        TableRows.appendText(cell, bytes, to: &scratch)
        switch form {
        case .text: JSONWriter.append(scratch.span, in: 0..<scratch.count, to: &content)
        case .number:
            if scratch.count < 10, scratch.allSatisfy({ (0x30...0x39).contains($0) }) {
                content.append(contentsOf: scratch)
            } else {
                JSONWriter.append(scratch.span, in: 0..<scratch.count, to: &content)
            }
        case .values: appendValues(to: &content)
        }
    }

    /// An array stands for itself, an object for an array of it. Anything else is text; FileMaker separates
    /// the repetitions of a field by the group separator.
    private mutating func appendValues(to content: inout [UInt8]) {
        let text = scratch
        let first = text.first { $0 > 0x20 }
        let isObject = first == UInt8(ascii: "{")
        if isObject || first == UInt8(ascii: "["), (try? document.parse(text.span)) != nil {
            if isObject { content.append(UInt8(ascii: "[")) }
            // White space alone: strings have no line breaks.
            content.append(contentsOf: text.map { max($0, 0x20) })
            if isObject { content.append(UInt8(ascii: "]")) }
            return
        }
        var array = JSONArrayWriter(to: &content)
        for value in text.split(separator: 0x1D) {
            array.element(to: &content)
            JSONWriter.append(text.span, in: value.indices, to: &content)
        }
        array.close(to: &content)
    }

    /// Whether a spreadsheet wrote a long number as `1.23457E+11`, in which many are the same.
    private static func isRounded(_ text: ArraySlice<UInt8>) -> Bool {
        let parts = text.split(separator: UInt8(ascii: "E"), omittingEmptySubsequences: false)
        guard parts.count == 2, parts[1].first == UInt8(ascii: "+") else { return false }
        func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
        let isMantissa = parts[0].allSatisfy { isDigit($0) || $0 == 0x2E || $0 == 0x2C }
        return isMantissa && parts[0].first.map(isDigit) == true
            && parts[1].count > 1 && parts[1].dropFirst().allSatisfy(isDigit)
    }
}
