import BugZoo
package import Bytes
package import Records

// Invariants:
// - everything here is a function of the applied entries alone
// - at most one compaction is open; a change of what it would make voids it until it is done. One
//   with an erasure bound depends only on entries before that, so nothing voids it. No erasure voids
//   one that spares erasures
// - from rules 9 on, a reader that is created or moved below the cut voids a run's step until it is done
// - a run goes over the segments in their order, from the first
// - a unique_id is held or erased, never both; an erased one stays closed for ever
// - hidden events are those of erased unique_ids and erased administrative records, in ascending order
// - under the third rules, and while no entry is in `deletions`, no segment describes a user whom the
//   directory does not have

/// A unique_id of which nothing may be taken away.
package struct Hold: Equatable, Sendable {
    package let uniqueID: [UInt8]
    package let mark: Digest
    package let reason: String
    package let author: TokenID
    package let since: Timestamp
}

/// A command of an administrator or the schedule to compact all sealed segments, in steps.
package struct CompactionRun: Equatable, Sendable {
    /// The entry of the command.
    package let index: LogIndex
    package let startedAt: Timestamp
    package let policy: CompactionPolicy
    package let cut: Sequence
    package let timeBound: Timestamp
    /// Only with the policy `expire`.
    package internal(set) var applications: [ApplicationBound] = []
    /// The newest entry at which it began again with the first segment; zero if none.
    package internal(set) var restartedAt: LogIndex = .zero
    /// Segments that it goes over, counted from the log's first as they were sealed.
    package let segmentCount: UInt64
    /// Those that are done.
    package internal(set) var doneCount: UInt64 = 0
    /// Whether the newest segment it goes over is the newest there is, until another is sealed.
    package let needsSeal: Bool
    /// Whether the release of a hold makes it begin again.
    var restartsOnRelease: Bool = false
}

/// A compaction between its COMPACT entry and its last.
package struct OpenCompaction: Equatable, Sendable {
    /// The COMPACT entry.
    package let index: LogIndex
    package let startedAt: Timestamp
    package let compaction: Compaction
    /// The newest compaction that was done before: a node whose files do not show it cannot take part.
    package let follows: LogIndex
    /// The holds as they were at its entry.
    package internal(set) var held: [[UInt8]]
    package internal(set) var cases: HeldScopes = .empty
    /// The users as they were at its entry, in ascending order, where others leave the segments; nil:
    /// commands about users stay as they are.
    package internal(set) var users: [UserID]?
    /// Whether the stubs that it leaves say who wrote their records.
    package internal(set) var keepsWriters = false
    /// Subscription updates in entries up to this index are dropped from the segments, because both
    /// of a node's state tables are newer.
    package internal(set) var settled = LogIndex.zero
    /// The output digests that a majority agreed on, one per input; empty until the step is done.
    package internal(set) var outputs: [Digest] = []

    package var isDone: Bool { !outputs.isEmpty }
    package var isByAge: Bool { CompactionPolicy(rawValue: compaction.policy)?.isByAge == true }

    /// It takes the erasures before this entry out of its inputs.
    package var erasureBound: LogIndex { compaction.erasureBound ?? index }

    /// The segments by which it advances the run. A step of a cancelled run may outlast that run.
    func progress(of run: CompactionRun) -> UInt64 {
        compaction.isStepOfRun && index > max(run.index, run.restartedAt) ? compaction.sealCount : 0
    }
}

/// How a run ended.
package struct RunResult: Equatable, Sendable {
    package enum Outcome: UInt8, Sendable {
        case completed = 1
        /// No majority made the same outputs: something is wrong with inputs or indexes.
        case noMajority = 2
        /// Its outputs were lost, or a restore ended it.
        case stopped = 3
        /// An administrator stopped it. From `LogRules.v8` on.
        case cancelled = 4
    }

    package let run: LogIndex
    package let policy: CompactionPolicy
    package let startedAt: Timestamp
    package let endedAt: Timestamp
    package let segmentCount: UInt64
    package let outcome: Outcome
}

/// The replicated retention state: holds, erased unique_ids, compactions.
package struct Retention: Equatable, Sendable {
    /// Legal holds of a cluster. One more is refused.
    package static let holdLimit = 10_000

    /// An entry that names a unique_id, and loses it when it is erased.
    struct Naming: Equatable, Sendable {
        let mark: Digest
        let index: LogIndex
    }

    /// Rises with every change of what a compaction would make.
    package internal(set) var version: UInt32 = 0
    /// In the order of their unique_ids' bytes.
    package internal(set) var holds: [Hold] = []
    package internal(set) var cases: CaseHolds = .init()
    package internal(set) var erasures: ErasureTable = .init()
    package internal(set) var run: CompactionRun?
    package internal(set) var open: OpenCompaction?
    package internal(set) var lastResult: RunResult?
    /// Belongs to `run`, or else to `lastResult`. nil if that ran under rules before 8.
    package internal(set) var account: RunAccount?
    /// SEALs that were applied, and so the segments before the open one.
    package internal(set) var sealCount: UInt64 = 0
    package internal(set) var lastSeal = LogIndex.zero
    /// The one before it.
    package internal(set) var previousSeal = LogIndex.zero
    /// The sequence of the first event behind the last SEAL.
    package internal(set) var sealedSequence = Sequence.zero
    /// The newest compaction that was done: a manifest that is behind it lacks segments.
    package internal(set) var compactedThrough = LogIndex.zero
    /// In log order.
    var naming: [Naming] = []
    /// Entries that deleted users whom commands in segments may describe yet, in log order. Under the
    /// third rules alone; the UPGRADE to them stands for all deletions before.
    package internal(set) var deletions: [LogIndex] = []

    package init() {}

    // MARK: - Asking

    package func isClosed(_ mark: Digest) -> Bool {
        erasures.contains(mark) && !PlantedBug.erasedIDReopened.isPlanted
    }

    package var hasClosed: Bool { !erasures.rows.isEmpty }

    package func hold(of uniqueID: [UInt8]) -> Hold? {
        let place = place(ofHold: uniqueID)
        return place < holds.count && holds[place].uniqueID == uniqueID ? holds[place] : nil
    }

    /// In log order.
    package var erased: [Erased] { erasures.rows }

    /// Erased unique_ids whose bytes are in segments yet.
    package var pending: [Erased] { erasures.pending }

    /// The newest entry that takes something out of segments where it still is; nil: there is none.
    package var newestErasure: LogIndex? {
        guard let erasure = erasures.newestPending else { return deletions.last }
        return max(erasure, deletions.last ?? erasure)
    }

    /// Whether no compaction is under way or owed to an erasure.
    package var isIdle: Bool { open == nil && run == nil && newestErasure == nil }

    /// The last run's result, until the log has the administrative event of its end.
    package var unrecordedEnd: RunResult? {
        run == nil && account?.isEndRecorded == false ? lastResult : nil
    }

    /// The oldest such entry.
    package var oldestErasure: LogIndex? {
        [erasures.oldestPending, deletions.first].compactMap { $0 }.min()
    }

    /// The events in `range` that nobody may see any more.
    package func hidden(in range: Range<Sequence>) -> [Sequence] {
        erasures.hidden.elements(in: range)
    }

    package func isHidden(_ sequence: Sequence) -> Bool { erasures.hidden.contains(sequence) }

    /// The erasures that were pending when `step` began, and that it removes.
    package func erased(by step: OpenCompaction) -> [Erased] {
        erasures.rows(before: step.erasureBound).filter { $0.removedBy ?? step.index >= step.index }
    }

    /// The erasures whose bytes are gone from an archive that shows the compaction at `index`.
    package func erased(through index: LogIndex) -> [Erased] {
        if let open, open.index == index, !open.compaction.isPartial,
            !open.compaction.sparesErasures
        {
            return Array(erasures.rows(before: open.erasureBound))
        }
        return erasures.rows.filter { row in row.removedBy.map { $0 <= index } ?? false }
    }

    /// The events of the pending erasures before `bound`, and the entries that name them. A
    /// compaction must rewrite both.
    package func pendingPlaces(
        before bound: LogIndex
    ) -> (sequences: [Sequence], entries: [LogIndex]) {
        let entries: [Naming] = naming.filter { named in
            guard named.index < bound, let row = erasures[named.mark] else { return false }
            return row.removedBy == nil && row.index < bound
        }
        return (pending.prefix { $0.index < bound }.flatMap(\.sequences), entries.map(\.index))
    }

    // MARK: - Applying commands

    mutating func sealed(_ header: EntryHeader) {
        sealed(at: header.index, before: header.nextSequence)
    }

    mutating func sealed(at index: LogIndex, before sequence: Sequence) {
        sealCount += 1
        previousSeal = lastSeal
        lastSeal = index
        sealedSequence = sequence
    }

    mutating func begin(_ order: CompactionOrder, at header: EntryHeader, rules: LogRules) {
        let new = makeRun(order, at: header.index, time: header.timestamp)
        run = new
        account =
            rules.recordsRunEnds
            ? RunAccount(removed: RemovedAmount(), segmentCount: new.segmentCount) : nil
        endRunIfComplete(at: header.timestamp)
    }

    /// Ends the run. Its open step goes on if that is done, and is void otherwise.
    mutating func cancelRun(at time: Timestamp) {
        guard var run else { return }
        if let step = open, step.compaction.isStepOfRun, !step.isDone { open = nil }
        run.doneCount += open?.progress(of: run) ?? 0
        account = account ?? RunAccount(segmentCount: run.segmentCount)
        end(run, .cancelled, at: time)
    }

    /// The run that a command with this index and time begins.
    func makeRun(_ order: CompactionOrder, at index: LogIndex, time: Timestamp) -> CompactionRun {
        // The newest sealed segment stays, so that followers just behind it need no files. An order
        // that seals first has another SEAL behind itself.
        let needsSeal = order.sealsFirst && lastSeal.next == index
        let count = needsSeal ? sealCount : max(sealCount, 1) - 1
        return CompactionRun(
            index: index, startedAt: time, policy: order.policy, cut: sealedSequence,
            timeBound: order.timeBound(at: time),
            applications: order.applications.map { $0.bound(at: time) }, segmentCount: count,
            needsSeal: needsSeal,
            restartsOnRelease: order.policy == .expire || order.restartsOnRelease)
    }

    mutating func addHold(
        _ id: NamedID, reason: String, author: TokenID, at header: EntryHeader
    ) {
        naming.append(Naming(mark: id.mark, index: header.index))
        guard hold(of: id.uniqueID) == nil, !id.uniqueID.isEmpty, !isClosed(id.mark) else {
            return
        }
        holds.insert(
            Hold(
                uniqueID: id.uniqueID, mark: id.mark, reason: reason, author: author,
                since: header.timestamp), at: place(ofHold: id.uniqueID))
        change()
    }

    mutating func removeHold(_ id: NamedID, at header: EntryHeader) {
        naming.append(Naming(mark: id.mark, index: header.index))
        guard hold(of: id.uniqueID) != nil else { return }
        holds.remove(at: place(ofHold: id.uniqueID))
        releasedHold(at: header.index)
    }

    /// A run by age that is under way begins again. Otherwise it would keep an event's first revisions,
    /// which it has passed, and remove the later ones.
    mutating func releasedHold(at index: LogIndex) {
        change()
        guard run?.restartsOnRelease == true else { return }
        run?.doneCount = 0
        run?.restartedAt = index
    }

    /// `isNamed`: whether a unique_id is the one that is erased.
    mutating func erase(
        _ erasure: Erasure, sequences: [Sequence], at header: EntryHeader,
        isNamed: ([UInt8]) -> Bool
    ) {
        naming.append(Naming(mark: erasure.closedMark, index: header.index))
        guard !isClosed(erasure.closedMark) else { return }
        erasures.append(
            Erased(
                mark: erasure.closedMark, index: header.index, author: erasure.author,
                erasedAt: header.timestamp, sequences: sequences, owner: erasure.owner))
        // The holds of a compaction that is done stand in state tables until it is collected. A
        // node that has its part still to do takes over what the others made.
        open?.held.removeAll(where: isNamed)
        if open?.compaction.sparesErasures == true { version += 1 } else { change() }
    }

    /// Commands in segments may describe users who are gone. What an open compaction makes it goes on
    /// to make, for it has its users; a COMPACT entry on the way is void.
    mutating func deletedUsers(at index: LogIndex) {
        deletions.append(index)
        version += 1
    }

    /// Raises the version and cancels an unfinished compaction step, whose output would now differ.
    /// A step that carries out erasures continues.
    mutating func change() {
        version += 1
        if let open, !open.isDone, open.compaction.erasureBound == nil { self.open = nil }
    }

    /// Cancels the run's unfinished step, which did not know that a reader needs the events from `start` on.
    mutating func startReader(at start: Sequence) {
        guard let step = open, step.compaction.isStepOfRun, !step.isDone else { return }
        if start < step.compaction.cut { open = nil }
    }

    // MARK: - Applying compactions

    /// Why the compaction of an entry is void where it stands in the log; nil when it opens.
    package func objection(to compaction: Compaction) -> String? {
        guard open == nil else { return "another compaction is open" }
        if let bound = compaction.erasureBound {
            let isDue: Bool = bound <= lastSeal && oldestErasure ?? bound < bound
            return isDue ? nil : "no erasure waits before its bound"
        }
        // The leader proposes a step that spares erasures only while no hold is on its way.
        if !compaction.sparesErasures {
            guard compaction.policyVersion == version else {
                return "retention \(version) and not \(compaction.policyVersion)"
            }
            let isErasure = compaction.policy == CompactionPolicy.erasures.rawValue
            guard isErasure == (newestErasure != nil) else { return "erasures come first" }
            guard compaction.isStepOfRun else { return nil }
        }
        guard let run, run.policy.rawValue == compaction.policy, run.cut == compaction.cut,
            run.timeBound == compaction.timeBound,
            run.applications == compaction.expiry?.applications ?? [],
            (1...(run.segmentCount - run.doneCount)).contains(compaction.sealCount)
        else { return "no run asks for it" }
        return nil
    }

    /// `users` are the directory's `subjects`, `rules` those of the log.
    mutating func open(
        _ compaction: Compaction, at header: EntryHeader, users: [UserID], rules: LogRules
    ) {
        guard objection(to: compaction) == nil, compaction.erasureBound == nil || rules >= .v4,
            !compaction.isPartial && !compaction.sparesErasures || rules >= .v5,
            !compaction.shortensDigests || rules >= .v6,
            compaction.unread.isEmpty || rules.compactsAroundReaders
        else { return }
        open = makeStep(
            compaction, at: header.index, time: header.timestamp, end: header.firstSequence,
            users: users, rules: rules)
    }

    /// The compaction that a COMPACT entry with this index and time opens. `end` is its sequence.
    func makeStep(
        _ compaction: Compaction, at index: LogIndex, time: Timestamp, end: Sequence,
        users: [UserID], rules: LogRules
    ) -> OpenCompaction {
        OpenCompaction(
            index: index, startedAt: time, compaction: compaction,
            follows: compactedThrough,
            held: compaction.erasureBound == nil ? holds.map(\.uniqueID) : [],
            cases: compaction.isStepOfRun && !compaction.dropsDamaged
                ? cases.scopes(before: end) : .empty,
            users: deletions.isEmpty || compaction.sparesErasures ? nil : users,
            keepsWriters: rules >= .v3,
            settled: rules >= .v3 && !compaction.isBaseline ? previousSeal : .zero)
    }

    /// false if the entry is void.
    mutating func done(_ index: LogIndex, outputs: [Digest]) -> Bool {
        guard let open, open.index == index, !open.isDone,
            outputs.count == open.compaction.inputs.count
        else { return false }
        self.open?.outputs = outputs
        compactedThrough = index
        return true
    }

    mutating func abandon(
        _ index: LogIndex, _ reason: CompactionAbandonment, at header: EntryHeader
    ) {
        guard let open, open.index == index, !open.isDone else { return }
        self.open = nil
        guard let run, reason != .superseded, open.compaction.isStepOfRun else { return }
        end(run, reason == .noMajority ? .noMajority : .stopped, at: header.timestamp)
    }

    /// Undoes the compactions after `kept`, whose outputs no member has. The entry counts as a
    /// compaction whose result is the archive as `kept` left it, so `compactedThrough` only rises.
    mutating func undoCompactions(after kept: LogIndex, at header: EntryHeader) {
        open = nil
        compactedThrough = header.index
        if account?.lastStep ?? .zero > kept { forgetRemovedAmount() }
        if let run {
            end(run, .stopped, at: header.timestamp)
        } else if lastResult?.run ?? .zero > kept {
            undoLastRun(at: header.timestamp)
        }
        reopenErasures { $0.removedBy ?? .zero > kept }
        // The state no longer says which commands describe deleted users or name erased
        // unique_ids. A deletion has the leader search all segments for both.
        deletedUsers(at: header.index)
    }

    /// The segments do not show all that the last run did.
    mutating func undoLastRun(at time: Timestamp) {
        forgetRemovedAmount()
        lastResult = lastResult.map {
            RunResult(
                run: $0.run, policy: $0.policy, startedAt: $0.startedAt, endedAt: time,
                segmentCount: 0, outcome: .stopped)
        }
    }

    /// Removed revisions may be back, so the run's end is recorded anew, without figures.
    mutating func forgetRemovedAmount() { account = account.map { _ in RunAccount() } }

    /// Makes finished erasures pending again.
    mutating func reopenErasures(where hasBytes: (Erased) -> Bool) {
        naming += erasures.reopen(where: hasBytes).map { Naming(mark: $0.mark, index: $0.index) }
        naming.sort { $0.index < $1.index }
    }

    mutating func collect(_ index: LogIndex, at header: EntryHeader) {
        guard let open, open.index == index, open.isDone else { return }
        self.open = nil
        if open.compaction.finishesErasures {
            let bound: LogIndex = open.erasureBound
            deletions.removeAll { $0 < bound }
            erasures.finish(before: bound, by: index)
            naming = naming.filter { $0.index >= bound || erasures[$0.mark]?.removedBy != index }
        } else if let run {
            self.run?.doneCount += open.progress(of: run)
            endRunIfComplete(at: header.timestamp)
        }
    }

    private mutating func endRunIfComplete(at time: Timestamp) {
        if let run, run.doneCount == run.segmentCount { end(run, .completed, at: time) }
    }

    mutating func end(
        _ run: CompactionRun, _ outcome: RunResult.Outcome, at time: Timestamp
    ) {
        lastResult = RunResult(
            run: run.index, policy: run.policy, startedAt: run.startedAt, endedAt: time,
            segmentCount: run.doneCount, outcome: outcome)
        self.run = nil
    }

    private func place(ofHold uniqueID: [UInt8]) -> Int {
        holds.partitionPoint { $0.uniqueID.lexicographicallyPrecedes(uniqueID) }
    }
}
