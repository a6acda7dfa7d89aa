import Bytes

/// How the rows of a file are read: what separates cells, where they begin and what they mean.
struct TableColumns {
    private struct Header {
        let separator: UInt8
        let row: TableSample.Row
        /// How many of its names are looked for.
        let score: Int
    }

    let separator: UInt8
    /// Bytes in front of the first event.
    let start: Int
    /// Empty if the file has no header.
    let names: [String]
    let layout: TableLayout

    /// How many of the rows above the header have a date among several cells, as titles do not.
    func dataRowsAbove(in sample: TableSample) -> Int {
        sample.rows(separator).filter { $0.end <= start }.count { row in
            row.cells.count { !$0.isEmpty } > 2
                && row.cells.prefix(256).contains {
                    !CellTime.isNumber($0) && CellTime.time($0) != nil
                }
        }
    }

    /// The columns by the first bytes of a text; nil when no row names them.
    static func find(
        _ sample: TableSample, _ options: EventFile.Options
    ) throws(UnreadableFile) -> TableColumns? {
        let header: Header? = header(sample, options)
        let names: [String] = header?.row.cells ?? []
        if case .inOrder(let targets)? = options.columns {
            // A row that names the columns too is skipped.
            return TableColumns(
                separator: header?.separator ?? separator(sample, width: targets.count),
                start: header?.row.end ?? sample.start, names: names,
                layout: try TableLayout(inOrder: targets, header: names, options))
        }
        guard let header else { return nil }
        return TableColumns(
            separator: header.separator, start: header.row.end, names: names,
            layout: try TableLayout(header: names, options))
    }

    private static func header(_ sample: TableSample, _ options: EventFile.Options) -> Header? {
        let wanted: Set<ColumnKey> = wantedKeys(options)
        let minimum: Int = needsOneColumn(options) ? 1 : 2
        var best: Header?
        for separator in sample.separators {
            for row in sample.rows(separator) {
                let score: Int = wanted.intersection(row.cells.map { ColumnKey($0) }).count
                guard score >= minimum else { continue }
                if let best, score <= best.score {
                    // One name does not show the separator: `Start;` is also a name.
                    guard best.score == 1, row.cells.count > best.row.cells.count else { continue }
                }
                best = Header(separator: separator, row: row, score: score)
            }
        }
        return best
    }

    /// The names by which a header is known.
    private static func wantedKeys(_ options: EventFile.Options) -> Set<ColumnKey> {
        var keys: Set<ColumnKey> = Set(options.parameters.map { ColumnKey($0.name) })
        for target in options.assignments.compactMap(\.target) {
            keys.remove(ColumnKey(target.parameter))
        }
        for assignment in options.assignments {
            keys.insert(ColumnKey(assignment.column))
            keys.formUnion(assignment.dateAndTime ?? [])
        }
        return keys
    }

    /// Whether flags supply so much that one name must do for a header.
    private static func needsOneColumn(_ options: EventFile.Options) -> Bool {
        if case .inOrder? = options.columns { return false }
        let needed: [ColumnKey] = options.neededParameters.map { name in
            ColumnKey(options.assignments.first { $0.target?.parameter == name }?.column ?? name)
        }
        return Set(needed).count < 2
    }

    /// The separator that gives the first row `width` cells, or else a later one.
    private static func separator(_ sample: TableSample, width: Int) -> UInt8 {
        func distances(_ separator: UInt8) -> (Int, Int) {
            let all: [Int] = sample.rows(separator).map { abs($0.cells.count - width) }
            return (all.first ?? width, all.min() ?? width)
        }
        return sample.separators.min { distances($0) < distances($1) } ?? sample.separators[0]
    }

    // MARK: Errors

    /// The error for a text whose columns are unknown, with flags that read it if there are any.
    /// `cause`: what `find` has thrown.
    static func error(
        _ sample: TableSample, _ options: EventFile.Options, cause: UnreadableFile?
    ) -> UnreadableFile {
        if sample.isServerLog {
            return UnreadableFile(
                "is a log of FileMaker Server: read its folder with "
                    + "`daybook collect filemaker LOG-FOLDER`")
        }
        if sample.rows(0x2C, limit: 1).contains(where: { ExportRows.isAdministrative($0.cells) }) {
            return UnreadableFile(
                "is an export of administrative events, which cannot be appended: only "
                    + "`daybook restore` brings back users, tokens and settings")
        }
        if cause == nil, let count: Int = rowsAboveHeader(sample, options) {
            return UnreadableFile(
                "has \(count) rows above its header, which must be among the first "
                    + "\(TableSample.headerRows) rows: remove them")
        }
        let guess: ColumnGuess? = ColumnGuess(sample, options)
        var reason: String? = cause?.description
        if reason == nil, let header: TableSample.Row = guess?.header {
            do throws(UnreadableFile) {
                _ = try TableLayout(header: header.cells, options)
            } catch {
                reason = error.description
            }
        }
        let searched: String =
            sample.text.bytes.count < EventFile.headBytes
            ? "" : " in its first \(EventFile.headBytes >> 10) KiB, where the header must end"
        guard let text: String = reason ?? withoutHeader(sample, guess, searched) else {
            return UnreadableFile(
                "has neither JSON objects nor a table with named columns\(searched)")
        }
        if let guess, let flags = guess.flags() {
            return UnreadableFile(text, suggestion: flags, doubts: guess.doubts())
        }
        if guess == nil, let fault: String = sample.firstFault {
            return UnreadableFile(
                "\(text). \(fault). Put such a cell in quotes, and double the quotes in it")
        }
        let times: String =
            guess == nil ? "No column of its first rows has dates that Daybook can read. " : ""
        return UnreadableFile("\(text). \(times)See `daybook append --help` for naming columns")
    }

    /// nil if the text is no table.
    private static func withoutHeader(
        _ sample: TableSample, _ guess: ColumnGuess?, _ searched: String
    ) -> String? {
        let separators: [UInt8] = guess.map { [$0.separator] } ?? sample.separators
        let firstRows: [[String]] = separators.compactMap { sample.rows($0, limit: 1).first?.cells }
        guard let row: [String] = firstRows.max(by: { $0.count < $1.count }),
            row.count > 1 || guess != nil
        else { return nil }
        let cells: [String] = row.prefix(8).map { $0.count > 20 ? String($0.prefix(19)) + "…" : $0 }
        return "has no header row with the names of parameters\(searched); the first row is "
            + cells.joined(separator: " | ")
    }

    /// Rows that are not blank above the first one that names columns, in all of the text so far.
    private static func rowsAboveHeader(_ sample: TableSample, _ options: EventFile.Options) -> Int?
    {
        let wanted: Set<ColumnKey> = wantedKeys(options)
        return sample.separators.compactMap { separator in
            sample.rows(separator, limit: .max).firstIndex { row in
                row.cells.count > 1
                    && wanted.intersection(row.cells.map { ColumnKey($0) }).count > 1
            }
        }.min()
    }
}
