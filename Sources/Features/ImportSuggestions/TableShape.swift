import EventFiles

/// Guesses the separator of a table, its header and its first rows of runs, by where the dates are.
struct TableShape {
    /// Rows that are looked at.
    private static let sampleRows: Int = 200
    /// Columns that are considered for a parameter. Further ones can only go into notes.
    static let columnLimit: Int = 256

    let separator: UInt8
    /// The header row, extended with names for the further columns.
    let header: TableSample.Row?
    /// The offset after the rows above the first one with a date; nil if there are none.
    let bodyStart: Int?
    /// The offset at which the first row with a date can begin.
    let firstRowStart: Int
    /// The sampled rows with a date. They have the same number of cells, and there is at least one.
    let rows: [[String]]
    /// The columns that later rows have beyond those in the file's header.
    let further: Range<Int>
    /// Warnings about rows with more cells than the header.
    private(set) var warnings: [String] = []

    /// nil if no rows have a date.
    init?(_ sample: TableSample) {
        var best: (separator: UInt8, all: [TableSample.Row], dated: [Int], width: Int)?
        var bestScore = (0, 0, 0)
        for allowsNumbers in [false, true] where best == nil {
            for separator in sample.separators {
                let all: [TableSample.Row] = sample.rows(separator, limit: Self.sampleRows)
                let dated: [Int] = all.indices.filter { index in
                    all[index].cells.prefix(Self.columnLimit).contains {
                        CellTime.time($0) != nil && (allowsNumbers || !CellTime.isNumber($0))
                    }
                }
                for (width, rows) in Dictionary(grouping: dated, by: { all[$0].cells.count }) {
                    // A header counts for more than many rows: later ones may have gained a cell.
                    let hasHeader =
                        width > 2 && rows[0] == 1 && dated[0] == 1 && all[0].cells.count == width
                    let score = (hasHeader ? 1 : 0, rows.count, width)
                    if score > bestScore {
                        (best, bestScore) = ((separator, all, rows, width), score)
                    }
                }
            }
        }
        guard let best else { return nil }
        separator = best.separator
        let dated: [[String]] = best.dated.map { best.all[$0].cells }
        let above: TableSample.Row? = Self.header(
            among: best.all[..<best.dated[0]], width: best.width)
        // A row with a mistake in its date is no header, and must not be skipped.
        let isData: Bool = above?.cells.count == best.width && Self.isRun(above?.cells ?? [], dated)
        firstRowStart = above?.end ?? sample.start
        bodyStart = isData ? nil : above?.end
        guard let above, above.cells.count == best.width, !isData else {
            (header, rows, further) = (nil, dated, best.width..<best.width)
            return
        }
        let body: [[String]] = best.all.indices[best.dated[0]...].filter {
            best.dated.contains($0) || best.all[$0].cells.count > best.width
        }.map { best.all[$0].cells }
        let width: Int = Self.width(of: body, under: above.cells)
        further = best.width..<width
        header = TableSample.Row(
            cells: above.cells + further.map(FurtherColumns.name), end: above.end)
        rows =
            further.isEmpty
            ? dated : body.map { Array(($0 + Array(repeating: "", count: width)).prefix(width)) }
        let below = best.all[best.dated[0]...]
        let later = below.drop { $0.cells.count <= width }
        if let first = further.first {
            warnings = [
                "Later rows have more cells than the header has names. These are taken as new columns at the end, from \(FurtherColumns.name(at: first)) on."
            ]
        } else if later.count > 1, later.allSatisfy({ $0.cells.count > width }),
            let first = later.first, first.cells.dropFirst(width).contains(where: { !$0.isEmpty })
        {
            let line = sample.line(at: best.all[later.startIndex - 1].end)
            warnings = [
                "From line \(line) on, rows have \(first.cells.count) cells instead of \(width), and are refused because cells may have moved. If the log's columns changed there, copy these rows into a second file, under a header that names their cells, and import it with the same job's name."
            ]
        }
    }

    /// The width of the widest row, if no name, time or outcome of the longer rows can have moved; otherwise that of the header.
    /// A separator in a text, or a new column in the middle, would have moved the cells after it.
    private static func width(of rows: [[String]], under header: [String]) -> Int {
        let width: Int = header.count
        let fitting: [[String]] = rows.filter { $0.count == width }
        let longer: [[String]] = rows.filter { $0.dropFirst(width).contains { !$0.isEmpty } }
        // Once a log has gained a column, it keeps it.
        let later = rows.drop { $0.count <= width }
        guard let widest: Int = longer.map(\.count).max(), widest <= width + FurtherColumns.limit,
            longer.count > 1, !later.contains(where: { $0.count == width })
        else { return width }
        func isInPlace(_ column: Int) -> Bool {
            let usual = Set(fitting.map { $0[column] })
            return longer.map { $0[column] }.allSatisfy { cell in
                !cell.isEmpty && Double(cell) == nil && Bool(cell.lowercased()) == nil
                    && (usual.contains(cell)
                        || CellTime.time(cell) != nil && usual.contains { CellTime.time($0) != nil }
                        || StatusWords.isStatus(cell)
                            && usual.contains(where: StatusWords.isStatus))
            }
        }
        // Only figures that go into the notes may stand after the last cell that is known to be in place.
        let doubtful = (0..<width).reversed().prefix { !isInPlace($0) }
        let areFigures: Bool = doubtful.allSatisfy { column in
            let hints = ColumnHints(header[column])
            // A number that identifies something is in place only if it never changes.
            let identifies: Bool = hints.key.hasSuffix("id") || hints.key.hasSuffix("name")
            return !hints.isKnown && (!identifies || Set(rows.map { $0[column] }).count == 1)
                && rows.allSatisfy { $0[column].isEmpty || Double($0[column]) != nil }
        }
        return areFigures ? widest : width
    }

    /// Whether a row has a value of the rows below. A name such as `error` can be a later value by chance.
    private static func isRun(_ cells: [String], _ rows: [[String]]) -> Bool {
        let namesTime: Bool = zip(cells, rows[0]).prefix(columnLimit).contains {
            CellTime.time($1) != nil && ColumnHints($0).isTime
        }
        return cells.indices.contains { column in
            let isName: Bool =
                namesTime || column >= columnLimit || ColumnHints(cells[column]).isKnown
            return !cells[column].isEmpty
                && rows.prefix(isName ? 1 : rows.count).contains { $0[column] == cells[column] }
        }
    }

    /// Titles may stand above the header. Units, comments and rows with a cell more or less may follow it.
    private static func header(
        among head: ArraySlice<TableSample.Row>, width: Int
    ) -> TableSample.Row? {
        let last = head.last?.cells.prefix(columnLimit) ?? []
        let isIrregular = last.count < 3 || last.contains { CellTime.time($0) != nil }
        guard isIrregular || head.last?.cells.count == width else { return head.last }
        // The last row with two known names wins. One may be chance.
        func score(_ row: TableSample.Row) -> (Int, Int) {
            let known: Int = row.cells.prefix(columnLimit).count { ColumnHints($0).isKnown }
            return (known > 1 ? 1 : 0, row.end)
        }
        let best = head.filter { $0.cells.count == width }.max { score($0) < score($1) }
        // A job may write the header each time that it starts.
        return head.first { $0.cells == best?.cells } ?? head.last
    }
}
