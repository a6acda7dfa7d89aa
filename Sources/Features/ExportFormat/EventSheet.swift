import Bytes
import JSON

/// The table of an export: a column for each thing that people ask of an event.
struct EventSheet {
    private enum Content {
        case number, text, time
        /// A text that may be too long for a cell; the column behind it says where it was cut.
        case long
        /// The reason why the event was removed.
        case removal
        /// Why the run failed.
        case reason
    }

    private typealias Column = (name: StaticString, member: StaticString, content: Content)

    private static let events: [Column] = [
        ("sequence", "sequence", .number), ("revision", "revision", .number),
        ("recorded_at_utc", "recorded_at", .time), ("application", "application", .text),
        ("script_name", "script_name", .text), ("host_name", "host_name", .text),
        ("file_name", "file_name", .text), ("start_time", "start_time", .text),
        ("start_time_utc", "start_time_utc", .time), ("stop_time", "stop_time", .text),
        ("stop_time_utc", "stop_time_utc", .time),
        ("duration_seconds", "duration_seconds", .number), ("unique_id", "unique_id", .text),
        ("updated_in", "updated_in", .text), ("written_by", "written_by", .text),
        ("written_by_name", "written_by_name", .text), ("notes", "notes", .long),
        ("removed", "", .removal), ("leaf_hash", "leaf_hash", .text),
    ]
    private static let administration: [Column] = [
        ("sequence", "sequence", .number), ("recorded_at_utc", "recorded_at", .time),
        ("action", "action", .text), ("subject", "subject", .text), ("details", "details", .long),
        ("application", "application", .text), ("written_by", "written_by", .text),
        ("written_by_name", "written_by_name", .text), ("leaf_hash", "leaf_hash", .text),
    ]

    private let columns: [Column]
    private let reason: EventExport.ReasonReader?
    private(set) var cells: SheetCells
    private var document = JSONDocument()
    /// The members of the columns, in their order, and then those that mark a removed event.
    private var members: MemberFinder
    /// Room for one text.
    private var text: [UInt8] = []

    /// The table of events always has the column `removed`. That of administrative events has it
    /// last and only with `includesRemoved`, because tars are verified against the one without.
    /// `includesOutcome` and `reason` each add a last column to the table of events.
    init(
        ofAdministration: Bool, includesRemoved: Bool, includesOutcome: Bool = false,
        reason: EventExport.ReasonReader? = nil, guardsInnerSigns: Bool
    ) {
        cells = SheetCells(guardsInnerSigns: guardsInnerSigns)
        let removed: [Column] = includesRemoved ? [("removed", "", .removal)] : []
        let outcome: [Column] = includesOutcome ? [("outcome", "outcome", .text)] : []
        self.reason = reason
        let why: [Column] = reason != nil ? [("reason", "", .reason)] : []
        columns = ofAdministration ? Self.administration + removed : Self.events + outcome + why
        members = MemberFinder(columns.map(\.member) + ["erased", "compacted", "first_sequence"])
    }

    /// A mark by which Excel knows UTF-8, and the columns' names.
    var header: [UInt8] {
        var line: [UInt8] = [0xEF, 0xBB, 0xBF]
        for (place, column) in columns.enumerated() {
            if place > 0 { line.append(UInt8(ascii: ",")) }
            JSONWriter.appendRaw(column.name, to: &line)
            guard column.content == .long else { continue }
            line.append(UInt8(ascii: ","))
            JSONWriter.appendRaw(column.name, to: &line)
            JSONWriter.appendRaw("_cut", to: &line)
        }
        return line + [0x0D, 0x0A]
    }

    /// Appends a line with a text in the first column alone.
    mutating func append(line text: [UInt8], to output: inout [UInt8]) {
        cells.append(text: text, to: &output)
        let width = columns.count + columns.count { $0.content == .long }
        output += repeatElement(UInt8(ascii: ","), count: width - 1)
        JSONWriter.appendRaw("\r\n", to: &output)
    }

    /// Appends the row of an event.
    mutating func append(_ row: Span<UInt8>, to output: inout [UInt8]) {
        guard (try? document.parse(row)) != nil else {
            // This release cannot parse the node's row, so write it unparsed rather than lose it.
            return append(line: row.copy(0..<row.count), to: &output)
        }
        members.find(in: document, row)
        for (place, column) in columns.enumerated() {
            if place > 0 { output.append(UInt8(ascii: ",")) }
            append(column, members.values[place], row, to: &output)
        }
        JSONWriter.appendRaw("\r\n", to: &output)
    }

    private mutating func append(
        _ column: Column, _ node: Int?, _ row: Span<UInt8>, to output: inout [UInt8]
    ) {
        if column.content == .removal {
            if members.values[columns.count] != nil {
                JSONWriter.appendRaw("erased", to: &output)
            } else if members.values[columns.count + 1] != nil {
                JSONWriter.appendRaw("compacted", to: &output)
            } else if let first = members.values[columns.count + 2] {
                JSONWriter.appendRaw("expired from ", to: &output)
                output.append(row.extracting(document[first].range))
            }
            return
        }
        if column.content == .reason, let reason = reason(of: row) {
            cells.append(text: Array(reason.utf8), to: &output)
            return
        }
        guard let node else {
            if column.content == .long { output.append(UInt8(ascii: ",")) }
            return
        }
        switch column.content {
        case .number: output.append(row.extracting(document[node].range))
        case .time where document.kind(node) == .string:
            SheetCells.append(time: row.extracting(document[node].content), to: &output)
        case .time, .text, .long:
            let isCut: Bool = append(text: node, row, to: &output)
            guard column.content == .long else { return }
            JSONWriter.appendRaw(isCut ? ",1" : ",", to: &output)
        case .removal, .reason: break
        }
    }

    /// nil unless the parsed row is that of a failed run.
    private func reason(of row: Span<UInt8>) -> String? {
        let root: Int = document.root
        guard let outcome = document.member("outcome", of: root, in: row),
            document.equals(outcome, "failed", in: row),
            let notes = document.member("notes", of: root, in: row),
            let position = document.member("outcome_note", of: root, in: row),
            let index = document.integer(position, from: row)
        else { return nil }
        return reason?(row.copy(document[notes].range), Int(clamping: index))
    }

    /// Appends a value as a text. True when it was cut.
    private mutating func append(text node: Int, _ row: Span<UInt8>, to output: inout [UInt8])
        -> Bool
    {
        let value: JSONNode = document[node]
        let isJSON: Bool = value.kind != .string
        // Without a copy, where there is nothing to unescape.
        if !value.hasEscapes,
            !isJSON || !(node..<Int(value.next)).contains(where: { document[$0].hasEscapes }),
            SheetCells.appendUnchanged(
                row.extracting(isJSON ? value.range : value.content), to: &output)
        {
            return false
        }
        text.removeAll(keepingCapacity: true)
        if isJSON {
            appendJSON(node, row)
        } else {
            document.appendUnescaped(node, from: row, to: &text)
        }
        return cells.append(text: text, isJSON: isJSON, to: &output)
    }

    /// Writes JSON into `text` with its characters as they are: many programs send `\u00fc` for `ü`.
    private mutating func appendJSON(_ node: Int, _ row: Span<UInt8>) {
        var copied = document[node].range.lowerBound
        for place in node..<Int(document[node].next) where document[place].hasEscapes {
            text.append(row.extracting(copied..<document[place].range.lowerBound))
            var unescaped: [UInt8] = []
            document.appendUnescaped(place, from: row, to: &unescaped)
            appendString(unescaped)
            copied = document[place].range.upperBound
        }
        text.append(row.extracting(copied..<document[node].range.upperBound))
    }

    private mutating func appendString(_ characters: [UInt8]) {
        text.append(UInt8(ascii: "\""))
        for byte in characters {
            switch byte {
            case 0x09: JSONWriter.appendRaw("\\t", to: &text)
            case 0x0A: JSONWriter.appendRaw("\\n", to: &text)
            case 0x0D: JSONWriter.appendRaw("\\r", to: &text)
            case 0x00..<0x20: text += "\\u00\(Hex.encode([byte]))".utf8
            case UInt8(ascii: "\""), UInt8(ascii: "\\"):
                text.append(UInt8(ascii: "\\"))
                text.append(byte)
            default: text.append(byte)
            }
        }
        text.append(UInt8(ascii: "\""))
    }
}
