package import Records
package import RevisionTables
package import SegmentLog
package import Transparency

/// Work on files that are not written by the log writer. Decided by the Replica, done in order by one
/// thread, each task bounded.
package enum MaintenanceTask: Equatable, Sendable {
    /// A sealed, committed segment goes to the archive.
    case archive(SealedSegment)
    /// A state table of an archived segment is written again: it was not whole.
    case storeState(StateTableFile)
    /// Which chunks of the file are not what they should be.
    ///
    /// `isResumed`: good ones may be what another process was writing when it was killed, in the
    /// page cache and not on the disk; they are written again.
    case survey(file: String, ChunkDigests, isResumed: Bool)
    /// These segments are about to be fetched: fetched files of their earlier generations go.
    case resumeFetching([SegmentDescriptor])
    /// Verified bytes of an archived segment; the file is made when it is not there. A file of a
    /// takeover is durable only after a survey without bad chunks.
    case store(file: String, offset: Int, [UInt8])
    /// These segments go at once, to make room. The fetched one has their entries.
    case giveUp([SegmentDescriptor], for: SegmentDescriptor)
    /// The archive of a peer takes the place of this node's log: its segments are on this disk
    /// already, those that were fetched under names of their own. It has erased these events, of
    /// which this node's index may have rows.
    case install(Manifest, StateTableFile, erased: [Sequence])
    /// The places of an archived segment are written anew: its file was repaired.
    case describe(SegmentDescriptor, after: SegmentDescriptor?)
    /// One step of a merge of index tables, the one that is under way or the next.
    case mergeIndex
    /// The same, where the next one drops the rows of expired and erased events.
    case purgeIndex
    /// The same, where the next one makes a wide table short.
    case shortenIndex
    /// Files of index tables that were merged, and that nobody uses any more, are removed.
    case removeTables([String])
    /// Chunks of an archived segment are held against their digests. An audit follows the last
    /// chunk, or a bad one.
    case scrub(SegmentDescriptor, after: SegmentDescriptor?, chunks: Range<Int>)
    /// The events of a segment, and the tree's files, are compared with the tree's root. nil: only
    /// the files' part after the archive.
    case audit(SegmentDescriptor?)
    /// An audit of a file that is about to be repaired or replaced. It reports edits only.
    case findEdit(SegmentDescriptor)
    /// These repairs are not in the log yet.
    case storeRepairs([IntegrityReport])
    /// Committed entries of the log go into the tree over all events; asked besides for the roots that it
    /// had with these numbers of leaves. `anew`: it is made again from the first entry on.
    case growTree([Place], roots: [UInt64], anew: Bool)
    /// The events of this log are not those of a majority, whose tree has this root.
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
    /// Changes of term in it; the first may only go on with the term before.
    package let runs: [Manifest.TermRun]
    /// The state after its SEAL.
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

/// What a task has led to, durably.
package enum MaintenanceReport: Equatable, Sendable {
    /// The manifest as it is on disk now, and the index table of the segment that was added; nil
    /// when it has no events.
    case archived(Manifest, IndexTable?)
    case surveyed(file: String, bad: [Int])
    /// The sizes of the files that are there already of the segments to be fetched, by name.
    case foundFetched([String: Int])
    case stored(file: String)
    /// There was no room for the bytes of a `store`.
    case notStored(file: String)
    case gaveUp([SegmentDescriptor])
    /// The log on the disk is another one now, or has to become one: everything has to be opened anew.
    case installed
    /// Fetched segments contradict the tree, first at this event. Those that do are removed, and the
    /// archive is unchanged.
    case refusedFetched(Alteration)
    /// Fetched segments have another entry in place of a committed one. The log is unchanged.
    case fetchedDiverges
    /// There are more steps of the merge.
    case merging
    /// A merge is finished, and its inputs are not removed yet; nil when there is none to do, or no
    /// room for it.
    case merged(IndexTable?)
    /// There is no room for the next table of a purge, which has so many bytes.
    case notPurged(byteCount: Int)
    /// What was read of the segment ends before chunk `through`.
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
