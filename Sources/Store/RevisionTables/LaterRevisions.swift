import Bytes
package import Records
package import SegmentLog

// Invariant: a bit of a table that was passed whole is set if and only if a later revision of the event's unique_id has
// its row in the same table. Late starts are left out on both sides.

/// Tells a thread that asks about many events which of them have a later revision.
///
/// A look-up in the event's own table always finds its key, and costs a block. Tables never change, so one bit an event
/// is remembered of each: a pass over its rows finds them, and goes on a little with each question. Questions about few
/// events cost no more than a few blocks each, and those about many soon cost none.
package final class LaterRevisions<D: Disk> {
    /// Blocks that the pass goes on by for one question.
    private static var blocksPerQuestion: Int { 16 }
    /// Tables that are remembered, those used last.
    private static var keptTables: Int { 64 }

    private struct Pass {
        let table: IndexTable
        var bits: SequenceBits = .init()
        var nextBlock = 0
        /// The row in front of `nextBlock`.
        var last = (RevisionKey(high: 0, low: 0), Sequence.greatest)

        init(_ table: IndexTable) { self.table = table }

        var isWhole: Bool { nextBlock == table.blockCount }

        mutating func advance(_ disk: D) throws(IndexFailure) {
            let end = min(nextBlock + LaterRevisions.blocksPerQuestion, table.blockCount)
            let blocks = try table.blocks(nextBlock..<end, disk: disk)
            let bytes = blocks.span
            for start in stride(from: 0, to: bytes.count, by: BlockLayout.byteCount) {
                let block = TableBlock(bytes, at: start, of: table.header)
                for number in 0..<block.rowCount {
                    let row = block.row(number, bytes)
                    guard !row.isLateStart else { continue }
                    if row.key == last.0, last.1 != .greatest { bits.insert(last.1) }
                    last = (row.key, row.sequence)
                }
            }
            nextBlock = end
        }
    }

    private let disk: D
    private var blocks: BlockReader<D>
    /// Used last at the end.
    private var passes: [Pass] = []

    package init(disk: D) {
        self.disk = disk
        blocks = BlockReader(disk)
    }

    /// Whether a revision of `key` is among the events behind `sequence` and before `end`. Late starts
    /// do not count, and `sequence` must not be one.
    package func isFollowed(
        _ key: RevisionKey, _ sequence: Sequence, before end: Sequence, _ tables: IndexTables
    ) throws(IndexFailure) -> Bool {
        guard !tables.hasGap else { throw .incomplete(tables.nextSequence) }
        for table in tables.tables.reversed() where table.sequences.upperBound > sequence {
            let later = sequence.advanced(by: 1)..<max(end, sequence.advanced(by: 1))
            let wanted = later.clamped(to: table.sequences)
            guard !wanted.isEmpty else { continue }
            if table.sequences.contains(sequence), !tables.expired.overlaps(table.sequences) {
                let isThere = try isFollowed(sequence, in: table, of: tables)
                guard isThere != false else { return false }
                if isThere == true, wanted.upperBound == table.sequences.upperBound { return true }
            }
            var isFound = false
            try table.visit(key, in: wanted, .newestFirst, &blocks) { row in
                isFound = !row.isLateStart && !tables.expired.contains(row.sequence)
                return !isFound
            }
            if isFound { return true }
        }
        return false
    }

    /// nil while the table was not passed whole.
    private func isFollowed(
        _ sequence: Sequence, in table: IndexTable, of tables: IndexTables
    ) throws(IndexFailure) -> Bool? {
        if passes.last?.table !== table {
            if let known = passes.firstIndex(where: { $0.table === table }) {
                passes.append(passes.remove(at: known))
            } else {
                passes.removeAll { pass in !tables.tables.contains { $0 === pass.table } }
                if passes.count == Self.keptTables { passes.removeFirst() }
                passes.append(Pass(table))
            }
        }
        let last = passes.count - 1
        if !passes[last].isWhole { try passes[last].advance(disk) }
        return passes[last].isWhole ? passes[last].bits[sequence] : nil
    }
}
