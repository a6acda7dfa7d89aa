/// Columns that a log gained after its header was written. `--columns` names them as `column_8`.
enum FurtherColumns {
    /// Columns beyond the header that can be named.
    private static let limit: Int = 64

    static func name(at index: Int) -> String { NotesObject.name(ofColumn: "", at: index) }

    /// The header, with names for the further columns up to the last one in `assignments`.
    static func header(_ header: [String], for assignments: [ColumnAssignment]) -> [String] {
        let keys = Set(header.map { ColumnKey($0) })
        let further: [String] = (header.count..<header.count + limit).map(name)
        let last: Int? = further.lastIndex { name in
            assignments.contains { $0.column == name } && !keys.contains(ColumnKey(name))
        }
        return header + further.prefix(last.map { $0 + 1 } ?? 0)
    }

    /// The width of the widest row, if no name, time or outcome of the longer rows can have moved; otherwise that of the header.
    /// A separator in a text, or a new column in the middle, would have moved the cells after it.
    static func width(of rows: [[String]], under header: [String]) -> Int {
        let width: Int = header.count
        let fitting: [[String]] = rows.filter { $0.count == width }
        let longer: [[String]] = rows.filter { $0.dropFirst(width).contains { !$0.isEmpty } }
        // Once a log has gained a column, it keeps it.
        let later = rows.drop { $0.count <= width }
        guard let widest: Int = longer.map(\.count).max(), widest <= width + limit,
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
}
