import Bytes
import Records
import RevisionTables
import SegmentLog

/// The columns of a segment without a file, made from its entries as far as reads have needed them.
final class MemorySegment {
    /// Work for each byte of an entry.
    private static let encodingWork: Int = 10

    private let cache: SectionCache
    private var encoder: SegmentEncoder
    /// Of the next entry in the segment's file.
    private var offset: Int
    /// The entries with events.
    private var entries: [(first: Sequence, bytes: Range<Int>)] = []
    private var finished: [ColumnBlock] = []
    /// The encoder's open block, until more entries follow.
    private var snapshot: ColumnBlock?

    init(_ source: SegmentEntrySource, rowLimit: Int, _ cache: SectionCache) {
        self.cache = cache
        encoder = SegmentEncoder(
            first: source.sequences.lowerBound, rowLimit: rowLimit, zstd: cache.zstd)
        offset = source.written.lowerBound
    }

    var nextSequence: Sequence { encoder.nextSequence }

    /// The blocks that exist now; `blocks()` may add one.
    var heldBlocks: [ColumnBlock] { finished + (snapshot.map { [$0] } ?? []) }

    var heldBytes: Int {
        heldBlocks.reduce(encoder.heldBytes + 24 * entries.capacity) { $0 + $1.heldBytes }
    }

    /// The blocks of everything before `nextSequence`.
    func blocks() -> [ColumnBlock] {
        if snapshot == nil { snapshot = encoder.snapshot().map(makeBlock) }
        return heldBlocks
    }

    private func makeBlock(_ encoded: EncodedBlock) -> ColumnBlock {
        ColumnBlock(encoded.header, in: .memory(encoded.bytes), cache)
    }

    /// Encodes entries until `end`, the work limit or a failure. `earlier` has the complete segments
    /// between the tables and this one, the newest first.
    func extend(
        to end: Sequence, from source: SegmentEntrySource, _ view: ColumnView,
        earlier: [MemorySegment], workLimit: Int
    ) {
        let tables: IndexTables = view.tables
        cache.release(snapshot.map { [$0] } ?? [])
        snapshot = nil
        var (window, position): ([UInt8], Int) = ([], 0)
        while nextSequence < end, cache.work < workLimit {
            var header: EntryHeader? = try? EntryHeader(verifying: window.span, at: position)
            if header == nil {
                (window, position) = (source.window(at: offset, disk: cache.disk), 0)
                header = try? EntryHeader(verifying: window.span, at: 0)
            }
            guard let header, append(header, in: window.span, at: position, view, earlier) else {
                break
            }
            position += header.byteCount
        }
        if nextSequence == source.sequences.upperBound, tables.nextSequence >= nextSequence {
            encoder.finishBlock(before: nextSequence, tables)
        }
        finished += encoder.finished.map(makeBlock)
        encoder.finished.removeAll()
    }

    private func append(
        _ header: EntryHeader, in window: Span<UInt8>, at position: Int, _ view: ColumnView,
        _ earlier: [MemorySegment]
    ) -> Bool {
        // After a failure the entry is partly encoded.
        guard header.firstSequence <= nextSequence, nextSequence <= header.nextSequence else {
            return false
        }
        let (disk, tables) = (cache.disk, view.tables)
        do {
            try encoder.append(
                header, in: window, at: position, tables,
                mayRevisionsRestart: view.files.mayRevisionsRestart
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
        cache.work += Self.encodingWork * header.byteCount
        cache.statistics.encodedEntries += 1
        return true
    }

    /// nil if it is not encoded yet, or cannot be read.
    func entry(holding sequence: Sequence, from source: SegmentEntrySource) -> Entry? {
        let index: Int = entries.partitionPoint { $0.first <= sequence }
        guard index > 0 else { return nil }
        let range: Range<Int> = entries[index - 1].bytes
        return try? Entry(
            verifying: source.read(at: range.lowerBound, count: range.count, disk: cache.disk))
    }
}
