import Records

@testable import RevisionTables

/// A block of a short index table is refused, or all its rows can be read and are within the table.
enum IndexTarget {
    /// `input` is the block's four bytes of counts, then its keys and rows.
    static func run(_ input: [UInt8]) {
        let header = TableHeader(
            sequences: Sequence(7)..<Sequence(60_000), level: 0, rewrite: 0,
            seed: RevisionKey.Seed(0), contentsFrom: Sequence(7), capacity: RowCounts(),
            format: .short)
        var bytes = [UInt8](repeating: 0, count: BlockLayout.byteCount)
        for (offset, byte) in input.prefix(BlockLayout.numberOffset).enumerated() {
            bytes[offset < 4 ? BlockLayout.countOffset + offset : offset - 4] = byte
        }
        let block = TableBlock(bytes.span, at: 0, of: header)
        guard block.isValid(bytes.span, for: header.sequences) else { return }
        for number in 0..<block.rowCount {
            let sequence = block.row(number, bytes.span).sequence
            precondition(header.sequences.contains(sequence), "a row of event \(sequence)")
        }
    }
}
