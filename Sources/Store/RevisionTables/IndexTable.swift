import Bytes
package import Records
package import SegmentLog

// Invariants:
// - filter and fences are verified before the value exists; every block is, each time it is read
// - fences never fall; fence n is the upper word of the first key of block n

/// One table of revisions on disk, with what of it is in memory: the filter (2 bytes a key) and
/// the fences (8 bytes a block). It never changes, so that threads may share it.
package final class IndexTable: Sendable, Equatable {
    package let file: String
    let header: TableHeader
    private let filter: [UInt8]
    private let fences: [UInt8]
    private let tag: UInt32

    private init(file: String, header: TableHeader, filter: [UInt8], fences: [UInt8]) {
        self.file = file
        self.header = header
        self.filter = filter
        self.fences = fences
        tag = header.tag
    }

    /// The events that have their rows here, if anywhere.
    package var sequences: Range<Sequence> { header.sequences }
    /// The events whose later revisions have a row for their content too (`ContentRows`).
    package var withContents: Range<Sequence> { header.contentsFrom..<header.sequences.upperBound }
    package var format: TableFormat { header.format }
    package var level: Int { Int(header.level) }
    package var rowCount: Int { header.rowCount }
    package var byteCount: Int { header.fileByteCount }
    package var blockCount: Int { header.blockCount }
    /// Bytes that the table needs in memory.
    package var memoryByteCount: Int { filter.count + fences.count }

    /// Reads and verifies header, filter and fences.
    package static func load(
        _ file: String, disk: some Disk
    ) throws(IndexFailure) -> IndexTable {
        let head = try reading(file) { () throws(DiskError) in
            try disk.read(file, at: 0, count: TableHeader.byteCount)
        }
        guard let header = TableHeader(head.span) else { throw .damaged(file: file, .header) }
        guard let name = TableName(file),
            name == TableName(header.sequences, rewrite: header.rewrite)
        else { throw .damaged(file: file, .name) }
        let size = try reading(file) { () throws(DiskError) in try disk.byteCount(of: file) }
        guard size == header.fileByteCount else {
            throw .damaged(
                file: file, .byteCount(size ?? 0, expected: header.fileByteCount))
        }
        let filter = try reading(file) { () throws(DiskError) in
            try disk.read(file, at: TableHeader.byteCount, count: header.filterByteCount)
        }
        guard filter.count == header.filterByteCount,
            CRC32C.checksum(filter.span) == header.filterChecksum
        else { throw .damaged(file: file, .filter) }
        let fences = try loadFences(file, header, disk)
        return IndexTable(file: file, header: header, filter: filter, fences: fences)
    }

    private static func loadFences(
        _ file: String, _ header: TableHeader, _ disk: some Disk
    ) throws(IndexFailure) -> [UInt8] {
        let region = try reading(file) { () throws(DiskError) in
            try disk.read(
                file, at: header.fencesOffset, count: header.blocksOffset - header.fencesOffset)
        }
        guard region.count == header.blocksOffset - header.fencesOffset,
            CRC32C.checksum(region.span) == header.fencesChecksum
        else { throw .damaged(file: file, .fences) }
        // Not the whole region: behind the fences is padding.
        return region.span.copy(0..<(header.blockCount * 8))
    }

    package static func == (left: IndexTable, right: IndexTable) -> Bool {
        left.header == right.header
    }

    // MARK: Looking up

    /// False when there is surely no row of `key`; true for at most 0.3 % of the keys without one.
    package func mayHold(_ key: RevisionKey) -> Bool {
        let filter = filter
        return FilterLayout.contains(filter.span, key, lineCount: header.lineCount)
    }

    /// Shows the rows of `key` that are of events in `wanted` to `visit` until it returns false.
    package func visit(
        _ key: RevisionKey, in wanted: Range<Sequence>, _ order: RevisionOrder,
        _ blocks: inout BlockReader<some Disk>, _ visit: (RevisionRow) -> Bool
    ) throws(IndexFailure) {
        let wanted = wanted.clamped(to: sequences)
        guard !wanted.isEmpty, mayHold(key) else { return }
        let isFalling = order == .newestFirst
        let bound = isFalling ? wanted.upperBound : wanted.lowerBound
        guard let last = lastBlock(upTo: key.high) else { return }
        var number = try block(of: key, before: bound, upTo: last, &blocks)
        while true {
            let bytes = try blocks.read(number, of: self)
            let block = TableBlock(bytes.span, at: 0, of: header)
            var row = block.rowCount(before: key, bound, bytes.span)
            while isFalling ? row > 0 : row < block.rowCount {
                if isFalling { row -= 1 }
                let found = block.row(row, bytes.span)
                guard found.key == key, wanted.contains(found.sequence), visit(found) else {
                    return
                }
                if !isFalling { row += 1 }
            }
            // All rows of the block on this side are the key's, or none is: the next may have more.
            guard isFalling ? number > 0 : number < last else { return }
            number += isFalling ? -1 : 1
        }
    }

    /// The last block that begins before the row of `key` and `sequence`, or the first of all. No
    /// block behind `last` holds the key.
    private func block(
        of key: RevisionKey, before sequence: Sequence, upTo last: Int,
        _ blocks: inout BlockReader<some Disk>
    ) throws(IndexFailure) -> Int {
        // Blocks between these two begin with the key's upper word.
        var lower = key.high == 0 ? 0 : lastBlock(upTo: key.high - 1) ?? 0
        var upper = last
        if sequence == sequences.upperBound { return upper }
        if sequence == sequences.lowerBound { return lower }
        while lower < upper {
            let middle = (lower + upper + 1) / 2
            let bytes = try blocks.read(middle, of: self)
            let first = TableBlock(bytes.span, at: 0, of: header).order(of: 0, bytes.span)
            if RowLayout.precedes(first.0, first.1, key, sequence) {
                lower = middle
            } else {
                upper = middle - 1
            }
        }
        return lower
    }

    /// The last block whose first key has an upper word of at most `high`.
    private func lastBlock(upTo high: UInt64) -> Int? {
        let fences = fences
        let bytes = fences.span
        var (lower, upper) = (0, header.blockCount)
        while lower < upper {
            let middle = (lower + upper) / 2
            if bytes.littleEndian(UInt64.self, at: middle * 8) <= high {
                lower = middle + 1
            } else {
                upper = middle
            }
        }
        return lower == 0 ? nil : lower - 1
    }

    // MARK: Blocks

    /// The bytes of the blocks, verified.
    package func blocks(
        _ numbers: Range<Int>, disk: some Disk
    ) throws(IndexFailure) -> [UInt8] {
        let bytes = try reading(file) { () throws(DiskError) in
            try disk.read(
                file, at: header.blocksOffset + numbers.lowerBound * BlockLayout.byteCount,
                count: numbers.count * BlockLayout.byteCount)
        }
        guard bytes.count == numbers.count * BlockLayout.byteCount else {
            throw .damaged(file: file, .block(numbers.lowerBound))
        }
        for number in numbers {
            let offset = (number - numbers.lowerBound) * BlockLayout.byteCount
            guard BlockLayout.verify(bytes.span, at: offset, number: number, tag: tag),
                TableBlock(bytes.span, at: offset, of: header).isValid(bytes.span, for: sequences)
            else { throw .damaged(file: file, .block(number)) }
        }
        return bytes
    }
}
