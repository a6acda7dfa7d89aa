import Bytes

/// Names for the columns of a file, as `--columns` takes them.
package enum ColumnNames: Equatable, Sendable {
    /// A parameter for each column, in order; nil for one that is left out.
    case inOrder([String?])
    /// The column of a parameter, by the name in the file's header.
    case of([String: String])

    /// Reads `unique_id,script_name,,start_time` or `unique_id=ID,start_time=Begin`.
    package init(
        _ text: String, _ parameters: [EventParameter]
    ) throws(UnreadableFile) {
        let parts = text.split(ascii: ",", omittingEmptySubsequences: false).map { part in
            part.split(ascii: "=", maxSplits: 1, omittingEmptySubsequences: false)
        }
        func parameter(_ name: String) throws(UnreadableFile) -> String {
            if let found = Self.parameter(name, parameters) { return found }
            throw UnreadableFile("unknown parameter \(name)")
        }
        guard parts.contains(where: { $0.count == 2 }) else {
            var names: [String?] = []
            for part in parts {
                let name = ColumnKey(part[0]).text.isEmpty ? nil : try parameter(part[0])
                if let name, names.contains(name) {
                    throw UnreadableFile("\(name) is listed twice")
                }
                names.append(name)
            }
            self = .inOrder(names)
            return
        }
        var columns: [String: String] = [:]
        for part in parts where !part[0].isEmpty {
            let column = part.count == 2 ? part[1] : part[0]
            // People write it the other way round, too.
            if Self.parameter(part[0], parameters) == nil,
                let name = Self.parameter(column, parameters)
            {
                columns[name] = part[0]
            } else {
                columns[try parameter(part[0])] = column
            }
        }
        self = .of(columns)
    }

    /// The parameter that is meant by a column's name.
    fileprivate static func parameter(_ name: String, _ parameters: [EventParameter]) -> String? {
        let key = ColumnKey(name)
        return parameters.first { ColumnKey($0.name) == key }?.name
    }
}

/// A column's name without what people write in different ways: `Unique ID`, `uniqueId` and
/// `Events::unique_id` are the same.
private struct ColumnKey: Equatable {
    let text: String

    init(_ name: String) {
        // FileMaker puts the table in front of a related field.
        let field = name.split(separator: "::").last ?? ""
        text = String(field.lowercased().filter { $0.isLetter || $0.isNumber })
    }
}

/// How the rows of a file are read: what separates cells, and the parameter of each column.
struct TableColumns: Equatable {
    /// Rows among which the header is looked for: titles may stand above it.
    static let headerRows = 20
    private static let separators: [UInt8] = [0x2C, 0x3B, 0x09, 0x7C]

    let separator: UInt8
    /// An index in the parameters; nil for a column that is left out.
    let parameters: [Int?]
    /// Bytes in front of the first event.
    let start: Int
    /// Names of columns that no parameter has.
    var unknown: [String] = []

    /// The columns by the first bytes of a text; nil when no row names them.
    static func find(
        _ text: TextWindow, _ parameters: [EventParameter], _ names: ColumnNames?
    ) throws(UnreadableFile) -> TableColumns? {
        let (stated, start) = statedSeparator(text)
        let keys = keys(parameters, names)
        var best: (columns: TableColumns, names: [String], score: Int)?
        for separator in stated.map({ [$0] }) ?? separators {
            for row in rows(text, separator, start) {
                let found = row.names.map { keys[ColumnKey($0).text] }
                let score = Set(found.compactMap(\.self)).count
                guard score >= 2, score > best?.score ?? 0 else { continue }
                best = (
                    TableColumns(separator: separator, parameters: found, start: row.end),
                    row.names, score
                )
            }
        }
        if case .inOrder(let names)? = names {
            return try inOrder(names, text, parameters, header: best?.columns, stated, start)
        }
        guard let best else { return nil }
        let header = best.names
        if case .of(let named)? = names {
            for (name, column) in named.sorted(by: { $0.key < $1.key })
            where !header.contains(where: { ColumnKey($0) == ColumnKey(column) }) {
                throw lacks(column, header, name)
            }
        }
        var columns = best.columns
        try columns.check(header, parameters)
        return columns
    }

    private static func lacks(
        _ column: String, _ header: [String], _ parameter: String
    ) -> UnreadableFile {
        UnreadableFile(
            "has no column \(column) (found \(list(header))): choose one with --columns "
                + "\(parameter)=NAME")
    }

    /// Names of columns for a message.
    private static func list(_ names: [String]) -> String {
        let more = names.count - ParameterNames.limit
        return names.prefix(ParameterNames.limit).map(\.abbreviated).joined(separator: ", ")
            + (more > 0 ? " and \(more) more" : "")
    }

    /// The parameter that each name of a column means.
    private static func keys(
        _ parameters: [EventParameter], _ names: ColumnNames?
    ) -> [String: Int] {
        var keys: [String: Int] = [:]
        for (place, parameter) in parameters.enumerated() {
            keys[ColumnKey(parameter.name).text] = place
        }
        guard case .of(let columns)? = names else { return keys }
        for name in columns.keys { keys[ColumnKey(name).text] = nil }
        for (name, column) in columns.sorted(by: { $0.key < $1.key }) {
            keys[ColumnKey(column).text] = parameters.firstIndex { $0.name == name }
        }
        return keys
    }

    /// Refuses a header without a column that each event needs, or with two of one parameter.
    private mutating func check(
        _ header: [String], _ parameters: [EventParameter]
    ) throws(UnreadableFile) {
        for (place, parameter) in parameters.enumerated() {
            let columns = zip(header, self.parameters).filter { $0.1 == place }.map(\.0)
            if columns.count > 1 {
                throw UnreadableFile(
                    "has \(columns.count) columns for \(parameter.name) (\(Self.list(columns))): "
                        + "choose one with --columns \(parameter.name)=NAME")
            }
            if columns.isEmpty, parameter.isRequired {
                throw Self.lacks(parameter.name, header, parameter.name)
            }
        }
        unknown = zip(header, self.parameters).filter { $0.1 == nil && !$0.0.isEmpty }.map(\.0)
    }

    // MARK: Without a header

    /// Columns that were named in order; a row that names them too is passed over.
    private static func inOrder(
        _ names: [String?], _ text: TextWindow, _ parameters: [EventParameter],
        header: TableColumns?, _ stated: UInt8?, _ start: Int
    ) throws(UnreadableFile) -> TableColumns {
        if let missing = parameters.first(where: { $0.isRequired && !names.contains($0.name) }) {
            throw UnreadableFile("needs a column \(missing.name), which --columns does not name")
        }
        func distance(_ separator: UInt8) -> Int {
            abs((rows(text, separator, start).first?.names.count ?? 0) - names.count)
        }
        let separator =
            header?.separator ?? stated
            ?? separators.min { distance($0) < distance($1) } ?? separators[0]
        return TableColumns(
            separator: separator,
            parameters: names.map { name in parameters.firstIndex { $0.name == name } },
            start: header?.start ?? start)
    }

    /// What to say where none of the first rows names the columns.
    static func missing(
        _ text: TextWindow, _ parameters: [EventParameter], _ chosen: ColumnNames?
    ) -> UnreadableFile {
        if let count = rowsAboveHeader(text, keys(parameters, chosen)) {
            return UnreadableFile(
                "has \(count) rows above its header, which must be among the first \(headerRows) "
                    + "rows: remove them")
        }
        let searched: String =
            text.bytes.count < EventFile.headBytes
            ? "" : " in its first \(EventFile.headBytes >> 10) KiB, where the header must end"
        let firstRows = separators.compactMap { rows(text, $0, 0).first }
        guard let row = firstRows.max(by: { $0.names.count < $1.names.count }), row.names.count > 1
        else {
            return UnreadableFile(
                "has neither JSON objects nor a table with named columns\(searched)")
        }
        let names = parameters.prefix(row.names.count).map(\.name).joined(separator: ",")
        let cells = row.names.prefix(8).map { $0.count > 20 ? $0.prefix(19) + "…" : $0 }
        return UnreadableFile(
            "has no header row\(searched); the first row is \(cells.joined(separator: " | ")). "
                + "Name all \(row.names.count) columns in order, for example --columns \(names)")
    }

    /// Rows that are not blank above the first one that names columns, in all of the text so far.
    private static func rowsAboveHeader(_ text: TextWindow, _ keys: [String: Int]) -> Int? {
        let (stated, start): (UInt8?, Int) = statedSeparator(text)
        return (stated.map { [$0] } ?? separators).compactMap { separator in
            rows(text, separator, start, limit: .max).firstIndex { row in
                row.names.count > 1
                    && Set(row.names.compactMap { keys[ColumnKey($0).text] }).count > 1
            }
        }.min()
    }

    // MARK: The first rows

    private static func rows(
        _ text: TextWindow, _ separator: UInt8, _ start: Int, limit: Int = headerRows
    ) -> [(names: [String], end: Int)] {
        var reading = TableRows(separator: separator, lineEnd: text.lineEnd)
        // A header that ends differently from the other lines must not swallow the first row.
        reading.acceptsAnyLineEnd = true
        var found: [(names: [String], end: Int)] = []
        var offset = start
        while found.count < limit, offset < text.bytes.count {
            switch reading.read(text.bytes, from: offset, isAtEnd: text.isAtEnd) {
            case .row(let end, _):
                offset = end
                if reading.isBlank(text.bytes) { continue }
                found.append((reading.cells.map { TableRows.text($0, text.bytes) }, end))
            case .broken:
                // A title may have a single quote.
                guard let end = text.endOfLine(from: offset) else { return found }
                offset = end
            case .unfinished: return found
            }
        }
        return found
    }

    /// Excel's first line `sep=;`, and the place behind it.
    private static func statedSeparator(_ text: TextWindow) -> (UInt8?, Int) {
        guard let end = text.endOfLine(from: 0) else { return (nil, 0) }
        let line = text.bytes[..<end].filter { ![0x22, 0x0A, 0x0D, 0x20].contains($0) }
        guard line.count == 5, String(decoding: line[..<4], as: UTF8.self).lowercased() == "sep="
        else { return (nil, 0) }
        return (line[4], end)
    }
}
