import Bytes
package import Records
package import RevisionTables
package import SegmentLog

/// Measures the column file of a segment that is not written, one block at a time.
package struct ColumnSize {
    private let tables: IndexTables
    private var encoder: SegmentEncoder
    private var directory: ColumnDirectory = .init(digest: .zero)
    private var blockBytes: Int = 0

    package init(first: Sequence, tables: IndexTables, recipe: ColumnRecipe) {
        self.tables = tables
        encoder = SegmentEncoder(first: first, rowLimit: recipe.blockRows)
    }

    /// Takes the entry at `start` of `bytes`. A link that the index cannot give is left out.
    package mutating func append(
        _ header: EntryHeader, in bytes: Span<UInt8>, at start: Int, disk: some Disk
    ) throws(EntryDefect) {
        let tables = tables
        do throws(SegmentEncoder.Failure) {
            try encoder.append(header, in: bytes, at: start, tables, mayRevisionsRestart: false) {
                (key: RevisionKey, end: Sequence) throws(IndexFailure) -> Sequence? in
                try? tables.previous(of: key, before: min(end, tables.nextSequence), disk: disk)
            }
        } catch {
            if case .entry(let defect) = error { throw defect }
        }
        countFinishedBlocks()
    }

    /// Returns the size of the file.
    package mutating func finish() -> Int {
        encoder.finishBlock(before: encoder.nextSequence, tables)
        countFinishedBlocks()
        return blockBytes + directory.encoded.count
    }

    private mutating func countFinishedBlocks() {
        for block in encoder.finished {
            directory.blocks.append(block.header)
            blockBytes += block.bytes.count
        }
        encoder.finished.removeAll()
    }
}
