import Bytes
import JSON
import Times

/// Makes an event of a row: a JSON object of the cells that have a parameter and are not empty.
package struct RowConversion {
    private struct Field {
        let columns: [Int]
        let form: EventParameter.Form
        let isTime: Bool
        /// The start's date column, if this is a stop in one column and the start has two.
        let dateColumn: Int?
        /// The parameter's name as a JSON key, with quotes and colon.
        let name: [UInt8]
    }

    private let fields: [Field]
    private let members: [(column: Int, member: NotesObject.Member)]
    private let durationColumn: TableLayout.Named?
    private let identity: [TableLayout.Named]
    /// Whether the table is Daybook's own export.
    private let isExport: Bool
    /// The columns of an export with its times in UTC, and their names as JSON.
    private let recordedTimes: [(column: Int, name: [UInt8])]
    /// Whether ids are derived, but nothing gives a stop. No later import could end these runs.
    private let lacksStop: Bool
    private(set) var completion: EventCompletion
    private var document: JSONDocument = .init()
    /// The text of one cell.
    private var text: [UInt8] = []

    init(_ columns: TableColumns, _ options: EventFile.Options, isExport: Bool) {
        let layout: TableLayout = columns.layout
        let start: [Int] = layout.fields.first { $0.parameter.name == "start_time" }?.columns ?? []
        fields = layout.fields.map {
            let sharesDate: Bool =
                $0.parameter.name == "stop_time" && $0.columns.count == 1 && start.count == 2
            return Field(
                columns: $0.columns, form: $0.parameter.form,
                isTime: EventParameter.times.contains($0.parameter.name),
                dateColumn: sharesDate ? start[0] : nil,
                name: Array("\"\($0.parameter.name)\":".utf8))
        }
        members = layout.members.map {
            (column: $0.column, member: NotesObject.Member($0.name, isOutcome: $0.isOutcome))
        }
        (identity, durationColumn) = (layout.identity, layout.duration)
        self.isExport = isExport
        recordedTimes = (isExport ? EventParameter.times : []).compactMap { time in
            columns.names.firstIndex { ColumnKey($0) == ColumnKey("\(time)_utc") }
                .map { (column: $0, name: Array("\"\(time)_utc\":".utf8)) }
        }
        lacksStop =
            options.derivesID && options.constant("stop_time") == nil
            && !layout.fields.contains { $0.parameter.name == "stop_time" }
            && layout.duration == nil && options.constant("duration") == nil
        completion = EventCompletion(options)
    }

    /// See `EventFile.objection`.
    var objection: String? {
        guard lacksStop else { return completion.objection }
        return "has no column for stop_time, so its runs would never end. Name one as stop_time or "
            + "duration in --columns, or add --set duration=0s"
    }

    mutating func event(
        _ cells: [TableRows.Cell], _ bytes: [UInt8], line: UInt64
    ) -> FileEvent.Content {
        var content: [UInt8] = []
        content.reserveCapacity(256)
        var hasForeignTime = false
        for field in fields {
            // A date is no value without its time of day: a run that has not stopped may have one.
            let last: Int = field.columns[field.columns.count - 1]
            guard last < cells.count, !cells[last].isEmpty else { continue }
            guard read(field.columns, cells, bytes, after: content.count) else {
                return .fault(EventFile.tooLong)
            }
            if field.columns.count == 2, field.isTime,
                ForeignTime.isBlank(TableRows.text(cells[last], bytes))
            {
                continue
            }
            if let date: Int = field.dateColumn, Self.isTimeOfDay(text),
                !read([date, last], cells, bytes, after: content.count)
            {
                return .fault(EventFile.tooLong)
            }
            // An export has its texts in quotes, until a spreadsheet saves it.
            let isAsPosted = isExport && cells[last].isQuoted
            if field.form == .text, !isAsPosted, Self.isRounded(text[...]) {
                return .fault(
                    "\(String(decoding: text, as: UTF8.self).abbreviated) is a number that the "
                        + "spreadsheet has shortened: format the column as text")
            }
            if field.isTime, !isAsPosted, !isNativeTime { hasForeignTime = true }
            content.append(content.isEmpty ? UInt8(ascii: "{") : UInt8(ascii: ","))
            content.append(contentsOf: field.name)
            append(field.form, to: &content)
        }
        var notes = NotesObject()
        for (column, member) in members where column < cells.count {
            guard read([column], cells, bytes, after: content.count + notes.byteCount) else {
                return .fault(EventFile.tooLong)
            }
            notes.add(member, text: text)
        }
        guard !content.isEmpty || notes.byteCount > 0 else {
            return .fault("the row has no value in any imported column")
        }
        if content.isEmpty { content.append(UInt8(ascii: "{")) }
        content.append(UInt8(ascii: "}"))
        let length = durationColumn.flatMap { cells.dropFirst($0.column).first }
        completion.read(
            duration: length.map { TableRows.text($0, bytes) } ?? "", as: durationColumn?.name ?? ""
        )
        if let reason = completion.durationFault { return .fault(reason) }
        if completion.isRequested || hasForeignTime || notes.byteCount > 0 {
            let row: [UInt8] = identity(of: cells, bytes)
            content = completion.complete(content, line: line, row: row, notes: notes)
        }
        appendRecordedTimes(cells, bytes, to: &content)
        return content.count <= EventFile.eventBytes ? .event(content) : .fault(EventFile.tooLong)
    }

    private var isNativeTime: Bool {
        let text = text
        return ForeignTime.isNative(text.span, 0..<text.count)
    }

    /// Adds the UTC times that a JSON export has too. They show in which order dates were read.
    private mutating func appendRecordedTimes(
        _ cells: [TableRows.Cell], _ bytes: [UInt8], to content: inout [UInt8]
    ) {
        for (column, name) in recordedTimes where column < cells.count && !cells[column].isEmpty {
            guard read([column], cells, bytes, after: content.count) else { continue }
            content[content.count - 1] = UInt8(ascii: ",")
            content.append(contentsOf: name)
            append(.text, to: &content)
            content.append(UInt8(ascii: "}"))
        }
    }

    /// Reads cells into `text`, with a space between them. False if they cannot fit into an event
    /// after `used` bytes.
    private mutating func read(
        _ columns: [Int], _ cells: [TableRows.Cell], _ bytes: [UInt8], after used: Int
    ) -> Bool {
        text.removeAll(keepingCapacity: true)
        for column in columns where column < cells.count {
            // Doubled quotes shrink a cell to half at most.
            guard used + cells[column].range.count / 2 <= EventFile.eventBytes else { return false }
            if !text.isEmpty { text.append(0x20) }
            TableRows.appendText(cells[column], bytes, to: &text)
        }
        if isExport, let original: [UInt8] = FormulaGuard.removed(from: text[...]) {
            text = original
        }
        return true
    }

    /// The names and texts of the cells that are not empty, so that neither the order of columns nor
    /// a new empty one changes an id.
    private func identity(of cells: [TableRows.Cell], _ bytes: [UInt8]) -> [UInt8] {
        var parts: [UInt8] = []
        for named in identity where named.column < cells.count && !cells[named.column].isEmpty {
            var cell: [UInt8] = []
            TableRows.appendText(cells[named.column], bytes, to: &cell)
            RowIdentity.appendPart(Array(named.name.utf8), to: &parts)
            RowIdentity.appendPart(cell, to: &parts)
        }
        return parts
    }

    private mutating func append(_ form: EventParameter.Form, to content: inout [UInt8]) {
        switch form {
        case .number where text.count < 10 && text.allSatisfy({ (0x30...0x39).contains($0) }):
            content.append(contentsOf: text)
        case .text, .number: JSONWriter.append(text.span, in: 0..<text.count, to: &content)
        case .values: Self.appendValues(text, &document, to: &content)
        }
    }

    /// An array stands for itself, an object for an array of it. Anything else is text; FileMaker separates
    /// the repetitions of a field by the group separator.
    static func appendValues(
        _ text: [UInt8], _ document: inout JSONDocument, to content: inout [UInt8]
    ) {
        let first: UInt8? = text.first { $0 > 0x20 }
        let isObject: Bool = first == UInt8(ascii: "{")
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

    /// Whether it begins like `8:05` or `20:05`.
    private static func isTimeOfDay(_ text: [UInt8]) -> Bool {
        text.prefix(3).dropFirst().contains(UInt8(ascii: ":"))
    }

    /// Whether it is a number that other tables are likely to have too.
    package static func isSerial(_ text: [UInt8]) -> Bool {
        text.count < 10 && text.allSatisfy { (0x30...0x39).contains($0) }
    }

    /// Whether a spreadsheet wrote a long number as `1.23457E+11`, in which many are the same.
    package static func isRounded(_ text: ArraySlice<UInt8>) -> Bool {
        func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
        guard text.first.map(isDigit) == true else { return false }
        let exponent: ArraySlice<UInt8> = text.drop { isDigit($0) || $0 == 0x2E || $0 == 0x2C }
        return exponent.count > 2 && exponent.starts(with: "E+".utf8)
            && exponent.dropFirst(2).allSatisfy(isDigit)
    }
}
