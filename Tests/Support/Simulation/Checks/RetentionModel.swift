import Bytes
import Crypto
import Records

/// The data that the compactions and erasures of a log take away, worked out from its entries as
/// they were committed, without the product's own state.
package struct RetentionModel {
    struct Erased: Equatable {
        /// The ERASE entry.
        let index: LogIndex
        let mark: Digest
        /// The compaction that took it out of the segments.
        var removedBy: LogIndex?
    }

    private struct Run {
        let policy: CompactionPolicy
        let cut: Sequence
        let timeBound: Timestamp
        let segmentCount: Int
        let restartsOnRelease: Bool
        var doneCount = 0
        /// The step that was open when the run began, or began again for a released hold.
        var uncounted: LogIndex?
    }

    fileprivate struct Open {
        let index: LogIndex
        let compaction: Records.Compaction
        let held: Set<[UInt8]>
        let term: Term
        /// Whether it leaves who wrote what it takes away.
        let keepsWriters: Bool
        var isDone = false
    }

    /// Erasures by unique_id; looked up, never walked.
    private(set) var erased: [[UInt8]: Erased] = [:]
    /// Sequences that a policy took away.
    private(set) var compacted: Set<Int> = []
    /// Those that `latest` took.
    private(set) var takenAsOutdated: Set<Int> = []
    /// Those of which nobody can tell any more who wrote them.
    private(set) var anonymous: Set<Int> = []
    private(set) var expiry: ExpiryModel = .init()
    /// The unique_ids that a hold's command names, which may be in a segment after the bound.
    private(set) var named: Set<[UInt8]> = []
    /// Situations that the log went through.
    private(set) var reached: [CoverageCase] = []
    private(set) var doneCount = 0
    /// The most microseconds by which a scheduled run's time bound passed those of all earlier runs.
    /// The first scheduled run does not count. Of abandoned runs, only that one sets a bound.
    private(set) var longestScheduledAdvance: Int64 = 0

    /// The sequence behind each SEAL.
    private var ends: [Sequence] = []
    private var lastSeal = LogIndex.zero
    private var version: UInt32 = 0
    private var held: Set<[UInt8]> = []
    private(set) var cases: CaseHoldModel = .init()
    private var run: Run?
    /// The revisions that the newest run took; nil if the log cannot know.
    private var takenByRun: Int?
    /// Says what is wrong with the record of some run's end; nil if all are right.
    private(set) var wrongEnd: String?
    /// The order of the newest run, or its last step that was done.
    private var lastChangeOfRun: LogIndex = .zero
    private var highestBound = Int64.min
    /// The value that `highestBound` returns to if the run under way is abandoned.
    private var boundWithoutRun = Int64.min
    private var hasScheduledRun = false
    private var open: Open?
    /// The compaction that took each of `compacted` first.
    private var takenBy: [Int: LogIndex] = [:]
    /// The partial step that made each of these an erased stub. A run may follow before its round ends.
    private var erasedBy: [Int: LogIndex] = [:]
    private var marks: ClosedMark?
    private var rules = LogRules.v1
    /// Entries that deleted users whom segments may describe yet.
    private var deletions: [LogIndex] = []
    /// The current or former user of each e-mail address; looked up, never walked.
    private var addresses: [[UInt8]: UserID] = [:]
    private(set) var deletedUsers: Set<UserID> = []

    package init() {}

    /// Nothing is under way.
    var isSettled: Bool { run == nil && open == nil && !isErasing }

    private var isErasing: Bool {
        !deletions.isEmpty || erased.values.contains { $0.removedBy == nil }
    }

    /// The expected remainder of an event when no compaction is running.
    func remains(of row: LogAudit.Row, at sequence: Int) -> LogAudit.Remains {
        if expiry.expired[sequence] != nil { return .expired }
        guard !row.isAdministration else { return .whole }
        if let erased = erased[row.uniqueID] { return .erased(mark: erased.mark) }
        return compacted.contains(sequence) ? .compacted : .whole
    }

    /// The event's remainder in the outputs of the open compaction, which spares later erasures.
    func remainsInOutputs(of row: LogAudit.Row, at sequence: Int) -> LogAudit.Remains {
        guard expiry.expired[sequence] == nil, !row.isAdministration,
            let open, let erased = erased[row.uniqueID],
            open.compaction.erasureBound.map({ erased.index > $0 })
                ?? (erased.removedBy == nil && erasedBy[sequence] == nil)
        else { return remains(of: row, at: sequence) }
        return compacted.contains(sequence) ? .compacted : .whole
    }

    // MARK: - Entries

    mutating func begin(cluster: Identifier) { marks = ClosedMark(genesis: cluster) }

    mutating func begin(_ genesis: Genesis) {
        rules = LogRules(rawValue: genesis.applyRules) ?? .v1
    }

    var hasSecrets: Bool { !erased.isEmpty || !deletedUsers.isEmpty }

    /// Whether this is an erased unique_id, or the address of a user who was deleted.
    func isSecret(_ text: [UInt8]) -> Bool {
        erased[text] != nil || addresses[text].map { deletedUsers.contains($0) } ?? false
    }

    private mutating func follow(_ change: DirectoryChange, at header: EntryHeader) {
        switch change {
        case .createUser(let row): addresses[Array(row.email.utf8)] = row.id
        case .updateUser(let change):
            if let email = change.email { addresses[Array(email.utf8)] = change.id }
        case .signIn(let signIn): addresses[Array(signIn.person.email.utf8)] = signIn.session.user
        case .deleteUser(let id):
            deletedUsers.insert(id)
            if rules >= .v3 { deleteUsers(at: header.index) }
        case .createSubscription(let row): startReader(at: row.position)
        case .resetSubscription(_, let start, _), .changeSink(_, .resume(let start)):
            startReader(at: start)
        case .changeSink(_, .update): startReader(at: .zero)
        default: break
        }
    }

    private mutating func startReader(at start: Sequence) {
        guard rules.compactsAroundReaders, let step = open, step.compaction.isStepOfRun,
            !step.isDone,
            start < step.compaction.cut
        else { return }
        open = nil
        reached.append(.compactionVoidedByChange)
    }

    /// Users were deleted, here or before the rules that say what becomes of them.
    private mutating func deleteUsers(at index: LogIndex) {
        deletions.append(index)
        version += 1
    }

    mutating func seal(_ header: EntryHeader) {
        ends.append(header.nextSequence)
        lastSeal = header.index
    }

    mutating func apply(_ command: DirectoryCommand, at header: EntryHeader) {
        switch command.change {
        case .look where command.request.high == FiledRecord.lastingRequest: break
        case .look, .compact, .stopCompaction, .directory(.createSession), .directory(.signIn),
            .directory(.deleteSession):
            expiry.allow(header.firstSequence..<header.nextSequence)
        case .addHold(let id, _), .removeHold(let id): named.insert(id.uniqueID)
        default: break
        }
        switch command.change {
        case .directory(let change): follow(change, at: header)
        case .createToken, .revokeToken, .eraseRecords, .eraseBatch, .look, .setRetention: break
        case .compact(let order):
            noteBound(of: order, isScheduled: command.author == TokenID(0), at: header)
            begin(order, at: header)
        case .stopCompaction: stopRun()
        case .addHold(let id, _):
            guard erased[id.uniqueID] == nil else { return }
            if held.insert(id.uniqueID).inserted { change() }
        case .removeHold(let id):
            guard held.remove(id.uniqueID) != nil else { return }
            release()
        case .addCaseHold(let hold):
            guard cases.scopes[hold.name] == nil else { return }
            cases.scopes[hold.name] = hold.scope
            change()
        case .removeCaseHold(let name):
            if cases.scopes.removeValue(forKey: name) != nil { release() }
        case .erase(let uniqueID, _):
            guard erased[uniqueID] == nil, let marks else { return }
            erased[uniqueID] = Erased(index: header.index, mark: marks.mark(of: uniqueID))
            if open?.compaction.sparesErasures == true { version += 1 } else { change() }
        }
    }

    /// `rows` are those of the entries so far, and `records` are the entry's removal records.
    mutating func apply(
        _ payload: ControlPayload, at header: EntryHeader, rows: [LogAudit.Row],
        records: [RemovalRecord] = []
    ) {
        switch payload {
        case .compact(let compaction): begin(compaction, at: header, rows: rows)
        case .compactDone(let index, let outputs, _, _):
            guard let open, open.index == index, !open.isDone,
                outputs.count == open.compaction.inputs.count
            else { return }
            self.open?.isDone = true
            doneCount += 1
            if open.compaction.isStepOfRun { lastChangeOfRun = index }
            let gone = goneCount(rows)
            take(open, rows, records.flatMap(\.ranges))
            takenByRun = takenByRun.map { [count = goneCount(rows)] in $0 + count - gone }
            expiry.allow(header.firstSequence..<header.nextSequence, ofRemovals: records)
        case .compactAbandoned(let kept, .outputsLost): undo(after: kept, at: header)
        case .compactAbandoned(let index, let reason):
            guard let open, open.index == index, !open.isDone else { return }
            self.open = nil
            guard reason != .superseded, open.compaction.isStepOfRun else { return }
            (run, highestBound) = (nil, boundWithoutRun)
        case .collect(let index):
            guard let open, open.index == index, open.isDone else { return }
            self.open = nil
            if header.term != open.term { reached.append(.collectedAfterLeaderChange) }
            collect(open)
        case .upgrade(let version):
            guard let version = LogRules(rawValue: version), version > rules else { return }
            if version >= .v3, rules < .v3 { deleteUsers(at: header.index) }
            rules = version
        case .seal, .membership, .erase, .checkpoint, .anchor, .signingKey: break
        }
    }

    private mutating func stopRun() {
        guard run != nil else { return }
        let step: Open? = open?.compaction.isStepOfRun == true ? open : nil
        reached.append(
            step.map { $0.isDone ? .stopFollowedStep : .stopVoidedStep } ?? .stopBetweenSteps)
        if step?.isDone == false { open = nil }
        (run, highestBound) = (nil, boundWithoutRun)
    }

    /// The record of a run's end must have the number of revisions that the run took, unless that is unknown.
    mutating func note(endOfRun details: String) {
        let expected = takenByRun.map { "\"revisions_removed\":\($0)," }
        guard expected.map(details.contains) == false else { return }
        wrongEnd = "a run took \(takenByRun ?? 0) revisions, and records \(details)"
    }

    private func goneCount(_ rows: [LogAudit.Row]) -> Int {
        rows.indices.count {
            !rows[$0].isAdministration && (compacted.contains($0) || expiry.expired[$0] != nil)
        }
    }

    private mutating func release() {
        change()
        guard run?.restartsOnRelease == true else { return }
        let step: LogIndex? = open?.index
        run?.doneCount = 0
        run?.uncounted = step
    }

    private mutating func change() {
        version += 1
        if open?.isDone == false, open?.compaction.erasureBound == nil {
            open = nil
            reached.append(.compactionVoidedByChange)
        }
    }

    // MARK: - Compactions

    private mutating func noteBound(
        of order: CompactionOrder, isScheduled: Bool, at header: EntryHeader
    ) {
        if run == nil { boundWithoutRun = highestBound }
        guard order.hasPeriod else { return }
        let bound = header.timestamp.microseconds - Int64(order.keptMicroseconds)
        if isScheduled, hasScheduledRun {
            longestScheduledAdvance = max(longestScheduledAdvance, bound - highestBound)
        }
        highestBound = max(highestBound, bound)
        if isScheduled, !hasScheduledRun { boundWithoutRun = highestBound }
        hasScheduledRun = hasScheduledRun || isScheduled
    }

    private mutating func begin(_ order: CompactionOrder, at header: EntryHeader) {
        guard run == nil else { return }
        (takenByRun, lastChangeOfRun) = (rules.recordsRunEnds ? 0 : nil, header.index)
        let isBehindSeal = order.sealsFirst && lastSeal.next == header.index
        let bound = Int64(clamping: order.keptMicroseconds)
        let count = isBehindSeal ? ends.count : max(ends.count, 1) - 1
        guard count > 0 else { return }
        run = Run(
            policy: order.policy, cut: ends.last ?? .zero,
            timeBound: order.hasPeriod
                ? header.timestamp.advanced(byMicroseconds: -Int(bound))
                : Timestamp(microseconds: .max),
            segmentCount: count,
            restartsOnRelease: order.policy == .expire || order.restartsOnRelease,
            uncounted: open?.index)
    }

    private mutating func begin(
        _ compaction: Records.Compaction, at header: EntryHeader, rows: [LogAudit.Row]
    ) {
        guard open == nil,
            compaction.erasureBound != nil || compaction.sparesErasures
                || compaction.policyVersion == version
        else { return }
        let covered: Set<[UInt8]> = cases.heldIDs(in: rows, cut: compaction.cut, self)
        let next = Open(
            index: header.index, compaction: compaction, held: held.union(covered),
            term: header.term,
            keepsWriters: rules >= .v3)
        guard next.isErasure == isErasing || compaction.sparesErasures else { return }
        if compaction.sparesErasures, isErasing { reached.append(.runPassedErasure) }
        if compaction.isStepOfRun {
            guard let run, run.policy.rawValue == compaction.policy, run.cut == compaction.cut,
                run.timeBound == compaction.timeBound,
                Int(compaction.sealCount) <= run.segmentCount - run.doneCount
            else { return }
        }
        open = next
    }

    /// Takes what the policy says out of the segments that the step goes over.
    private mutating func take(_ open: Open, _ rows: [LogAudit.Row], _ ranges: [RemovalRange]) {
        if open.compaction.isBaseline { reached.append(.earlierRemovalsRecorded) }
        if open.compaction.isPartial, let bound = open.compaction.erasureBound {
            for range in ranges {
                for sequence in Int(range.first.value)..<Int(range.sequences.upperBound.value)
                where erased[rows[sequence].uniqueID]?.index ?? bound < bound
                    && erasedBy[sequence] == nil
                {
                    erasedBy[sequence] = open.index
                }
            }
        }
        guard open.compaction.isStepOfRun, let run else { return }
        let compaction = open.compaction
        let begin = run.doneCount == 0 ? 0 : Int(ends[run.doneCount - 1].value)
        let end = Int(ends[run.doneCount + Int(compaction.sealCount) - 1].value)
        if run.policy == .expire { return expire(begin..<end, open, rows, ranges) }
        let cut = min(Int(compaction.cut.value), rows.count)
        var newest: [[UInt8]: Int] = [:]
        var newestOfOwner: [[UInt8]: Int] = [:]
        for sequence in 0..<cut
        where !rows[sequence].isAdministration && expiry.expired[sequence] == nil
            && rows[sequence].recordedAt < compaction.timeBound
        {
            newest[rows[sequence].uniqueID] = sequence
            if !rows[sequence].isForeign { newestOfOwner[rows[sequence].uniqueID] = sequence }
        }
        for sequence in begin..<min(end, cut) {
            let row = rows[sequence]
            let stays = (row.isForeign ? newest : newestOfOwner)[row.uniqueID]
            guard !row.isAdministration, erased[row.uniqueID]?.index ?? open.index >= open.index,
                expiry.expired[sequence] == nil, row.recordedAt < compaction.timeBound,
                run.policy == .newerThan || stays != sequence,
                !compaction.unread.contains(where: { $0.contains(Sequence(UInt64(sequence))) })
            else { continue }
            if open.held.contains(row.uniqueID) {
                reached.append(.holdKeptEvent)
            } else {
                if compacted.insert(sequence).inserted {
                    takenBy[sequence] = open.index
                    if run.policy == .latest { takenAsOutdated.insert(sequence) }
                }
                if !open.keepsWriters { anonymous.insert(sequence) }
            }
        }
    }

    private mutating func expire(
        _ sequences: Range<Int>, _ open: Open, _ rows: [LogAudit.Row], _ ranges: [RemovalRange]
    ) {
        // A step also takes the previous one's last output, to merge more into it.
        let first: Int = ranges.map { Int($0.first.value) }.reduce(sequences.lowerBound, min)
        let erased: [[UInt8]: Erased] = erased
        let step = ExpiryModel.Step(
            compaction: open.compaction, sequences: first..<sequences.upperBound, ranges: ranges,
            isErased: { erased[$0]?.index ?? open.index < open.index },
            isHeld: { open.held.contains(rows[$0].uniqueID) })
        let count: Int = expiry.expired.count
        for sequence in expiry.take(step, at: open.index, rows: rows) {
            if compacted.insert(sequence).inserted { takenBy[sequence] = open.index }
            reached.append(.expiryLeftStub)
        }
        if expiry.expired.count > count { reached.append(.eventExpired) }
    }

    /// No member has the files of the compactions after `kept`: what they took is back.
    private mutating func undo(after kept: LogIndex, at header: EntryHeader) {
        reached.append(.compactionsUndone)
        if run != nil { highestBound = boundWithoutRun }
        if lastChangeOfRun > kept { takenByRun = nil }
        (open, run) = (nil, nil)
        expiry.undo(after: kept)
        erasedBy = erasedBy.filter { $0.value <= kept }
        for (sequence, index) in takenBy where index > kept {
            compacted.remove(sequence)
            takenAsOutdated.remove(sequence)
            anonymous.remove(sequence)
            takenBy[sequence] = nil
        }
        for id in erased.keys where erased[id]?.removedBy ?? .zero > kept {
            erased[id]?.removedBy = nil
        }
        deleteUsers(at: header.index)
    }

    private mutating func collect(_ open: Open) {
        if open.compaction.isPartial { return reached.append(.erasureTookSteps) }
        if open.isErasure {
            let bound: LogIndex = open.compaction.erasureBound ?? open.index
            deletions.removeAll { $0 < bound }
            for id in erased.keys where erased[id].map({ $0.index < bound }) ?? false {
                if erased[id]?.removedBy == nil { erased[id]?.removedBy = open.index }
            }
            if erased.values.contains(where: { (bound..<open.index).contains($0.index) }) {
                reached.append(.erasureLeftForNextRound)
            }
            return
        }
        guard open.compaction.isStepOfRun, open.index != run?.uncounted else { return }
        run?.doneCount += Int(open.compaction.sealCount)
        if let run, run.doneCount == run.segmentCount { self.run = nil }
    }
}

extension RetentionModel.Open {
    fileprivate var isErasure: Bool { compaction.policy == CompactionPolicy.erasures.rawValue }
}
