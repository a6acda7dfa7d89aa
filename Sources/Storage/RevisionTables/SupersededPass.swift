import Bytes
package import Records
package import SegmentLog

/// One bit for each sequence from 0 on.
package struct SequenceBits: Equatable, Sendable {
    /// Bit `i` of word `w` stands for sequence 64 `w` + `i`.
    package private(set) var words: [UInt64]
    /// Sequences at and after this one have no bit.
    package let end: Sequence

    package init(end: Sequence) {
        self.end = end
        words = [UInt64](repeating: 0, count: Int((end.value + 63) / 64))
    }

    package subscript(sequence: Sequence) -> Bool {
        precondition(sequence < end, "no bit for sequence \(sequence)")
        return words[Int(sequence.value / 64)] >> (sequence.value % 64) & 1 == 1
    }

    mutating func insert(_ sequence: Sequence) {
        words[Int(sequence.value / 64)] |= 1 << (sequence.value % 64)
    }

    /// How many bits are set.
    package var count: Int { words.reduce(0) { $0 + $1.nonzeroBitCount } }
}

/// Finds which events below a cut are superseded: a later revision of their unique_id is below the cut
/// too, and its owner's side wrote that, or nobody of it wrote the event either. So the newest revision
/// of the owner's side stays, whatever others wrote later.
///
/// One pass over all tables in the order of keys, in steps; a pure function of the log up to the cut.
/// Rows under the key of a content are a part of a unique_id's, and what follows from them is so.
package struct SupersededPass {
    private let cut: Sequence
    private var rows: MergedRows
    /// Rows of events after the tables that are not taken yet, in the tables' order.
    private var tailRows: ArraySlice<RevisionRow>
    private var bits: SequenceBits
    /// The key that the pass is at, and of its rows below the cut so far the newest of the owner's side
    /// and the newest behind it.
    private var key: RevisionKey?
    private var newest: Sequence?
    private var newestForeign: Sequence?

    /// Throws `.incomplete` unless `tables` cover everything below `cut`, or `tail` has the rows
    /// from their end up to it.
    package init(
        _ tables: IndexTables, tail: SegmentRows? = nil, cut: Sequence, disk: some Disk
    ) throws(IndexFailure) {
        let covered = tail == nil ? cut : min(cut, tables.nextSequence)
        guard let missing = tables.missing(through: covered).first else {
            self.cut = cut
            tailRows = ArraySlice(tail?.rows ?? [])
            tailRows.sort { RowLayout.precedes($0.key, $0.sequence, $1.key, $1.sequence) }
            rows = try MergedRows(
                tables.tables.filter { $0.sequences.lowerBound < cut }, disk: disk)
            bits = SequenceBits(end: cut)
            return
        }
        throw .incomplete(missing.lowerBound)
    }

    /// Handles about `byteBudget` bytes of rows; the bits when all are handled.
    package mutating func step(
        byteBudget: Int, disk: some Disk
    ) throws(IndexFailure) -> SequenceBits? {
        var rowsLeft = max(1, byteBudget / RowLayout.byteCount)
        while !rows.isEmpty {
            guard rowsLeft > 0 else { return nil }
            rowsLeft -= 1
            while let row = tailRows.first,
                RowLayout.precedes(row.key, row.sequence, rows.key, rows.sequence)
            {
                takeTailRow()
            }
            if rows.sequence < cut { take(rows.key, rows.sequence, isForeign: rows.isForeign) }
            try rows.advance(disk: disk)
        }
        while !tailRows.isEmpty { takeTailRow() }
        return bits
    }

    private mutating func takeTailRow() {
        let row = tailRows.removeFirst()
        take(row.key, row.sequence, isForeign: row.isForeign)
    }

    private mutating func take(_ key: RevisionKey, _ sequence: Sequence, isForeign: Bool) {
        if self.key != key { (self.key, newest, newestForeign) = (key, nil, nil) }
        if let newestForeign { bits.insert(newestForeign) }
        if isForeign {
            newestForeign = sequence
        } else {
            if let newest { bits.insert(newest) }
            (newest, newestForeign) = (sequence, nil)
        }
    }
}
