/// Columns that a log gained after its header was written. `--columns` names them as `column_8`.
package enum FurtherColumns {
    /// Columns beyond the header that can be named.
    package static let limit: Int = 64

    package static func name(at index: Int) -> String { NotesObject.name(ofColumn: "", at: index) }

    /// The header, with names for the further columns up to the last one in `assignments`.
    static func header(_ header: [String], for assignments: [ColumnAssignment]) -> [String] {
        let keys = Set(header.map { ColumnKey($0) })
        let further: [String] = (header.count..<header.count + limit).map(name)
        let last: Int? = further.lastIndex { name in
            assignments.contains { $0.column == name } && !keys.contains(ColumnKey(name))
        }
        return header + further.prefix(last.map { $0 + 1 } ?? 0)
    }

}
