package import Records
package import RevisionTables
package import SegmentLog
package import Transparency

/// Background work on the files that the log writer does not write. The `Replica` schedules the
/// tasks, and one thread runs them in order. Each task is bounded.
package enum MaintenanceTask: Equatable, Sendable {
    /// A sealed, committed segment goes to the archive.
    case archive(SealedSegment)
    /// Rewrites the damaged state table of an archived segment.
    case storeState(StateTableFile)
    /// Finds the chunks of the file that do not match their digests.
    ///
    /// `isResumed`: good ones may be what another process was writing when it was killed, in the
    /// page cache and not on the disk; they are written again.
    case survey(file: String, ChunkDigests, isResumed: Bool)
    /// Prepares to fetch these segments, by deleting fetched files of their earlier generations.
    case resumeFetching([SegmentDescriptor])
    /// Writes verified bytes of an archived segment, creating the file if needed. A file of a
    /// takeover is durable only after a survey without bad chunks.
    case store(file: String, offset: Int, [UInt8])
    /// Deletes these segments at once to free disk space. The fetched one has their entries.
    case giveUp([SegmentDescriptor], for: SegmentDescriptor)
    /// Replaces this node's log with a peer's archive. The segments are already on this disk, the
    /// fetched ones under separate names. This node's index may still have rows of the `erased`
    /// events.
    case install(Manifest, StateTableFile, erased: [Sequence])
    /// Rewrites the offset index of an archived segment after its file was repaired.
    case describe(SegmentDescriptor, after: SegmentDescriptor?)
    /// One step of a merge of index tables, the one that is under way or the next.
    case mergeIndex
    /// Like `mergeIndex`, but the next merge drops the rows of expired and erased events.
    case purgeIndex
    /// Like `mergeIndex`, but the next merge converts a table from wide rows to short ones.
    case shortenIndex
    /// Deletes the files of index tables that were merged and are no longer in use.
    case removeTables([String])
    /// Verifies chunks of an archived segment against their digests. An audit follows the last
    /// chunk, or a bad one.
    case scrub(SegmentDescriptor, after: SegmentDescriptor?, chunks: Range<Int>)
    /// The events of a segment, and the tree's files, are compared with the tree's root. nil: only
    /// the files' part after the archive.
    case audit(SegmentDescriptor?)
    /// An audit of a file that is about to be repaired or replaced. It reports edits only.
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

    /// Whether it is a step of writing an index table from others.
    package var isIndexStep: Bool {
        self == .mergeIndex || self == .purgeIndex || self == .shortenIndex
    }
}

/// A segment whose SEAL is applied.
package struct SealedSegment: Equatable, Sendable {
    package let header: SegmentHeader
    /// Bytes of the file.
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
    /// The manifest as it is on disk now, and the index table of the segment that was added; nil
    /// when it has no events.
    case archived(Manifest, IndexTable?)
    case surveyed(file: String, bad: [Int])
    /// The sizes of the files that already exist for the segments to fetch, keyed by name.
    case foundFetched([String: Int])
    case stored(file: String)
    /// There was no room for the bytes of a `store`.
    case notStored(file: String)
    case gaveUp([SegmentDescriptor])
    /// The log on disk was replaced, or is about to be, so all files must be reopened.
    case installed
    /// Fetched segments contradict the tree, first at this event. Those that do are removed, and the
    /// archive is unchanged.
    case refusedFetched(Alteration)
    /// Fetched segments have another entry in place of a committed one. The log is unchanged.
    case fetchedDiverges
    /// The index merge needs more steps.
    case merging
    /// A merge is finished, and its inputs are not removed yet; nil when there is none to do, or no
    /// room for it.
    case merged(IndexTable?)
    /// The disk has no space for a purge's next table, which needs `byteCount` bytes.
    case notPurged(byteCount: Int)
    /// The segment was checked up to, but not including, chunk `through`.
    case scrubbed(SegmentDescriptor, through: Int, byteCount: Int, isGood: Bool, AuditResult)
    case audited(AuditResult)
    case tree(TreeReport)
    case compaction(CompactionTaskReport)
    /// The segments that a `CompressionTask` got to, in its order.
    case compressed([StoredSegment])
    case columns([ColumnOutcome])
    case done

    /// Whether the task may have removed files that others have open.
    package var mayRemoveFiles: Bool {
        switch self {
        case .compaction(.made), .compaction(.failed), .compaction(.swept), .compressed, .done,
            .columns, .gaveUp, .notPurged, .merged:
            true
        default: false
        }
    }
}
