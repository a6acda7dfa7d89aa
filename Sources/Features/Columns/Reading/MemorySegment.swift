import Bytes
import Records
import RevisionTables
import SegmentLog

/// The columns of a segment without a file, made from its entries as far as reads have needed them.
///
/// Making them costs about one scan of the segment. A count scans instead if the segments that it would
/// have to build outnumber its own by more than eight, or need more than 3/8 of the columns' memory.
/// Old segments give way to newer ones, and each step of a compaction drops them all.
struct MemorySegment {
    /// Work for each byte of an entry.
    private static let encodingWork: Int = 10

    private let firstSequence: Sequence
    private var encoder: SegmentEncoder
    /// Byte offset of the next entry in the segment's file.
    private var offset: Int
    /// The entries with events.
    private var entries: [(first: Sequence, bytes: Range<Int>)] = []
    private var finished: [StoredBlock] = []
    /// The encoder's open block, until more entries follow.
    private var snapshot: StoredBlock?

    init(_ source: SegmentEntrySource, rowLimit: Int) {
        firstSequence = source.sequences.lowerBound
        encoder = SegmentEncoder(first: firstSequence, rowLimit: rowLimit)
        offset = source.written.lowerBound
    }

    var nextSequence: Sequence { encoder.nextSequence }
    var sequences: Range<Sequence> { firstSequence..<nextSequence }

    /// The blocks that exist now; `blocks` may add one.
    var heldBlocks: [StoredBlock] { finished + (snapshot.map { [$0] } ?? []) }

    var heldBytes: Int {
        heldBlocks.reduce(encoder.heldBytes + 24 * entries.capacity) { $0 + $1.heldBytes }
    }

    /// The blocks of everything before `nextSequence`.
    mutating func blocks(_ loader: SectionLoader) -> SegmentBlocks {
        if snapshot == nil, let open = encoder.snapshot() {
            snapshot = loader.register(open.header, in: .memory(open.bytes))
        }
        return SegmentBlocks(sequences: sequences, blocks: heldBlocks)
    }

    /// Encodes entries until `end`, the work limit or a failure. `earlier` has the complete segments
    /// between the tables and this one, the newest first.
    mutating func extend(
        to end: Sequence, from source: SegmentEntrySource, _ read: BlockRead,
        earlier: [MemorySegment]
    ) {
        let tables: IndexTables = read.view.tables
        read.loader.release(snapshot.map { [$0] } ?? [])
        snapshot = nil
        var (window, position): ([UInt8], Int) = ([], 0)
        while nextSequence < end, read.loader.work < read.workLimit {
            var header: EntryHeader? = try? EntryHeader(verifying: window.span, at: position)
            if header == nil {
                (window, position) = (source.window(at: offset, disk: read.loader.disk), 0)
                header = try? EntryHeader(verifying: window.span, at: 0)
            }
            guard let header, append(header, in: window.span, at: position, read, earlier) else {
                break
            }
            position += header.byteCount
        }
        if nextSequence == source.sequences.upperBound, tables.nextSequence >= nextSequence {
            encoder.finishBlock(before: nextSequence, tables)
        }
        finished += encoder.finished.map { read.loader.register($0.header, in: .memory($0.bytes)) }
        encoder.finished.removeAll()
    }

    private mutating func append(
        _ header: EntryHeader, in window: Span<UInt8>, at position: Int, _ read: BlockRead,
        _ earlier: [MemorySegment]
    ) -> Bool {
        // After a failure the entry is partly encoded.
        guard header.firstSequence <= nextSequence, nextSequence <= header.nextSequence else {
            return false
        }
        let (disk, tables) = (read.loader.disk, read.view.tables)
        do {
            try encoder.append(
                header, in: window, at: position, tables,
                mayRevisionsRestart: read.view.files.mayRevisionsRestart
            ) {
                (key: RevisionKey, end: Sequence) throws(IndexFailure) -> Sequence? in
                for segment in earlier {
                    if let found = segment.encoder.newest[key] { return found }
                }
                return try tables.previous(of: key, before: end, disk: disk)
            }
        } catch { return false }
        if header.recordCount > 0 {
            entries.append((header.firstSequence, offset..<offset + header.byteCount))
        }
        offset += header.byteCount
        read.loader.work += Self.encodingWork * header.byteCount
        read.loader.statistics.encodedEntries += 1
        return true
    }

    /// The entry's offsets in the segment; nil if it is not encoded yet.
    func entryRange(holding sequence: Sequence) -> Range<Int>? {
        let index: Int = entries.partitionPoint { $0.first <= sequence }
        return index > 0 && sequence < nextSequence ? entries[index - 1].bytes : nil
    }
}
