/// Columns that a log gained after its header was written. `--columns` names them as `column_8`.
enum FurtherColumns {
    private enum Kind { case time, number, status, text }

    /// Columns beyond the header that can be named.
    private static let limit: Int = 64

    static func name(at index: Int) -> String { NotesObject.name(ofColumn: "", at: index) }

    /// The header, with names for the further columns up to the last one in `assignments`.
    static func header(_ header: [String], for assignments: [ColumnAssignment]) -> [String] {
        let named = Set(assignments.map { ColumnKey($0.column) })
            .subtracting(header.map { ColumnKey($0) })
        let further: [String] = (header.count..<header.count + limit).map(name)
        let last: Int? = further.lastIndex { named.contains(ColumnKey($0)) }
        return header + further.prefix(last.map { $0 + 1 } ?? 0)
    }

    /// The width of the widest row if the longer rows only have more at their end; otherwise `width`.
    /// A separator in a text, or a column in the middle, moves cells to columns that have other values.
    static func width(of rows: [[String]], under width: Int) -> Int {
        let fitting: [[String]] = rows.filter { $0.count == width }
        let longer: [[String]] = rows.filter { $0.dropFirst(width).contains { !$0.isEmpty } }
        // Once a log has gained a column, it keeps it.
        let later = rows.drop { $0.count <= width }
        guard let widest: Int = longer.map(\.count).max(), widest <= width + limit,
            longer.count > 1, !later.contains(where: { $0.count == width }),
            !rows.joined().contains(where: { $0.contains(where: \.isNewline) })
        else { return width }
        let areInPlace: Bool = (0..<width).allSatisfy { column in
            let usual = Set(fitting.compactMap { kind(of: $0[column]) })
            return usual.isEmpty || usual.isSuperset(of: longer.compactMap { kind(of: $0[column]) })
        }
        return areInPlace ? widest : width
    }

    /// nil for an empty cell.
    private static func kind(of cell: String) -> Kind? {
        if ForeignTime.isBlank(cell) { return nil }
        if Double(cell) != nil { return .number }
        if CellTime.time(cell) != nil { return .time }
        return StatusWords.isStatus(cell) ? .status : .text
    }
}
