import Bytes
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// The leader's part in compactions: it proposes the entries. Everything is decided on applied state,
// one entry at a time, so that a new leader goes on where the last one was.
// The overview is in docs/internals/compaction.md, under "Steps".

/// The leader's state for tracking the open compaction and starting the next.
struct CompactionLead {
    /// The compaction of erasures that is being prepared.
    private var round: ErasureRound?
    /// How far the members are, as they said last.
    private var reports: [NodeID: CompactionReport] = [:]
    /// The newest entry that this leader proposed for a compaction.
    private var proposed = LogIndex.zero
    /// When this leader began to wait for the open compaction.
    private var waiting: (compaction: LogIndex, since: Instant)?
    /// After a step of erasures without a majority. A run that fails is over, and delays nothing.
    private var retryAt = Instant.zero
    /// The free bytes of the members then. With more, or after a run, the erasures are tried at once.
    private var failure: (free: UInt64, lastRun: RunResult?) = (0, nil)
    /// A round has ended since the run's last step, so it is the run's turn.
    private var isRunsTurn: Bool = false
    /// After a step of the baseline without a majority, whose failure delays neither erasures nor runs.
    private var baselineRetryAt: Instant = .zero
    private var burst = ErasureBurst()
    private var lostOutputs: LostOutputs = .init()
    private var lateCoverage: LateCoverage = .init()
    private var notices: RemovalNotices = .init()
    var scheduled = ScheduledRuns()
    /// The events that this node's outputs of the open step give up. `drop-damaged` needs the same outputs of
    /// all members, so it holds for all.
    var dropped: DroppedEvents?

    mutating func note(_ report: CompactionReport?, of member: NodeID) { reports[member] = report }

    /// The maintainer has looked at a segment.
    mutating func looked(at place: Int, _ version: UInt32, describesOthers: Bool) {
        round?.looked(at: place, version, describesOthers: describesOthers)
    }

    /// A batch has proposed its first erasures.
    mutating func beginBatch(_ log: ReplicatedLog, now: Instant) {
        burst.expectMore(pause: log.settings.erasurePauseNanoseconds, now: now)
    }

    /// Such a batch has no results yet.
    mutating func continueBatch(now: Instant) { burst.extend(now: now) }

    /// Whether only a new entry can give it work. A schedule follows the wall clock, which may jump.
    func isIdle(_ log: ReplicatedLog) -> Bool {
        guard log.serves else { return true }
        return round == nil && log.hasCompacted && log.ledger.retention.isIdle
            && log.ledger.pendingBaseline == nil && log.activeSchedule == nil
    }

    mutating func advance(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard log.serves else { return }
        scheduled.follow(log, &turn)
        if let newest = log.ledger.retention.newestErasure {
            burst.note(newest, pause: log.settings.erasurePauseNanoseconds, now: turn.now)
        }
        if round != nil || log.ledger.retention.open?.compaction.isStepOfRun == false {
            burst.restart(now: turn.now)
        }
        guard proposed <= log.ledger.applied else { return }
        if let kept = lostOutputs.compactionToKeep(reports, log, now: turn.now) {
            round = nil
            propose(.compactAbandoned(compaction: kept, .outputsLost), &log, &turn)
        } else if let open = log.ledger.retention.open {
            judge(open, &log, &turn)
        } else if let newest = log.ledger.retention.newestErasure {
            if !yieldsToRun(&log, &turn) { advanceRound(newest: newest, &log, &turn) }
        } else if let baseline = log.ledger.pendingBaseline, turn.now >= baselineRetryAt {
            beginStep(of: baseline, &log, &turn)
        } else {
            advanceRun(&log, &turn)
        }
    }

    private mutating func advanceRun(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        if let run = log.ledger.retention.run {
            beginStep(of: run, &log, &turn)
        } else if let index = scheduled.beginRun(&log, &turn) {
            proposed = index
        }
    }

    /// Between rounds of erasures a run takes one step, and more while the next round has to wait.
    private mutating func yieldsToRun(_ log: inout ReplicatedLog, _ turn: inout Turn) -> Bool {
        guard round == nil, log.ledger.rules.version >= .v5 else { return false }
        let floor = log.settings.budget.floor(total: log.disks.own.total)
        if turn.now < retryAt,
            log.commonFreeBytes(now: turn.now) > failure.free + floor / 4
                || log.ledger.retention.lastResult != failure.lastRun
        {
            retryAt = .zero
        }
        let mustWait =
            turn.now < retryAt
            || burst.mayGoOn(pause: log.settings.erasurePauseNanoseconds, now: turn.now)
        guard mustWait || isRunsTurn && log.ledger.retention.run != nil else { return false }
        advanceRun(&log, &turn)
        return true
    }

    // MARK: - Ending one

    private mutating func judge(
        _ open: OpenCompaction, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        // Nothing is dropped of which any member has a good copy.
        let needsAll = open.compaction.dropsDamaged && !open.isDone
        let voters = needsAll ? log.memberRows.map(\.id) : log.consensus.configuration.voters
        let quorum = needsAll ? voters.count : log.consensus.configuration.quorum
        let current = voters.compactMap { reports[$0] }.filter {
            $0.compaction == open.index && $0.stage.counts(under: log.ledger.rules.version)
        }
        let stages = current.map(\.stage)
        if open.isDone {
            guard stages.count(where: { $0 == .swapped }) >= quorum else { return }
            propose(.collect(compaction: open.index), &log, &turn)
            return
        }
        let completion = StepCompletion(open, agreedAmong: current, quorum: quorum)
        // Events of the open batch are in no entry yet.
        if completion != nil, !open.cases.isEmpty { log.closeBatch(&turn) }
        let coverage: LateCoverage.Result = lateCoverage.advance(open, &log, &turn)
        if let completion {
            switch coverage {
            case .clear:
                proposed = completion.propose(dropping: dropped, &notices, &log, &turn) ?? proposed
            case .found:
                propose(.compactAbandoned(compaction: open.index, .superseded), &log, &turn)
            case .undecided: break
            }
            return
        }
        if waiting?.compaction != open.index {
            waiting = (open.index, turn.now)
        }
        let waited = turn.now.nanoseconds(since: waiting?.since ?? turn.now)
        let lostCount =
            open.compaction.dropsDamaged
            ? 0 : log.lost.count { open.compaction.inputs.contains($0.digest) }
        if lostCount > 0, let run = log.ledger.retention.run, open.compaction.isStepOfRun,
            inputs(of: run, log, now: turn.now)?.segments.contains(where: log.lost.contains)
                == false
        {
            return propose(.compactAbandoned(compaction: open.index, .superseded), &log, &turn)
        }
        if open.compaction.isStepOfRun, holdsUpErasures(open, waited: waited, log, now: turn.now) {
            return propose(.compactAbandoned(compaction: open.index, .superseded), &log, &turn)
        }
        guard
            stages.count == voters.count || lostCount > 0
                || waited >= log.settings.compactionNanoseconds
        else { return }
        let later: Instant = turn.now.advanced(byNanoseconds: log.settings.compactionNanoseconds)
        if open.compaction.isBaseline {
            baselineRetryAt = later
        } else if !open.compaction.isStepOfRun {
            (retryAt, round) = (later, nil)
            failure = (log.commonFreeBytes(now: turn.now), log.ledger.retention.lastResult)
        }
        turn.notices.append(.compactionAbandoned(open.index))
        propose(.compactAbandoned(compaction: open.index, .noMajority), &log, &turn)
    }

    /// Whether a round of erasures could begin, while this step waits for the repair of an input. The
    /// peer that has a good copy may be down for long.
    private func holdsUpErasures(
        _ open: OpenCompaction, waited: UInt64, _ log: ReplicatedLog, now: Instant
    ) -> Bool {
        guard open.compaction.sparesErasures, log.ledger.retention.newestErasure != nil,
            waited >= ParkedRead.waitNanoseconds, now >= retryAt,
            !burst.mayGoOn(pause: log.settings.erasurePauseNanoseconds, now: now)
        else { return false }
        return log.catalogue.archive.segments.contains {
            log.damaged.contains($0.firstIndex) && open.compaction.inputs.contains($0.digest)
        }
    }

    // MARK: - Who has the outputs

    /// Whether the member's archive shows all compactions that are done, as far as it has said.
    private func hasCompacted(_ member: NodeID, _ log: ReplicatedLog) -> Bool {
        guard member != log.identity.nodeID, log.ledger.retention.compactedThrough > .zero else {
            return log.hasCompacted
        }
        guard let report = reports[member] else { return false }
        // It takes part in the next one when it has the last one's outputs.
        return report.compaction > log.ledger.retention.compactedThrough
            || report
                == CompactionReport(
                    compaction: log.ledger.retention.compactedThrough, stage: .swapped)
    }

    /// Whether `member` may become a voter, or go, with `voters` then. Files that a compaction replaced
    /// are gone when a majority has its outputs; were that majority replaced by others without them, nobody
    /// could be asked for them any more, and the compaction would have to be undone (`LostOutputs`).
    func keepsOutputs(
        _ voters: [NodeID], changing member: NodeID, _ log: ReplicatedLog, now: Instant
    ) -> Bool {
        let isAdded = voters.contains(member)
        // One that is silent has nothing to give.
        let has =
            hasCompacted(member, log)
            && (isAdded || log.consensus.isReachable(member, now: now))
        return has == isAdded || voters.count { hasCompacted($0, log) } > voters.count / 2
    }

    // MARK: - Beginning one

    /// Works towards the compaction of the erasures that were there when the round began.
    private mutating func advanceRound(
        newest: LogIndex, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        guard turn.now >= retryAt else { return }
        if round?.isOvertaken(log.ledger) == true { round = nil }
        if round == nil, !burst.mayGoOn(pause: log.settings.erasurePauseNanoseconds, now: turn.now)
        {
            round = ErasureRound(through: newest, log.ledger.retention)
        }
        guard let target = round?.target, let step = round?.nextStep(log, &turn) else { return }
        switch step {
        case .wait: break
        case .seal: sealOnce(behind: target, &log, &turn)
        case .compact(let inputs, let bound, let isPartial):
            if !isPartial { (round, isRunsTurn) = (nil, log.ledger.retention.run != nil) }
            guard inputs.count <= Records.Compaction.inputLimit else {
                retryAt = turn.now.advanced(byNanoseconds: log.settings.compactionNanoseconds)
                let reason: String =
                    "\(inputs.count) segments hold what is erased, more than an entry can name"
                return turn.notices.append(.compactionFailed(target, reason))
            }
            begin(
                inputs, CompactionPolicy.erasures.rawValue,
                cut: log.ledger.retention.sealedSequence, timeBound: Timestamp(microseconds: .max),
                erasureBound: log.ledger.rules.version >= .v4 ? bound : nil, isPartial: isPartial,
                &log, &turn)
            round?.proposed(proposed, inputCount: inputs.count)
        }
    }

    private mutating func beginStep(
        of run: CompactionRun, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        if run.needsSeal, log.ledger.retention.lastSeal < run.index {
            return sealOnce(behind: run.index, &log, &turn)
        }
        let sparesErasures = log.ledger.rules.version >= .v5
        guard log.hasCompacted, !sparesErasures || !log.mayVoidStep(sparingErasures: true),
            let inputs = inputs(of: run, log, now: turn.now)
        else { return }
        let expiry = ExpiryStep(
            applications: run.applications, anchors: ExpiryAnchors.sizes(log),
            mergedByteLimit: UInt32(clamping: log.settings.segmentBytes))
        isRunsTurn = false
        begin(
            inputs.segments, run.policy.rawValue, cut: run.cut, timeBound: run.timeBound,
            sparesErasures: sparesErasures, sealCount: inputs.sealCount, expiry: expiry, &log, &turn
        )
    }

    private func inputs(of run: CompactionRun, _ log: ReplicatedLog, now: Instant) -> StepInputs? {
        StepInputs(
            of: run, limit: log.stepLimit(now: now), mergedByteLimit: log.settings.segmentBytes,
            releasedHolds: log.ledger.retention.releasedHoldEntries,
            lost: run.policy == .dropDamaged ? [] : log.lost, log.catalogue.archive)
    }

    private mutating func beginStep(
        of baseline: PendingBaseline, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        guard log.hasCompacted,
            let inputs = StepInputs(
                after: baseline.doneCount, of: baseline.segmentCount,
                limit: log.settings.compactionSegments, log.catalogue.archive),
            let last = inputs.segments.last
        else { return }
        begin(
            inputs.segments, Records.Compaction.baselinePolicy, cut: last.nextSequence,
            timeBound: Timestamp(microseconds: .max), sealCount: inputs.sealCount, &log, &turn)
    }

    private mutating func begin(
        _ inputs: [SegmentDescriptor], _ policy: UInt32, cut: Sequence,
        timeBound: Timestamp, erasureBound: LogIndex? = nil, isPartial: Bool = false,
        sparesErasures: Bool = false, sealCount: UInt64? = nil, expiry: ExpiryStep? = nil,
        _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) {
        let generation = inputs.reduce(0) { max($0, $1.generation) } + 1
        propose(
            .compact(
                Records.Compaction(
                    inputs: inputs.map(\.digest), cut: cut, policy: policy,
                    policyVersion: log.ledger.retention.version, timeBound: timeBound,
                    generation: generation, erasureBound: erasureBound, isPartial: isPartial,
                    sparesErasures: sparesErasures, sealCount: sealCount, expiry: expiry,
                    shortensDigests: log.ledger.rules.version >= .v6)), &log, &turn)
    }

    /// Seals the open segment behind the entry, with an entry of no meaning in one that is empty.
    private mutating func sealOnce(
        behind index: LogIndex, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        log.closeBatch(&turn)
        if let last = log.catalogue.lastHeader, last.kind == .seal, last.index > index {
            log.propose(.noOperation, &turn)
        }
        log.seal(&turn)
        proposed = log.catalogue.lastIndex
    }

    private mutating func propose(
        _ payload: ControlPayload, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        proposed = log.propose(payload, &turn)
    }
}

extension ReplicatedLog {
    /// Whether this node's own archive is where the log says; else there is nothing to name yet.
    var hasCompacted: Bool {
        catalogue.archive.compactedThrough >= ledger.retention.compactedThrough
    }
}
