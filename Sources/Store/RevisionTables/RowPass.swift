import Bytes
import Records
import SegmentLog

/// Visits the rows of all events below a cut, by key and then by sequence, in steps.
struct RowPass {
    private let cut: Sequence
    private let expired: ExpiredRows
    private var rows: MergedRows
    /// Rows of events after the tables that are not visited yet, in the tables' order.
    private var tailRows: ArraySlice<RevisionRow>

    /// Throws `.incomplete` unless `tables` cover everything below `cut`, or `tail` has the rows
    /// from their end up to it.
    init(
        _ tables: IndexTables, tail: SegmentRows?, cut: Sequence, disk: some Disk
    ) throws(IndexFailure) {
        let covered: Sequence = tail == nil ? cut : min(cut, tables.nextSequence)
        if let missing = tables.missing(through: covered).first {
            throw .incomplete(missing.lowerBound)
        }
        self.cut = cut
        expired = tables.expired
        tailRows = ArraySlice(tail?.rows ?? [])
        tailRows.sort { RowLayout.precedes($0.key, $0.sequence, $1.key, $1.sequence) }
        rows = try MergedRows(tables.tables.filter { $0.sequences.lowerBound < cut }, disk: disk)
    }

    /// Handles about `byteBudget` bytes of rows; true when all are handled.
    mutating func step(
        byteBudget: Int, disk: some Disk,
        _ visit: (RevisionRow) -> Void
    ) throws(IndexFailure) -> Bool {
        var rowsLeft: Int = max(1, byteBudget / RowLayout.byteCount)
        while !rows.isEmpty {
            guard rowsLeft > 0 else { return false }
            rowsLeft -= 1
            while let row = tailRows.first,
                RowLayout.precedes(row.key, row.sequence, rows.key, rows.sequence)
            {
                visit(row)
                tailRows.removeFirst()
            }
            if rows.sequence < cut, !expired.contains(rows.sequence) {
                visit(rows.row)
            }
            try rows.advance(disk: disk)
        }
        while let row = tailRows.popFirst() { visit(row) }
        return true
    }
}
