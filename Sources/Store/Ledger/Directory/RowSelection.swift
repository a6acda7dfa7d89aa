import Records

/// All rows of a table, or those in any of some groups, in the order of their ids.
package struct RowSelection<Row: IndexedRow>: Sendable {
    private let table: IndexedTable<Row>
    /// nil selects all rows.
    private let groups: [Row.Group]?

    package init(_ table: IndexedTable<Row>, in groups: [Row.Group]?) {
        self.table = table
        self.groups = groups
    }

    /// Visits the selected ids if there are several groups, because they may overlap.
    package var count: Int {
        guard let groups else { return table.rows.count }
        if groups.count == 1 { return table.count(in: groups[0]) }
        return Set(groups.flatMap { table.ids(in: $0) }).count
    }

    package var rows: [Row] { page(limit: table.rows.count) }

    /// Up to `limit` rows that follow `cursor` in the given direction, without the first `skipped` of
    /// them. The cursor's own row need not exist any more.
    package func page(
        after cursor: Row.ID? = nil, skipped: Int = 0, limit: Int, isDescending: Bool = false
    ) -> [Row] {
        guard let groups else {
            let rest: Slice<RowTable<Row>> = allRows(after: cursor, isDescending: isDescending)
            return isDescending
                ? rest.dropLast(skipped).suffix(limit).reversed()
                : Array(rest.dropFirst(skipped).prefix(limit))
        }
        // Whatever the page has of a group is among that group's first `skipped + limit`.
        var ids: Set<Row.ID> = []
        for group in groups {
            let members: GroupIndex<Row.Group, Row.ID>.Members =
                isDescending
                ? table.index.members(of: group, below: cursor).suffix(skipped + limit)
                : table.index.members(of: group, above: cursor).prefix(skipped + limit)
            for member in members { ids.insert(member.row) }
        }
        let ordered: [Row.ID] = isDescending ? ids.sorted(by: >) : ids.sorted()
        return ordered.dropFirst(skipped).prefix(limit).compactMap { table[$0] }
    }

    private func allRows(after cursor: Row.ID?, isDescending: Bool) -> Slice<RowTable<Row>> {
        let rows: RowTable<Row> = table.rows
        guard let cursor else { return rows[rows.startIndex..<rows.endIndex] }
        return isDescending
            ? rows[rows.startIndex..<rows.partitionPoint { $0 < cursor }]
            : rows[rows.partitionPoint { $0 <= cursor }..<rows.endIndex]
    }
}
