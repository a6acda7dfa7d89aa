import BugZoo
import Columns
import Compaction
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import RevisionTables
import SegmentLog

// Invariants:
// - a node's part of a compaction follows from its COMPACT entry, its archive and its index alone
// - parts are done in log order, one task of the maintainer at a time
// - a manifest names outputs only when a majority has made them
// - a node that is a majority by itself has read its outputs back from the disk before that
// - files that a manifest named stay until the compaction that replaced them is collected

/// This node's share of the log's compactions, and its knowledge of other nodes' compactions.
struct Compacting {
    /// One compaction as this node sees it.
    struct Part {
        enum Phase: Equatable {
            /// Its inputs are not all in the archive yet.
            case waiting
            /// The maintainer makes the outputs that are not there yet.
            case making
            case made
            /// The clock disagrees: others decide.
            case withheld
            case failed
            case swapping
            case swapped
        }

        var open: OpenCompaction
        var phase = Phase.waiting
        /// One for each input, so a merged one stands several times.
        var outputs: [SegmentDescriptor] = []
        var tally = SegmentTally()
        /// The outputs that need a removal record.
        var removals: [RemovalRange] = []
        var readers: RemovedRanges = .init()
        var isCollected = false
        /// It failed for want of room, or by a bad write.
        var maySucceedLater: Bool = false
        /// Further tries after a bad write, or when there is no room. Other files can take the room for
        /// a moment, such as the next segment's while it is preallocated.
        var retries: Int = 5
        var retryAt: Instant = .zero
        /// The first indexes of inputs that it could not use. Each gets one repair and another try.
        var damagedInputs: [LogIndex] = []
        /// The run that it is a step of; nil for erasures.
        var run: LogIndex?

        mutating func add(_ output: MadeSegment) {
            outputs += repeatElement(output.descriptor, count: output.inputCount)
            tally += output.tally
            for group in output.readers.groups { readers.add(group.ranges, for: group.audience) }
            // An expiry can change the range, and drops the records that its own replaces.
            let needsRecord: Bool =
                output.tally.compacted + output.tally.erased > 0 || open.compaction.isBaseline
                || open.compaction.expiry != nil && output.tally.changes
            if let range = output.removals, needsRecord { removals.append(range) }
        }

        var work: RoomShortage.Work { run == nil ? .erasure : .compaction }

        mutating func forgetOutputs() {
            (outputs, tally, removals, readers) = ([], SegmentTally(), [], RemovedRanges())
        }

        /// The stage to report to the leader; nil while there is nothing to report.
        var stage: CompactionReport.Stage? {
            switch phase {
            case .waiting, .making: nil
            case .made, .swapping: .made(outputs.map(\.digest), removals: removals)
            case .withheld: .withheld
            case .failed: .failed
            case .swapped: .swapped
            }
        }
    }

    /// Oldest first; all but the last are done.
    var parts: [Part] = []
    /// Files may be there that no manifest names.
    var sweepIsDue = true
    /// Index tables may have hidden rows.
    var purgeIsDue: Bool = true
    /// The newest compaction was a step of erasures that another one follows.
    var isWithinRound: Bool = false
    /// The maintainer removes files.
    var isSweeping = false
    /// Where the log ended at the start, or when the last takeover began: files that were fetched
    /// may be there. A follower that has taken an entry since needs none of them.
    var fetchedLeft: LogIndex?
    /// The last report sent, and the leader that it went to.
    var told: (leader: NodeID, report: CompactionReport)?
    var reportDeadline = Instant.zero
    /// The version of the retention when a status was last sent because of it.
    var announcedVersion: UInt32 = 0

    /// This node's totals for one compaction run, with the index of the run's entry. A restart
    /// resets them.
    var figures: (run: LogIndex, CompactionFigures) = (.zero, CompactionFigures())
    var total = CompactionFigures()
    /// The events that lost their current revision in that run.
    var wholeEvents: Int = 0

    /// The last run of which this node withheld its part, and the microseconds that its clock was ahead of the
    /// log's time.
    var withheld: (run: LogIndex, difference: Int64)?

    /// When a peer's archive is asked for again.
    var takeOverAt = Instant.zero
    /// How often one was asked.
    var takeOvers = 0

    /// When there is something to tell again; never without an open compaction.
    var deadline: Instant {
        parts.isEmpty ? .never : reportDeadline
    }

    /// Takes note of what an applied entry changed.
    mutating func follow(_ retention: Retention, archive: Manifest) {
        for place in parts.indices.reversed() where parts[place].open != retention.open {
            if parts[place].open.index == retention.open?.index {
                if let open = retention.open { parts[place].open = open }
            } else if parts[place].open.isDone {
                parts[place].isCollected = true
            } else {
                parts.remove(at: place)
                sweepIsDue = true
            }
        }
        guard let open = retention.open, parts.last?.open.index != open.index else { return }
        isWithinRound = open.compaction.isPartial
        var part = Part(open: open)
        if open.compaction.isStepOfRun { part.run = retention.run?.index }
        if archive.compactedThrough >= open.index { part.phase = .swapped }
        parts.append(part)
        reportDeadline = .zero
    }

    /// Adds what a part has made, now that the manifest shows it.
    mutating func count(_ part: Part) {
        guard !part.open.compaction.isBaseline else { return }
        let made = CompactionFigures(part.tally)
        total += made
        guard let run = part.run else { return }
        if figures.run != run { (figures, wholeEvents) = ((run, CompactionFigures()), 0) }
        wholeEvents += part.tally.wholeEvents
        figures.1 += made
    }

    /// Nothing is left to do, and no file that a compaction replaced is left.
    var isSettled: Bool { parts.isEmpty && !purgeIsDue && !sweepIsDue && !isSweeping }
}

extension Archiver {
    /// Goes on with this node's part of the open compaction.
    mutating func compact(_ log: ReplicatedLog, _ turn: inout Turn) {
        compacting.follow(log.ledger.retention, archive: log.catalogue.archive)
        work(log, &turn)
        if compacting.purgeIsDue { purgeIndex(log, &turn) }
        keepArchive(log, &turn)
        takeOverOutputs(log, now: turn.now)
        // All gateways hear of an erasure as soon as the one that asked for it.
        if compacting.announcedVersion != log.ledger.retention.version {
            compacting.announcedVersion = log.ledger.retention.version
            turn.hasNews = true
        }
        tell(log, &turn)
    }

    // MARK: - This node's part

    private mutating func work(_ log: ReplicatedLog, _ turn: inout Turn) {
        while let first = compacting.parts.first, first.phase == .swapped, first.isCollected {
            compacting.parts.removeFirst()
            compacting.sweepIsDue = true
        }
        guard !compacting.parts.isEmpty else { return sweep(log, &turn) }
        switch compacting.parts[0].phase {
        case .waiting: begin(log, &turn)
        case .withheld where compacting.parts[0].open.isDone: makeOutputs(log, &turn)
        case .made where compacting.parts[0].open.isDone: swap(log, &turn)
        default: break
        }
    }

    /// Has files removed that nobody names, when there may be some. Between the steps of a run the next
    /// one does that, beside making its outputs, unless room is wanted at once.
    private mutating func sweep(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard log.catalogue.archive.compactedThrough >= log.ledger.retention.compactedThrough else {
            return
        }
        let fetched =
            isSettled && log.replaced.isEmpty
            && compacting.fetchedLeft.map { $0 < log.catalogue.lastIndex } ?? false
        guard compacting.sweepIsDue || fetched else { return }
        if !fetched, !log.disks.own.isLow, let run = log.ledger.retention.run, run.doneCount > 0 {
            return
        }
        compacting.sweepIsDue = false
        compacting.isSweeping = true
        if fetched {
            compacting.fetchedLeft = nil
            plan.forgetFiles()
        }
        turn.maintenance.append(.compaction(.sweep(fetched: fetched)))
    }

    /// Files of a takeover may be there that is not gone on with: they go once an entry was taken.
    var mayHoldFetched: Bool { compacting.fetchedLeft != nil }

    private mutating func begin(_ log: ReplicatedLog, _ turn: inout Turn) {
        let part = compacting.parts[0]
        if log.catalogue.archive.compactedThrough >= part.open.index {
            compacting.parts[0].phase = .swapped
            return
        }
        guard turn.now >= part.retryAt, log.replaced.isEmpty, pendingGiveUps == 0 else { return }
        // Outputs that are being fetched meanwhile have the names of those that it would make.
        guard part.damagedInputs.isEmpty || isSettled,
            !part.damagedInputs.contains(where: log.damaged.contains)
        else { return }
        // Behind the cut of the newest SEAL the index has no tables yet.
        guard inputs(of: part, log) != nil,
            log.catalogue.archive.compactedThrough >= part.open.follows,
            part.open.compaction.cut <= log.catalogue.archive.nextSequence,
            part.open.cases.isEmpty || part.open.index <= log.lastReadableIndex
        else { return }
        let difference = turn.wall.microseconds - part.open.startedAt.microseconds
        if part.open.compaction.timeBound.microseconds != .max,
            !part.open.isDone, difference.magnitude > log.settings.clockDifferenceMicroseconds
        {
            // The servers may have been stopped for the upgrade, and the leader repeats such a step.
            if log.precedesUpgrade(part.open.index) { return }
            compacting.parts[0].phase = .withheld
            if let run = part.run { compacting.withheld = (run, difference) }
            let reason =
                "of the clocks: this node's is \(difference.magnitude / 1_000_000) s "
                + (difference < 0 ? "behind" : "ahead of") + " the log's time"
            turn.notices.append(.compactionFailed(part.open.index, reason))
            return
        }
        makeOutputs(log, &turn)
    }

    /// The places of the inputs in the manifest; nil when one is not there.
    private func inputs(of part: Compacting.Part, _ log: ReplicatedLog) -> [Int]? {
        var places: [Int] = []
        for digest in part.open.compaction.inputs {
            guard
                let place = log.catalogue.archive.segments.firstIndex(where: { $0.digest == digest }
                )
            else { return nil }
            places.append(place)
        }
        return places
    }

    /// Has the next outputs made.
    private mutating func makeOutputs(_ log: ReplicatedLog, _ turn: inout Turn) {
        let part = compacting.parts[0]
        guard let inputs = inputs(of: part, log),
            var rules = CompactionRules(part.open, log.ledger)
        else {
            compacting.parts[0].phase = .failed
            turn.notices.append(.compactionFailed(part.open.index, "an input is not there"))
            return
        }
        rules.readers = log.readerScopes(of: part.open)
        let segments = log.catalogue.archive.segments
        // Which inputs an expiry merges must not depend on this node's settings.
        let count: Int = rules.policy == .expire ? inputs.count : log.settings.compactionSegments
        let remaining = inputs.dropFirst(part.outputs.count)
        let next = remaining.prefix(count)
        let recipe = ColumnSchedule.recipe(
            forSegmentBytes: remaining.reduce(0) { $0 + segments[$1].byteCount }, log)
        let tail: [SegmentDescriptor] =
            rules.cases.isEmpty ? [] : log.tailSegments(through: part.open.index)
        compacting.parts[0].phase = .making
        turn.maintenance.append(
            .compaction(
                .make(
                    next.map { place in
                        CompactionInput(
                            segments[place], after: place > 0 ? segments[place - 1] : nil)
                    }, rules: rules, tail: tail, columns: shortage(log) == nil ? recipe : nil,
                    readsBack: log.voters.count < 2)))
    }

    private mutating func swap(_ log: ReplicatedLog, _ turn: inout Turn) {
        let part = compacting.parts[0]
        guard
            part.outputs.map(\.digest) == part.open.outputs
                || PlantedBug.outputsNotCompared.isPlanted
        else {
            compacting.parts[0].phase = .failed
            turn.notices.append(
                .compactionFailed(part.open.index, "a majority made other files"))
            return
        }
        // The index is rewritten once for a round, after its last step.
        let erased =
            part.open.compaction.finishesErasures
            ? log.ledger.retention.erased(by: part.open).flatMap(\.sequences) : []
        // More erased rows would make a running purge begin again.
        guard erased.isEmpty || indexTask != .purgeIndex || log.index.tables.expired.erased.isEmpty
        else { return }
        let needed = RoomNeeds.bytes(toStore: log.catalogue.archive, erasedCount: erased.count)
        needs.step = (part.work, UInt64(needed))
        guard log.hasFree(UInt64(needed)) else { return }
        compacting.parts[0].phase = .swapping
        turn.maintenance.append(
            .compaction(.swap(compaction: part.open.index, outputs: part.outputs, erased: erased)))
    }

    /// The maintainer has done a task of a compaction.
    mutating func compacted(
        _ report: CompactionTaskReport, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        switch report {
        case .preparing(let index):
            guard let part = compacting.parts.first, part.open.index == index,
                part.phase == .making
            else { return }
            makeOutputs(log, &turn)
        case .made(let index, let made):
            guard let part = compacting.parts.first, part.open.index == index,
                part.phase == .making
            else { return }
            needs.step.free = 0
            for output in made { compacting.parts[0].add(output) }
            if part.open.compaction.dropsDamaged { repairSalvaged(made, &log, &turn) }
            if compacting.parts[0].outputs.count < part.open.compaction.inputs.count {
                makeOutputs(log, &turn)
            } else {
                compacting.parts[0].phase = .made
                turn.notices.append(.compacted(index, compacting.parts[0].tally.description))
            }
        case .failed(let index, let failure):
            guard compacting.parts.first?.open.index == index else { return }
            compacting.parts[0].forgetOutputs()
            if failure.isNoSpace {
                needs.step = (compacting.parts[0].work, roomForOutputs(log))
            }
            var mayPass = failure.isNoSpace
            if case .corrupt(let file, _, .miswritten) = failure {
                noteBadWrite(of: file, &turn)
                mayPass = true
            }
            if mayPass, retryLater(log, now: turn.now) { return }
            compacting.parts[0].phase = .failed
            compacting.parts[0].maySucceedLater = mayPass
            turn.notices.append(.compactionFailed(index, "\(failure)"))
            repairInput(after: failure, &log, &turn)
        case .swapped(let index, let manifest, let expired):
            log.index.adopt(expired)
            compacting.purgeIsDue = true
            (needs.step.free, needs.purge, needs.catchUp) = (0, 0, 0)
            let earlier = log.catalogue.archive
            log.adopt(manifest)
            endReplacing(in: earlier, &log, &turn)
            for place in compacting.parts.indices
            where compacting.parts[place].open.index <= index {
                compacting.parts[place].phase = .swapped
                compacting.count(compacting.parts[place])
            }
            if outputs != nil { endTransfer(log) }
            compacting.sweepIsDue = true
        case .pruningTree: turn.maintenance.append(.compaction(.pruneTree))
        case .swept:
            compacting.isSweeping = false
            turn.hasNews = true
        case .lookedForUsers, .planning, .planned, .skipped, .unplanned, .searched, .listedRuns,
            .countedCovered, .measured, .readClocks:
            preconditionFailure("\(report) is for the leader's questions")
        }
    }

    /// Free bytes with which the first part's outputs fit even if they do not shrink.
    private func roomForOutputs(_ log: ReplicatedLog) -> UInt64 {
        let archive = log.catalogue.archive
        let byteCount = (inputs(of: compacting.parts[0], log) ?? []).reduce(0) {
            $0 + log.storedSizes.byteCount(of: archive.segments[$1])
        }
        return log.neededFree(
            for: .shrinking, writing: byteCount + byteCount / 8 + RoomNeeds.bytes(toStore: archive))
    }

    /// Asks the peers for inputs that this node found damaged: one of them may have a good copy.
    private mutating func repairSalvaged(
        _ made: [MadeSegment], _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let archive = log.catalogue.archive
        for output in made where output.tally.changes {
            guard let place = archive.place(holding: output.descriptor.firstIndex) else { continue }
            _ = repair(unreadable: archive.segments[place], &log, &turn)
        }
    }

    /// Whether the part tries again before it reports the failure.
    private mutating func retryLater(_ log: ReplicatedLog, now: Instant) -> Bool {
        guard compacting.parts[0].retries > 0, !compacting.parts[0].open.isDone else {
            return false
        }
        compacting.parts[0].retries -= 1
        compacting.parts[0].retryAt = now.advanced(
            byNanoseconds: log.settings.compactionReportNanoseconds)
        compacting.parts[0].phase = .waiting
        return true
    }

    /// Lets the failed part wait for the repair of its input. A report of the failure would have
    /// the leader abandon the compaction.
    private mutating func repairInput(
        after failure: ReadFailure, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        guard
            let input = log.catalogue.archive.segments.first(where: {
                failure.isDamage(of: $0.file)
            }), !compacting.parts[0].damagedInputs.contains(input.firstIndex),
            repair(unreadable: input, &log, &turn)
        else { return }
        compacting.parts[0].damagedInputs.append(input.firstIndex)
        compacting.parts[0].phase = .waiting
    }

    // MARK: - Reporting

    /// How far this node is with the open compaction, or else that it has what the last one made; nil
    /// while there is nothing to tell.
    func report(_ log: ReplicatedLog) -> CompactionReport? {
        // A leader of 0.7.0 would copy parts of the report into an entry that older rules cannot hold.
        guard !log.awaitsRaise else { return nil }
        if let lacking = lackingReport(log) { return lacking }
        if let part = compacting.parts.last, part.open.index == log.ledger.retention.open?.index,
            let stage = part.stage
        {
            let isListed = part.open.isByAge && part.readers.size <= RemovedRanges.stepLimit
            return CompactionReport(
                compaction: part.open.index, stage: stage, readers: isListed ? part.readers : nil,
                removed: part.tally.removed)
        }
        let last = log.ledger.retention.compactedThrough
        guard last > .zero, log.catalogue.archive.compactedThrough >= last else { return nil }
        return CompactionReport(compaction: last, stage: .swapped)
    }

    /// Tells the leader how far this node is, when that changed and from time to time.
    private mutating func tell(_ log: ReplicatedLog, _ turn: inout Turn) {
        let isDue = turn.now >= compacting.reportDeadline
        if isDue {
            compacting.reportDeadline = turn.now.advanced(
                byNanoseconds: log.settings.compactionReportNanoseconds)
        }
        guard let report = report(log), let leader = log.consensus.leader,
            leader != log.identity.nodeID
        else { return }
        guard isDue || compacting.told?.leader != leader || compacting.told?.report != report
        else { return }
        compacting.told = (leader, report)
        turn.send(to: .peer(leader)) { bytes in
            Frame.append(.compactionReport, to: &bytes) { report.append(to: &$0) }
        }
    }
}
