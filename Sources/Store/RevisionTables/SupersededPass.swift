package import Records
package import SegmentLog

/// Finds which events below a cut are superseded: a later revision of their unique_id is below the cut
/// too, and its owner's side wrote that, or nobody of it wrote the event either. So the newest revision
/// of the owner's side stays, whatever others wrote later. A late start is always superseded, and
/// supersedes nothing.
///
/// One pass over all tables in the order of keys, in steps; a pure function of the log up to the cut.
/// Rows under the key of a content are a part of a unique_id's, and what follows from them is so.
package struct SupersededPass {
    private var rows: RowPass
    private var bits: SequenceBits = .init()
    /// The key that the pass is at, and of its rows below the cut so far the newest of the owner's side
    /// and the newest behind it.
    private var key: RevisionKey?
    private var newest: Sequence?
    private var newestForeign: Sequence?

    /// Throws like `RowPass`.
    package init(
        _ tables: IndexTables, tail: SegmentRows? = nil, cut: Sequence, disk: some Disk
    ) throws(IndexFailure) {
        rows = try RowPass(tables, tail: tail, cut: cut, disk: disk)
    }

    /// Handles about `byteBudget` bytes of rows; the bits when all are handled.
    package mutating func step(
        byteBudget: Int, disk: some Disk
    ) throws(IndexFailure) -> SequenceBits? {
        var next: RowPass = rows
        let isDone: Bool = try next.step(byteBudget: byteBudget, disk: disk) { take($0) }
        rows = next
        return isDone ? bits : nil
    }

    private mutating func take(_ row: RevisionRow) {
        guard !row.isLateStart else { return bits.insert(row.sequence) }
        if key != row.key { (key, newest, newestForeign) = (row.key, nil, nil) }
        if let newestForeign { bits.insert(newestForeign) }
        if row.isForeign {
            newestForeign = row.sequence
        } else {
            if let newest { bits.insert(newest) }
            (newest, newestForeign) = (row.sequence, nil)
        }
    }
}
