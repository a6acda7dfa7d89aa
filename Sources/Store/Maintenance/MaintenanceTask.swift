package import Records
package import RevisionTables
package import SegmentLog
package import Transparency

/// Background work on the files that the log writer does not write. The `Replica` schedules the
/// tasks, and one thread runs them in order. Each task is bounded.
package enum MaintenanceTask: Equatable, Sendable {
    /// Adds a sealed, committed segment to the archive.
    case archive(SealedSegment)
    /// Rewrites the damaged state table of an archived segment.
    case storeState(StateTableFile)
    /// Finds the chunks of the file that do not match their digests.
    ///
    /// With `isResumed`, also rewrites the matching chunks: a killed process may have left them in
    /// the page cache without syncing them to disk.
    case survey(file: String, ChunkDigests, isResumed: Bool)
    /// Prepares to fetch these segments, by deleting fetched files of their earlier generations.
    case resumeFetching([SegmentDescriptor])
    /// Writes verified bytes of an archived segment, creating the file if needed. When copying a
    /// peer's archive, the file is durable only after a `survey` task finds no bad chunks.
    case store(file: String, offset: Int, [UInt8])
    /// Deletes the listed segments now to free disk space. The segment `for`, fetched from a peer,
    /// covers the same entries.
    case giveUp([SegmentDescriptor], for: SegmentDescriptor)
    /// Replaces this node's log with a peer's archive. The segments are already on this disk, the
    /// fetched ones under separate names. This node's index may still have rows of the `erased`
    /// events.
    case install(Manifest, StateTableFile, erased: [Sequence])
    /// Rewrites the offset index of an archived segment after its file was repaired.
    case describe(SegmentDescriptor, after: SegmentDescriptor?)
    /// Runs one step of the current merge of index tables, or starts the next merge.
    case mergeIndex
    /// Like `mergeIndex`, but the next merge drops the rows of expired and erased events.
    case purgeIndex
    /// Like `mergeIndex`, but the next merge converts a table from wide rows to short ones.
    case shortenIndex
    /// Deletes the files of index tables that were merged and are no longer in use.
    case removeTables([String])
    /// Verifies chunks of an archived segment against their digests. After the last chunk or a bad
    /// chunk, also checks the segment against the Merkle tree, as `audit` does.
    case scrub(SegmentDescriptor, after: SegmentDescriptor?, chunks: Range<Int>)
    /// Verifies a segment's events and the Merkle tree files against the tree's root. With nil,
    /// verifies only the part of the tree files that covers unarchived events.
    case audit(SegmentDescriptor?)
    /// Like `audit`, for a segment about to be repaired or replaced, but reports only altered
    /// events.
    case findEdit(SegmentDescriptor)
    /// Saves the reports of repairs that are not in the log yet.
    case storeRepairs([IntegrityReport])
    /// Adds committed entries to the Merkle tree, and reports its roots at the sizes in `roots`.
    /// With `anew`, the tree is rebuilt from the first entry.
    case growTree([Place], roots: [UInt64], anew: Bool)
    /// Records that this log's events differ from those of a majority, whose tree has this root.
    case markDifference(TreeRoot)
    case compaction(CompactionTask)
    case compression(CompressionTask)
    case columns(ColumnTask)

    /// Whether this task merges, purges or converts index tables.
    package var isIndexStep: Bool {
        self == .mergeIndex || self == .purgeIndex || self == .shortenIndex
    }
}

/// A finished segment whose closing SEAL entry is applied, so that it can be archived.
package struct SealedSegment: Equatable, Sendable {
    package let header: SegmentHeader
    /// The size of the segment file in bytes.
    package let byteCount: Int
    /// The Raft terms in the segment. The first may just continue the previous segment's term.
    package let runs: [Manifest.TermRun]
    /// The state snapshot after the segment's SEAL.
    package let state: StateTableFile
    package let indexFormat: TableFormat

    package init(
        header: SegmentHeader, byteCount: Int, runs: [Manifest.TermRun], state: StateTableFile,
        indexFormat: TableFormat
    ) {
        self.header = header
        self.byteCount = byteCount
        self.runs = runs
        self.state = state
        self.indexFormat = indexFormat
    }
}

/// The durable result of a `MaintenanceTask`.
package enum MaintenanceReport: Equatable, Sendable {
    /// A segment was archived. Carries the new manifest and the segment's index table, which is nil
    /// if the segment has no events.
    case archived(Manifest, IndexTable?)
    /// The segment is damaged, or follows one that is. Nothing was written.
    case notArchived(SealedSegment, isDamaged: Bool)
    case surveyed(file: String, bad: [Int])
    /// The sizes of the files that already exist for the segments to fetch, keyed by name.
    case foundFetched([String: Int])
    case stored(file: String)
    /// A `store` task failed for lack of disk space.
    case notStored(file: String)
    case gaveUp([SegmentDescriptor])
    /// The log on disk was replaced, or is about to be, so all files must be reopened.
    case installed
    /// Segments fetched from a peer do not match the Merkle tree, starting at the given event. The
    /// mismatching files were deleted, and the archive is unchanged.
    case refusedFetched(Alteration)
    /// Segments fetched from a peer conflict with a committed entry. The local log is unchanged.
    case fetchedDiverges
    /// The index merge needs more steps.
    case merging
    /// An index merge produced this table; the input tables are not deleted yet. The table is nil
    /// if there was nothing to merge or too little disk space.
    case merged(IndexTable?)
    /// The disk has no space for a purge's next table, which needs `byteCount` bytes.
    case notPurged(byteCount: Int)
    /// The segment was checked up to, but not including, chunk `through`.
    case scrubbed(SegmentDescriptor, through: Int, byteCount: Int, isGood: Bool, AuditResult)
    case audited(AuditResult)
    case tree(TreeReport)
    case compaction(CompactionTaskReport)
    /// The segments that a `CompressionTask` processed, in the order that the task listed them.
    case compressed([StoredSegment])
    case columns([ColumnOutcome])
    case done

    /// Whether the task may have deleted files that other threads still have open.
    package var mayRemoveFiles: Bool {
        switch self {
        case .compaction(.made), .compaction(.failed), .compaction(.swept), .compressed, .done,
            .columns, .gaveUp, .notPurged, .merged:
            true
        default: false
        }
    }
}
