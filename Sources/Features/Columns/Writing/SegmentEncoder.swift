import Bytes
import Compression
import Records
import RevisionTables
import SegmentLog

// Invariant: whatever has a row in the revision index links to the previous row of its unique_id.
// Late starts stand outside that chain.

/// Turns the entries of one segment into blocks.
///
/// Half of the work is looking up previous revisions. Revision 1 needs none until the log's first
/// expiry or `drop-damaged`. After that it may follow revisions that a node still has or gets back.
///
/// Stubs have rows too: they compress to about 2 bytes each, and let a sequence give its row directly.
/// No totals are stored, because later revisions, erasures and a reader's scope would each have to be
/// subtracted.
struct SegmentEncoder {
    enum Failure: Error {
        case entry(EntryDefect)
        case index(IndexFailure)
    }

    private let rowLimit: Int
    /// Everything before it is encoded.
    private(set) var nextSequence: Sequence
    /// The current revision of each unique_id from `mappedFrom` on.
    private(set) var newest: [RevisionKey: Sequence] = [:]
    private var mappedFrom: Sequence
    private var open: BlockBuilder?
    /// The caller takes them out.
    var finished: [EncodedBlock] = []

    init(first: Sequence, rowLimit: Int) {
        self.rowLimit = rowLimit
        (nextSequence, mappedFrom) = (first, first)
    }

    var heldBytes: Int { newest.capacity * 25 + (open?.heldBytes ?? 0) }

    /// The block that is not finished yet.
    func snapshot() -> EncodedBlock? { open?.encode(Zstandard()) }

    /// Takes the entry at `start` of `bytes`. After a failure it can be passed again.
    ///
    /// `findPrevious` returns the current revision of a key before a sequence.
    mutating func append(
        _ header: EntryHeader, in bytes: Span<UInt8>, at start: Int, _ tables: IndexTables,
        mayRevisionsRestart: Bool,
        findPrevious: (RevisionKey, Sequence) throws(IndexFailure) -> Sequence?
    ) throws(Failure) {
        var records = StoredRecords(header, at: start)
        while true {
            let stored: StoredRecords.Stored?
            do { stored = try records.next(bytes) } catch { throw .entry(error) }
            guard let stored else { break }
            let sequence: Sequence = records.sequence
            guard sequence >= nextSequence, let key = Self.key(of: stored, bytes, tables.seed)
            else {
                continue
            }
            if open?.hasRoom(for: sequence, rowLimit: rowLimit) == false {
                finishBlock(before: sequence, tables)
            }
            let isLateStart = stored.isLateStart
            var previous: Sequence? = isLateStart ? nil : newest[key]
            if previous == nil, !isLateStart, mayRevisionsRestart || !Self.isFirstRevision(stored) {
                do { previous = try findPrevious(key, mappedFrom) } catch { throw .index(error) }
            }
            if open == nil { open = BlockBuilder(first: sequence, seed: tables.seed) }
            open?.link(sequence, to: previous)
            if isLateStart { open?.supersede(sequence) } else { newest[key] = sequence }
            if case .record(let record) = stored {
                open?.append(record, in: bytes, recordedAt: records.recordedAt)
            }
            nextSequence = sequence.advanced(by: 1)
        }
        nextSequence = max(nextSequence, header.nextSequence)
    }

    private static func isFirstRevision(_ stored: StoredRecords.Stored) -> Bool {
        switch stored {
        case .record(let record): record.revision == Revision(1)
        case .stub(.compacted(_, _, _, let revision, _, _)): revision == Revision(1)
        case .stub, .pruned: false
        }
    }

    /// Also forgets the unique_ids so far, if the tables have them.
    mutating func finishBlock(before sequence: Sequence, _ tables: IndexTables) {
        if let block = snapshot() { finished.append(block) }
        open = nil
        if tables.nextSequence >= sequence { (newest, mappedFrom) = ([:], sequence) }
    }

    /// nil for what has no row in the index.
    private static func key(
        of stored: StoredRecords.Stored, _ bytes: Span<UInt8>, _ seed: RevisionKey.Seed
    ) -> RevisionKey? {
        switch stored {
        case .record(let record) where record.resource == .auditEvent:
            return RevisionKey(bytes, record.uniqueID, seed: seed)
        case .stub(.compacted(_, _, _, _, let uniqueID, _)):
            return RevisionKey(uniqueID.span, 0..<uniqueID.count, seed: seed)
        case .record, .stub, .pruned: return nil
        }
    }
}

extension IndexTables {
    /// The current revision of `key` before `end`.
    func previous(
        of key: RevisionKey, before end: Sequence, disk: some Disk
    ) throws(IndexFailure) -> Sequence? {
        var blocks = BlockReader(disk)
        var found: Sequence?
        try visit(key, in: .zero..<end, .newestFirst, &blocks) { row in
            if !row.isLateStart { found = row.sequence }
            return found == nil
        }
        return found
    }
}
