import BugZoo
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import RevisionTables
import SegmentLog

/// The sealed segments of one node: they are archived here, looked through for damage and mended,
/// compacted, and taken over from peers.
///
/// The work on files is the maintainer's. The log is handed in, and is told of each new manifest.
///
/// Only the maintenance thread writes archived files and the manifest, and any of its tasks may be cut
/// short and repeated. Nothing counts before the manifest lists it. Only chunks with the right digest
/// are written into a segment.
struct Archiver {
    /// The pause after a table could not be made short. Each attempt reads the whole table.
    private static let shorteningPauseNanoseconds: UInt64 = 600_000_000_000

    var fetcher: Fetcher
    /// Segments that peers are asked for.
    var fetches: [SegmentFetch] = []
    /// At most one of these two is under way.
    var transfer: ArchiveTransfer?
    var outputs: OutputTransfer?
    /// The files that transfers fetch or have fetched. The plan outlives a transfer as long as its
    /// files do.
    var plan = TransferPlan()
    /// `resumeFetching` tasks that are not done. Until they are, reports about fetched files are
    /// of earlier rounds.
    var pendingResumes = 0
    /// The manifest whose parts each peer is fetching: it would never get all parts of one that
    /// changes every few seconds.
    var servedManifests: [NodeID: Manifest] = [:]
    /// Reads that wait until a segment is mended.
    var parkedReads: [ParkedRead] = []
    /// Chunks that were mended since the start, and one for each new segment that was written wrong.
    var repairedChunks: UInt64 = 0
    /// Segments that could not be read while the node had no peers to repair them from.
    var unreadable: [SegmentDescriptor] = []
    /// When one of them is next read again, because `daybook repair` may have replaced it.
    var recheckAt: Instant = .zero
    /// A damaged segment is not archived before this time.
    private var archiveRetryAt: Instant = .zero
    /// When a segment that no peer can repair may be searched for edits again.
    var editSearchDue: [LogIndex: Instant] = [:]
    /// Until then no archive is fetched: the last one contradicted the tree.
    var refusedUntil: Instant = .zero
    /// Until then peers are asked for nothing: the disk had no room for the last answer.
    var noRoomUntil: Instant = .zero
    var scrub: Scrub
    var compression: CompressionSchedule = .init()
    var columns: ColumnSchedule = .init()
    var compacting = Compacting()
    var needs: RoomNeeds = .init()
    /// A purge can find no room although its table seemed to fit.
    private var purgeRetryAt: Instant = .zero
    private var shorteningRetryAt: Instant = .zero
    /// Since when the transfer has no room for its next file.
    var blockedSince: Instant?
    /// `giveUp` tasks that are not done.
    var pendingGiveUps: Int = 0
    /// The step of a merge or purge of index tables that the maintainer is at, or will be.
    private(set) var indexTask: MaintenanceTask?

    init(_ settings: ReplicaSettings, catalogue: Catalogue, seed: UInt64, now: Instant) {
        fetcher = Fetcher(
            bytesPerSecond: settings.fetchBytesPerSecond,
            answerNanoseconds: settings.consensus.electionTimeoutNanoseconds, seed: seed)
        scrub = Scrub(settings, seed: seed, now: now)
        compacting.fetchedLeft = catalogue.lastIndex
    }

    /// Nothing is taken over.
    var isSettled: Bool { transfer == nil && outputs == nil }

    /// How far the takeover is; nil without one, and before it is known what to fetch.
    var progress: Takeover? { isSettled ? nil : plan.progress }

    /// The files are about to be other ones: from then on the log is not this node's to write.
    var isSwapping: Bool { transfer?.isSwapping ?? false }

    func deadline(_ log: ReplicatedLog) -> Instant {
        let isFound = log.damaged.contains { !log.replaced.contains($0) && repair(of: $0) == nil }
        if isFound { return .zero }
        var deadline = min(max(fetcher.deadline, noRoomUntil), compacting.deadline)
        for read in parkedReads { deadline = min(deadline, read.deadline) }
        return isSettled && log.replaced.isEmpty
            ? min(deadline, scrub.deadline, compression.deadline, columns.deadline) : deadline
    }

    /// When its next periodic work is due; zero while anything is archived, compacted, fetched or repaired.
    func idleUntil(_ log: ReplicatedLog) -> Instant {
        guard isSettled, compacting.isSettled, !mayHoldFetched, log.hasCompacted,
            log.sealed.isEmpty,
            fetches.isEmpty, parkedReads.isEmpty, unreadable.isEmpty, log.damaged.isEmpty,
            log.replaced.isEmpty, !log.index.hasWideTables
        else { return .zero }
        return min(
            min(scrub.deadline, compacting.reportDeadline),
            min(compression.deadline, columns.deadline))
    }

    // MARK: Segments that come

    /// Hands over the sealed segments that this node's own disk has: what is committed may be in
    /// the log writer's hands yet.
    ///
    /// None while an archive that was taken over replaces this one: it may end after them, and what
    /// is left of the tail is archived when everything was opened anew.
    mutating func takeSealed(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard !isSwapping, turn.now >= archiveRetryAt else { return }
        var needed = RoomNeeds.bytes(toStore: log.catalogue.archive)
        needs.archiving = 0
        while let segment = log.sealed.first,
            segment.state.seal <= log.consensus.durablePosition.index
                || PlantedBug.archivedBeforeDurable.isPlanted
        {
            let end = log.catalogue.header(at: segment.state.seal)?.nextSequence
            let first = segment.header.firstSequence
            needed += segment.state.bytes.count
            needed += RoomNeeds.bytes(
                besideEvents: Int((end ?? first).value - first.value),
                entries: Int(segment.state.seal.value - segment.header.firstIndex.value))
            guard log.hasFree(UInt64(needed)) else { return needs.archiving = UInt64(needed) }
            turn.maintenance.append(.archive(segment))
            log.sealed.removeFirst()
        }
    }

    /// The maintainer has done a task, durably.
    mutating func maintained(
        _ report: MaintenanceReport, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        switch report {
        case .archived(let manifest, let table):
            if let table { _ = log.index.adopt(table) }
            log.ledger.releaseIndex(through: manifest.nextSequence)
            mergeIndex(log, &turn)
            log.adopt(manifest)
            log.damagedTail.removeAll { $0.upperBound <= manifest.lastIndex }
            turn.notices.append(.archived(through: manifest.lastIndex))
        case .notArchived(let segment, let isDamaged):
            let seal = segment.state.seal
            log.sealed.insert(segment, at: log.sealed.count { $0.state.seal < seal })
            archiveRetryAt = turn.now.advanced(byNanoseconds: Self.recheckNanoseconds)
            if isDamaged { log.note(damagedTail: segment.header.firstIndex...seal, &turn) }
        case .surveyed, .stored, .notStored: fetched(report, &log, &turn)
        case .foundFetched(let sizes):
            pendingResumes -= 1
            if pendingResumes == 0 { plan.found(sizes, &fetches) }
        case .scrubbed(let segment, let chunk, let byteCount, let isGood, let result):
            scrub.advance(
                through: chunk, of: segment, byteCount: byteCount, log.catalogue.archive,
                wall: turn.wall)
            if !isGood { log.note(damaged: segment.firstIndex) }
            note(result, &turn)
        case .installed: turn.wantsReopening = true
        case .gaveUp(let segments): gaveUp(segments, &log, &turn)
        case .refusedFetched, .fetchedDiverges: endRefusedTransfer(log, &turn)
        case .notPurged(let byteCount):
            indexTask = nil
            needs.purge = log.neededFree(for: .shrinking, writing: byteCount)
            purgeRetryAt = turn.now.advanced(byNanoseconds: ArchiveTransfer.noRoomNanoseconds)
        case .merging:
            indexTask = nil
            mergeIndex(log, &turn)
        case .merged(let table): merged(table, log, &turn)
        case .compaction(let report): compacted(report, &log, &turn)
        case .compressed(let stored):
            for row in stored where row.outcome == .miswritten {
                noteBadWrite(of: row.segment.file, &turn)
            }
            compression.finish(stored, &log, now: turn.now)
        case .columns(let outcomes): columns.finish(outcomes, &log, now: turn.now)
        case .tree, .audited: preconditionFailure("\(report) is not of the archive")
        case .done: break
        }
    }

    /// Reports a new file that was discarded because the disk returned it wrong.
    mutating func noteBadWrite(of file: String, _ turn: inout Turn) {
        repairedChunks += 1
        turn.notices.append(.miswritten(file: file))
        turn.hasNews = true
    }

    /// Has index tables merged when that is due, one step at a time, so that other tasks are not
    /// kept waiting. Hidden rows leave first; what a takeover replaces is left alone.
    mutating func mergeIndex(_ log: ReplicatedLog, _ turn: inout Turn) {
        if compacting.purgeIsDue { purgeIndex(log, &turn) }
        if log.index.isMergeDue { begin(.mergeIndex, &turn) }
    }

    /// Has the wide tables of earlier releases made short, while no merge or purge is under way.
    mutating func shortenIndex(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard log.index.hasWideTables, turn.now >= shorteningRetryAt else { return }
        begin(.shortenIndex, &turn)
    }

    /// Has hidden rows taken out of the tables, one step at a time. Expired ones wait for the end of a
    /// run or round, whose next step would make the same tables stale again.
    mutating func purgeIndex(_ log: ReplicatedLog, _ turn: inout Turn) {
        let retention = log.ledger.retention
        let isBetweenSteps =
            !compacting.parts.isEmpty || retention.run?.policy == .expire
            || compacting.isWithinRound && retention.newestErasure != nil
        guard indexTask == nil, log.hasFree(needs.purge), turn.now >= purgeRetryAt,
            !isBetweenSteps || !log.index.tables.expired.erased.isEmpty
        else { return }
        needs.purge = 0
        guard log.index.tables.nextPurge() != nil else {
            compacting.purgeIsDue = false
            turn.hasNews = true
            return
        }
        begin(.purgeIndex, &turn)
    }

    private mutating func begin(_ task: MaintenanceTask, _ turn: inout Turn) {
        guard indexTask == nil, !isSwapping else { return }
        indexTask = task
        turn.maintenance.append(task)
    }

    /// A merge or purge is finished; without a table, it cannot be done now.
    private mutating func merged(_ table: IndexTable?, _ log: ReplicatedLog, _ turn: inout Turn) {
        if indexTask == .shortenIndex, table == nil {
            shorteningRetryAt = turn.now.advanced(byNanoseconds: Self.shorteningPauseNanoseconds)
        }
        if indexTask.take() == .purgeIndex, table == nil { compacting.purgeIsDue = false }
        guard let table else { return }
        // The node is settled only after a sweep, which follows the removal of the old tables.
        if !log.index.tables.expired.isEmpty || compacting.purgeIsDue {
            compacting.sweepIsDue = true
        }
        turn.maintenance.append(.removeTables(log.index.adopt(table).map(\.file)))
        mergeIndex(log, &turn)
    }
}
