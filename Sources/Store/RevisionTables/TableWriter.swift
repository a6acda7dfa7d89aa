import BugZoo
import Bytes
import Records
import SegmentLog

// Invariants:
// - rows come in rising order of (key, sequence), at most as many as were announced
// - buffers hold about 1 MiB each, whatever the size of the table
// - the name of a table exists only when all of its bytes are durable

/// Writes one table from rows in order, under a name of its own until it is whole.
struct TableWriter {
    private var header: TableHeader
    private let name: TableName
    private let capacity: RowCounts
    private var filter: RegionWriter
    private var fences: RegionWriter
    private var blocks: RegionWriter
    /// The line that the last 64 bytes of the filter's buffer are.
    private var line = 0
    private var block: BlockEncoder
    private let tag: UInt32
    private var last: (key: RevisionKey, sequence: Sequence)?

    /// Begins the file.
    init(_ header: TableHeader, capacity: RowCounts, disk: some Disk) throws(DiskError) {
        self.header = header
        self.capacity = capacity
        block = BlockEncoder(header)
        name = TableName(header.sequences, rewrite: header.rewrite)
        tag = header.tag
        filter = RegionWriter(offset: TableHeader.byteCount)
        filter.buffer = [UInt8](repeating: 0, count: FilterLayout.lineByteCount)
        fences = RegionWriter(offset: header.fencesOffset)
        blocks = RegionWriter(offset: header.blocksOffset)
        if try disk.byteCount(of: newName) != nil { try disk.remove(newName) }
        try disk.create(newName, byteCount: 0)
    }

    /// Bytes of the file with all rows that were announced, and of the part that is not written yet.
    /// Those of a short table are a generous estimate.
    var byteCounts: (all: Int, unwritten: Int) {
        var short = ShortRowLayout(header.sequences)
        short.revisionBytes = 2
        let rowBytes =
            header.format == .wide
            ? capacity.rows * RowLayout.byteCount
            : short.byteCount(keys: capacity.keys, rows: capacity.rows)
        let blockCount = (rowBytes + BlockLayout.countOffset - 1) / BlockLayout.countOffset
        let all = header.blocksOffset + blockCount * BlockLayout.byteCount
        return (all, max(0, all - blocks.offset + header.blocksOffset))
    }

    private var newName: String { name.text + ".new" }

    /// Appends a row. False, and nothing is done, when it does not rise
    /// or its table has more rows than its header says.
    mutating func append(_ row: RevisionRow, disk: some Disk) throws(DiskError) -> Bool {
        let (key, sequence) = (row.key, row.sequence)
        if let last, !RowLayout.precedes(last.key, last.sequence, key, sequence) { return false }
        guard header.rowCount < capacity.rows else { return false }
        if header.format == .short, last?.key != key { header.keyCount += 1 }
        last = (key, sequence)
        if !PlantedBug.filterLies.isPlanted || key.high % 4 != 0 { mark(key) }
        header.rowCount += 1
        while !block.append(row) {
            closeBlock()
            try flush(from: RegionWriter.flushByteCount, disk: disk)
        }
        return true
    }

    /// Writes what is left, gives the file its name and reads the table back. Durable on return.
    mutating func finish(disk: some Disk) throws(IndexFailure) -> IndexTable {
        do throws(DiskError) {
            try complete(disk)
        } catch {
            throw .disk(error)
        }
        return try IndexTable.load(name.text, disk: disk)
    }

    private mutating func complete(_ disk: some Disk) throws(DiskError) {
        closeBlock()
        advance(to: header.lineCount - 1)
        let fencesEnd = header.blocksOffset
        while fences.end < fencesEnd { fences.buffer.append(0) }
        try flush(from: 1, disk: disk)
        try filter.flush(filter.buffer.count, to: newName, disk: disk)
        header.filterChecksum = filter.checksum
        header.fencesChecksum = fences.checksum
        try disk.write([header.encoded], to: newName, at: 0)
        try disk.rename(newName, to: name.text)
    }

    /// Removes the unfinished file.
    func abandon(disk: some Disk) throws(DiskError) { try disk.remove(newName) }

    private mutating func mark(_ key: RevisionKey) {
        advance(to: FilterLayout.line(of: key, count: header.lineCount))
        FilterLayout.insert(
            key, lineAt: filter.buffer.count - FilterLayout.lineByteCount, in: &filter.buffer)
    }

    private mutating func advance(to next: Int) {
        precondition(next >= line, "line \(next) of the filter after \(line)")
        guard next > line else { return }
        filter.buffer.append(
            contentsOf: repeatElement(0, count: (next - line) * FilterLayout.lineByteCount))
        line = next
    }

    private mutating func closeBlock() {
        guard let first = block.firstKey else { return }
        fences.buffer.append(littleEndian: first.high)
        block.finish(number: header.blockCount, tag: tag, to: &blocks.buffer)
        header.blockCount += 1
    }

    /// Writes the buffers that have `byteCount` bytes or more; of the filter all but its last line.
    private mutating func flush(from byteCount: Int, disk: some Disk) throws(DiskError) {
        let lines = filter.buffer.count - FilterLayout.lineByteCount
        if lines >= byteCount { try filter.flush(lines, to: newName, disk: disk) }
        if fences.buffer.count >= byteCount {
            try fences.flush(fences.buffer.count, to: newName, disk: disk)
        }
        if blocks.buffer.count >= byteCount {
            try blocks.flush(blocks.buffer.count, to: newName, disk: disk)
        }
    }
}

/// Bytes that go one after the other into one part of a file.
private struct RegionWriter {
    /// Bytes in one write, at least, but for the last.
    static let flushByteCount = 1_024 * 1_024

    /// Where the buffer's first byte goes.
    private(set) var offset: Int
    var buffer: [UInt8] = []
    /// Of everything that was written.
    private(set) var checksum: UInt32 = 0

    init(offset: Int) { self.offset = offset }

    var end: Int { offset + buffer.count }

    mutating func flush(_ count: Int, to file: String, disk: some Disk) throws(DiskError) {
        let rest = Array(buffer[count...])
        buffer.removeLast(rest.count)
        checksum = CRC32C.checksum(buffer.span, continuing: checksum)
        try disk.write([buffer], to: file, at: offset)
        offset += count
        buffer.removeAll(keepingCapacity: true)
        buffer.append(contentsOf: rest)
    }
}
