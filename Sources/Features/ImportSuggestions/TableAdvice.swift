import EventFiles

/// Explains why a text cannot be read as a table.
enum TableAdvice {
    /// The error for a text whose columns are unknown, with flags that read it if there are any.
    /// `cause`: the error of `TableColumns.find`.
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
            sample.byteCount < EventFile.headBytes
            ? "" : " in its first \(EventFile.headBytes >> 10) KiB, where the header must end"
        guard let text: String = reason ?? withoutHeader(sample, guess, searched) else {
            return UnreadableFile(
                "has neither JSON objects nor a table with named columns\(searched)")
        }
        if let guess, let suggestion = guess.suggestion() {
            // Added flags do not override an omission, so they would fail in the same way.
            let keys = guess.header?.cells.map { ColumnKey($0) } ?? []
            if let unknown = options.omissions.first(where: { !keys.contains(ColumnKey($0)) }) {
                return UnreadableFile(
                    "\(text). Correct or remove =\(unknown.abbreviated) in --columns")
            }
            return suggestion.error(text)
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
        let wanted: Set<ColumnKey> = TableColumns.wantedKeys(options)
        return sample.separators.compactMap { separator in
            sample.rows(separator, limit: .max).firstIndex { row in
                row.cells.count > 1
                    && wanted.intersection(row.cells.map { ColumnKey($0) }).count > 1
            }
        }.min()
    }
}
