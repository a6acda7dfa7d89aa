package import Columns
package import Consensus
package import Ledger
package import Maintenance
package import Records
package import SegmentLog
package import Transparency

/// When a leader begins a run of compactions by itself.
package struct CompactionSchedule: Equatable, Sendable {
    /// From the beginning of one run to that of the next, by the wall clock.
    package let periodMicroseconds: UInt64
    /// The leader decides for each run whether it seals first.
    package let order: CompactionOrder

    package init(periodMicroseconds: UInt64, order: CompactionOrder) {
        self.periodMicroseconds = periodMicroseconds
        self.order = order
    }
}

/// The numbers that one node works with.
package struct ReplicaSettings: Sendable {
    package var consensus = ConsensusSettings()
    package var log = LogSettings()
    /// Bytes of proposed events that are not yet committed. Beyond it submits are refused.
    package var uncommittedBytes = 64 * 1_024 * 1_024
    /// Entries applied in one turn; what is left waits for the next, so that heartbeats go on.
    package var entriesPerTurn = 256
    /// Look-ups in the index of revisions, and blocks of its tables read for them, for judging events in
    /// one turn; as many again for applying, and for queries. What is left waits for the next.
    package var lookupsPerTurn = 8_192
    /// Bytes of entries read back from disk in one turn, for applying or answering; what is left
    /// waits for the next.
    package var readBytesPerTurn = 8 * 1_024 * 1_024
    /// Queries that wait for a read to be confirmed. One more is sent elsewhere.
    package var waitingQueries = 4_096
    /// Bytes in a second that are asked of peers while this node takes over their files.
    package var fetchBytesPerSecond: UInt64 = 64 * 1_024 * 1_024
    /// Bytes of a state table that go into one answer to a peer or a gateway; the rest is asked for
    /// behind it.
    package var filePartBytes = 1_024 * 1_024
    /// In how long the whole archive is read and verified once.
    package var scrubPeriodNanoseconds: UInt64 = 7 * 86_400 * 1_000_000_000
    /// Bytes in a second that are read for it at most.
    package var scrubBytesPerSecond: UInt64 = 8 * 1_024 * 1_024
    /// The newest archived segments that stay uncompressed; nil: nothing is compressed or measured.
    package var uncompressedSegments: Int?
    /// nil: no column files are written, and every read scans.
    package var columns: ColumnSettings?
    /// Threads that run reads at the same time.
    package var readerCount: Int = 1
    /// Entries and chunks of segments that came from peers before this start, for the status.
    package var repairedEntries: UInt64 = 0
    package var repairedChunks: UInt64 = 0
    /// The first event that differed, where the log was replaced before this start.
    package var differedFrom: Sequence?
    /// The `Replica.commitMark` that the driver stored before this start.
    package var commitMark: CommitMark?
    /// How long a page that waits for events is kept before it is answered empty.
    package var pageWaitNanoseconds: UInt64 = 2_000_000_000
    /// How often clients hear this node's status when nothing changes.
    package var statusNanoseconds: UInt64 = 100_000_000

    /// How often new events are taken into the tree over all of them.
    package var treeNanoseconds: UInt64 = 1_000_000_000
    /// From one checkpoint of that tree to the next.
    package var checkpointNanoseconds: UInt64 = 60_000_000_000
    /// Signs them; nil where this node has no key.
    package var signer: LogSigner?

    /// Segments of one step of a compaction, where the disks have room for as many.
    package var compactionSegments = 8
    /// How often a node says how far it is with a compaction.
    package var compactionReportNanoseconds: UInt64 = 1_000_000_000
    /// How long a leader waits for a majority to make the same files, and before it tries again.
    package var compactionNanoseconds: UInt64 = 300_000_000_000
    /// How long no further erasure must have come before a leader begins the compaction of several: each
    /// takes two SEALs. The first after a while is not waited for.
    package var erasurePauseNanoseconds: UInt64 = 0
    /// With a greater difference between its clock and a command's time a node withholds its
    /// report: a wrong clock must not take away history.
    package var clockDifferenceMicroseconds: Int64 = 300_000_000
    /// Runs that a leader begins by itself; nil: none.
    package var compactionSchedule: CompactionSchedule?
    /// The revisions that a sink or subscription selects; nil if that is not known.
    /// The driver supplies it, because conditions are parsed with the machine's time zones.
    package var readerFilter: @Sendable (SubscriptionRow, Directory) -> EventFilter? = {
        _, _ in nil
    }
    /// Whether a leader reads the log in the background to name the oldest event in its status.
    package var findsOldestEvent = false
    /// Whether each turn verifies that the chores which it skips have nothing to do. On in debug builds.
    package var checksSkippedChores: Bool = false

    /// Bytes at which a segment ends.
    package var segmentBytes: Int {
        get { log.segmentBytes }
        set { log.segmentBytes = newValue }
    }

    package var budget: RoomBudget { RoomBudget(log) }

    package init() {
        #if DEBUG
            checksSkippedChores = true
        #endif
    }
}
