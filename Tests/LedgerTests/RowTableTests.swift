import Bytes
import Records
import Testing

@testable import Ledger

/// Chunked tables and selections against plain sorted arrays.
@Suite struct RowTableTests {
    private struct Row: IndexedRow {
        let id: TokenID
        var groups: [Int]
    }

    /// Random inserts, updates and removals, enough to split and empty chunks.
    private func filled(seed: UInt64) -> (table: IndexedTable<Row>, rows: [Row]) {
        var random = RandomSource(seed: seed)
        var table: IndexedTable<Row> = IndexedTable()
        var plain: [TokenID: Row] = [:]
        for _ in 0..<1_500 {
            let row = Row(
                id: TokenID(random.below(900)), groups: [random.below(4), random.below(4)])
            if plain[row.id] == nil {
                table.insert(row)
            } else {
                table.update(row.id) { $0 = row }
            }
            plain[row.id] = row
        }
        for value in UInt64(300)..<600 {
            table.remove(TokenID(value))
            plain[TokenID(value)] = nil
        }
        return (table, plain.values.sorted { $0.id < $1.id })
    }

    @Test(arguments: [1, 2] as [UInt64])
    func `a table has the rows of a sorted array, and the index of a new table`(seed: UInt64) {
        let (table, rows): (IndexedTable<Row>, [Row]) = filled(seed: seed)
        #expect(Array(table.rows) == rows)
        #expect(Array(table.rows.reversed()) == Array(rows.reversed()))
        #expect(rows.allSatisfy { table[$0.id] == $0 })
        #expect(table[TokenID(450)] == nil)
        #expect(table == IndexedTable(table.rows))
        for group in 0...4 {
            let members: [Row] = rows.filter { $0.groups.contains(group) }
            #expect(table.rows(in: group) == members)
            #expect(table.count(in: group) == members.count)
        }
    }

    @Test(arguments: [nil, [], [1], [0, 3]] as [[Int]?], [false, true])
    func `a page is that of the filtered array`(groups: [Int]?, isDescending: Bool) {
        let (table, rows): (IndexedTable<Row>, [Row]) = filled(seed: 3)
        let selection: RowSelection<Row> = RowSelection(table, in: groups)
        var expected: [Row] = rows.filter { row in
            groups?.contains(where: row.groups.contains) ?? true
        }
        #expect(selection.rows == expected)
        #expect(selection.count == expected.count)
        if isDescending { expected.reverse() }
        for skipped in [0, 130, 5_000] {
            let page: [Row] = selection.page(
                skipped: skipped, limit: 50, isDescending: isDescending)
            #expect(page == Array(expected.dropFirst(skipped).prefix(50)))
        }
        for cursor in [TokenID(0), rows[70].id, TokenID(450), TokenID(.max)] {
            let rest: [Row] = expected.filter { isDescending ? $0.id < cursor : $0.id > cursor }
            let page: [Row] = selection.page(after: cursor, limit: 50, isDescending: isDescending)
            #expect(page == Array(rest.prefix(50)))
        }
    }

    @Test func `a search among ten thousand rows visits fewer than twenty`() {
        var table: RowTable<Row> = RowTable()
        for value in UInt64(0)..<10_000 { table.insert(Row(id: TokenID(value), groups: [])) }
        var visited: Int = 0
        let found: RowTable<Row>.Index = table.partitionPoint { id in
            visited += 1
            return id < TokenID(7_777)
        }
        #expect(table[found].id == TokenID(7_777))
        #expect(visited < 20)
    }
}
