package import Records

// Invariant: the index lists each row in exactly the groups that the row names. It is derived from
// the rows, and is neither stored nor sent.

/// A row that is looked up by more than its id.
package protocol IndexedRow: Identifiable, Equatable, Sendable where ID: RandomName {
    associatedtype Group: Comparable, Hashable, Sendable

    var groups: [Group] { get }
}

/// Rows by their ids and by their groups.
package struct IndexedTable<Row: IndexedRow>: Equatable, Sendable {
    package private(set) var rows: RowTable<Row>
    private(set) var index: GroupIndex<Row.Group, Row.ID> = GroupIndex()

    init(_ rows: RowTable<Row> = RowTable()) {
        self.rows = rows
        for row in rows {
            for group in row.groups { index.insert(row.id, into: group) }
        }
    }

    // MARK: Look-ups

    package subscript(id: Row.ID) -> Row? { rows[id] }

    package func count(in group: Row.Group) -> Int { index.members(of: group).count }

    package func hasRow(in group: Row.Group) -> Bool { !index.members(of: group).isEmpty }

    /// In ascending order.
    package func ids(in group: Row.Group) -> [Row.ID] { index.members(of: group).map(\.row) }

    /// In ascending order of ids.
    package func rows(in group: Row.Group, limit: Int = .max) -> [Row] {
        index.members(of: group).prefix(limit).compactMap { rows[$0.row] }
    }

    // MARK: Changes

    /// Traps when the id is there already.
    mutating func insert(_ row: Row) {
        rows.insert(row)
        for group in row.groups { index.insert(row.id, into: group) }
    }

    /// Changes the row with `id`, if there is one.
    mutating func update(_ id: Row.ID, _ change: (inout Row) -> Void) {
        var old: [Row.Group] = []
        var new: [Row.Group] = []
        rows.update(id) { row in
            old = row.groups
            change(&row)
            new = row.groups
        }
        Self.move(id, from: old, to: new, in: &index)
    }

    /// Changes all rows, in their order.
    mutating func updateAll<Failure: Error>(
        _ change: (inout Row) throws(Failure) -> Void
    ) throws(Failure) {
        try rows.updateAll { row throws(Failure) in
            let old: [Row.Group] = row.groups
            try change(&row)
            Self.move(row.id, from: old, to: row.groups, in: &index)
        }
    }

    mutating func remove(_ id: Row.ID) {
        for group in rows.remove(id)?.groups ?? [] { index.remove(id, from: group) }
    }

    private static func move(
        _ id: Row.ID, from old: [Row.Group], to new: [Row.Group],
        in index: inout GroupIndex<Row.Group, Row.ID>
    ) {
        guard old != new else { return }
        for group in old where !new.contains(group) { index.remove(id, from: group) }
        for group in new where !old.contains(group) { index.insert(id, into: group) }
    }
}
