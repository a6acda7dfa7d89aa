import Columns
import Compaction
import Ledger
import Maintenance
import PeerWire
import Records
import RevisionTables
import SegmentLog

// Administrators' queries to the leader about retention. Nothing here changes the log.

/// A compaction preview in progress, while the maintainer looks at the segments of one page.
struct RunningEstimate {
    /// A page takes no further segment this long after its first, so that the reader sees progress.
    static let pageNanoseconds: UInt64 = 500_000_000

    var key: EstimatePages.Key
    let rules: CompactionRules
    let storage: SettledStorage
    /// The segments after the archive, up to the entry `through`.
    let tail: [SegmentDescriptor]
    let through: LogIndex
    /// Whether the maintainer has a task of it. It gets none before `through` is on this node's disk.
    var hasBegun = false
    /// The next segment, and the one behind the page's last.
    var next: Int
    var end: Int
    /// Behind the last segment of all pages.
    let last: Int
    var found = CompactionEstimate()
    var dropped: DroppedEvents = .init()
    var change: DirectoryBytes
    var wholeEvents: Int = 0
    /// nil if the request has no readers.
    var readers: [AffectedReader]?
    var deadline: Instant?
    /// The applications whose holds the requester may see.
    let reader: ObjectReach
}

/// The time and cut of a preview's first page. Later pages share them, or the maintainer would read the
/// whole index again for each, and under `latest` every segment.
struct EstimateBasis {
    /// A page that begins this long after the one before it gets a new basis.
    static let keptNanoseconds: UInt64 = 30_000_000_000

    let order: CompactionOrder
    let time: Timestamp
    let cut: Sequence
    var expiresAt: Instant
}

extension Administration {
    /// Begins the page at `key`, or resumes the wait for it. The maintainer works on one page at a time.
    mutating func beginEstimate(
        _ key: EstimatePages.Key, readers: [ReaderScope]?, for reader: ObjectReach,
        _ stage: inout Request.Stage, _ log: ReplicatedLog, _ turn: inout Turn
    ) -> ClusterReply.Outcome? {
        if let outcome = estimatePages.take(key, now: turn.now) { return outcome }
        if estimate?.key == key, !isEstimateAwaited { stage = .estimates }
        guard estimate == nil else { return nil }
        let (order, place): (CompactionOrder, UInt64) = (key.order, key.cursor.place)
        var basis = estimateBasis
        if place == 0 || basis?.order != order || turn.now >= basis?.expiresAt ?? .zero {
            basis = nil
        }
        let time = basis?.time ?? log.nextTimestamp(turn)
        let (run, step) = log.ledger.previewRun(order, at: time)
        guard var rules = CompactionRules(step, log.ledger) else {
            preconditionFailure("no rules for the policy \(order.policy)")
        }
        rules.cut = basis?.cut ?? rules.cut
        let waits = order.policy == .latest && log.ledger.rules.version.compactsAroundReaders
        rules.readers = (readers ?? []).map { scope in
            let row = waits ? log.ledger.directory.subscription(scope.id) : nil
            return row.map { ReaderScope(waitingFor: $0) } ?? scope
        }
        estimateBasis = EstimateBasis(
            order: order, time: time, cut: rules.cut,
            expiresAt: turn.now.advanced(byNanoseconds: EstimateBasis.keptNanoseconds))
        // The run counts segments as they were sealed, and an expiry has merged some since.
        let archive: Manifest = log.catalogue.archive
        let mergedCount: Int = Int(archive.sealCount) - archive.segments.count
        let last: Int = max(Int(run.segmentCount) - mergedCount, 0)
        let first = min(Int(clamping: place), last)
        var running = RunningEstimate(
            key: key, rules: rules, storage: log.settledStorage(segmentCount: last + 1),
            tail: log.tailSegments(through: log.ledger.applied),
            through: log.ledger.applied, next: first,
            end: min(first + CompactionEstimate.limit, last), last: last,
            change: first == 0 ? log.overhead(of: rules) : DirectoryBytes(), reader: reader)
        if readers != nil { running.readers = [] }
        guard first < running.end else { return running.answer(log.ledger) }
        estimate = running
        stage = .estimates
        return nil
    }

    /// Hands the estimate to the maintainer once its entries can be read from their files.
    mutating func startEstimate(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard let estimate, !estimate.hasBegun, estimate.through <= log.lastReadableIndex else {
            return
        }
        self.estimate?.hasBegun = true
        look(&turn)
    }

    /// Asks for the next segment.
    private func look(_ turn: inout Turn) {
        guard let estimate else { return }
        turn.maintenance.append(
            .compaction(
                .plan(
                    place: estimate.next, rules: estimate.rules, tail: estimate.tail,
                    storage: estimate.storage)))
    }

    /// The client is gone, or this node serves no more.
    mutating func giveUpEstimate() {
        if estimate?.hasBegun == true { givenUpPlans += 1 }
        estimate = nil
    }

    /// The maintainer has done a task of a question. True when nobody waits for it any more, and what it
    /// reads has to be given up too.
    mutating func looked(
        _ report: CompactionTaskReport, _ log: ReplicatedLog, _ turn: inout Turn
    ) -> Bool {
        if case .lookedForUsers(let place, let version, let describesOthers) = report {
            compactions.erasures.looked(at: place, version, describesOthers: describesOthers)
            return false
        }
        guard givenUpPlans == 0 else {
            givenUpPlans -= 1
            if case .planning = report { return true }
            return false
        }
        switch report {
        case .planned(let segment, let tally, let change):
            estimate?.add(segment, tally, change, now: turn.now)
        case .skipped: estimate?.next += 1
        case .unplanned(let failure):
            end(.refused(.damaged, detail: "A segment cannot be read: \(failure)"), &turn)
        // There is more of the index to read before it looks at a segment.
        default: break
        }
        if let estimate, estimate.next == estimate.end { end(estimate.answer(log.ledger), &turn) }
        look(&turn)
        return false
    }

    private mutating func end(_ result: ClusterReply.Outcome, _ turn: inout Turn) {
        let expiresAt: Instant = turn.now.advanced(byNanoseconds: EstimateBasis.keptNanoseconds)
        estimateBasis?.expiresAt = expiresAt
        if let key = estimate?.key, !isEstimateAwaited {
            estimatePages.keep(result, under: key, until: expiresAt)
        }
        estimate = nil
        answer(result, &turn) { if case .estimates = $0 { true } else { false } }
        turn.wantsTurn = true
    }
}

extension ReplicatedLog {
    fileprivate func settledStorage(segmentCount: Int) -> SettledStorage {
        var storage = SettledStorage()
        if let uncompressed = settings.uncompressedSegments {
            storage.compressedCount = max(segmentCount - uncompressed, 0)
        }
        storage.columns = ColumnSchedule.recipe(forSegmentBytes: settings.segmentBytes, self)
        return storage
    }

    /// The space that a run itself takes. Its order gets a segment of one block, with places, columns and
    /// an index table of two. Its other entries go into a new open segment.
    fileprivate func overhead(of rules: CompactionRules) -> DirectoryBytes {
        let newStates = max(StateTableFile.keptCount - catalogue.archive.segments.count, 0)
        // The new tables may complete a merge, which saves two blocks for each but one. An expiry counts
        // those with its rows, if it reaches these tables.
        let unmerged = index.tables.tables.reversed().prefix { $0.level == 0 }
        let start = unmerged.last?.sequences.lowerBound ?? catalogue.nextSequence
        let oldest = catalogue.archive.segments.first { $0.nextSequence > start }
        let expires =
            rules.policy == .expire && oldest.map { $0.seal.timestamp < rules.timeBound } == true
        // A segment without events gets no table.
        let newTables = catalogue.tail.count { $0.nextSequence > $0.header.firstSequence } + 1
        let merges = !expires && unmerged.count + newTables >= IndexTables.fanIn
        let saved = merges ? 2 * (IndexTables.fanIn - 1) : 0
        return DirectoryBytes(
            segments: DirectoryBytes.blockBytes,
            derived: (4 + newStates - saved) * DirectoryBytes.blockBytes,
            preallocated: settings.log.segmentBytes - tailBytes.preallocated)
    }
}

extension RunningEstimate {
    fileprivate mutating func add(
        _ segment: SegmentDescriptor?, _ tally: SegmentTally, _ bytes: DirectoryBytes, now: Instant
    ) {
        next += 1
        if let deadline, now >= deadline { end = next }
        deadline = deadline ?? now.advanced(byNanoseconds: Self.pageNanoseconds)
        dropped.append(contentsOf: tally.dropped)
        (change, wholeEvents) = (change + bytes, wholeEvents + tally.wholeEvents)
        readers = readers.map { AffectedReader.sum($0 + tally.readers) }
        guard let segment else { return }
        found.rows.append(
            .init(
                firstIndex: segment.firstIndex, generation: segment.generation,
                kept: UInt64(tally.kept), figures: CompactionFigures(tally)))
    }

    fileprivate func answer(_ ledger: Ledger) -> ClusterReply.Outcome {
        var found = found
        found.next =
            end < last ? EstimateCursor(place: UInt64(end), ticket: key.cursor.ticket).value : 0
        found.effect = CompactionEffect(change, wholeEvents: wholeEvents)
        let scopes = Dictionary(rules.readers.map { ($0.id, $0) }) { first, _ in first }
        found.readers = readers?.map {
            ReaderLoss(
                id: $0.id, revisions: $0.revisions,
                isExact: scopes[$0.id]?.filter != nil && rules.policy != .dropDamaged,
                isSpared: scopes[$0.id]?.countsSpared == true)
        }
        do { found.drop = try dropPreview(ledger) } catch {
            return .refused(.damaged, detail: "The index of held events cannot be read: \(error)")
        }
        return .estimate(found)
    }

    private func dropPreview(_ ledger: Ledger) throws -> DropPreview? {
        guard let first = dropped.ranges.first, let last = dropped.ranges.last else { return nil }
        let span = first.lowerBound..<last.upperBound.advanced(by: 1)
        let held = try ledger.retention.holds.map(\.uniqueID).filter { id in
            let key = ledger.index.key(id.span, 0..<id.count)
            return try ledger.index.revisions(of: key, in: span, limit: .max).contains { revision in
                dropped.ranges.contains { $0.contains(revision.sequence) }
            }
        }
        var preview = DropPreview()
        preview.events = dropped
        preview.heldCount = UInt64(held.count)
        // An unreadable event does not say to which application its hold belongs.
        preview.heldIDs = held.prefix(reader.coversAll ? DropPreview.heldLimit : 0).map {
            String(decoding: $0, as: UTF8.self)
        }
        for row in ledger.retention.cases.rows
        where reader.covers(.hold(application: row.hold.scope.owner)) {
            preview.caseHolds.append(String(decoding: row.hold.name, as: UTF8.self))
        }
        return preview
    }
}
