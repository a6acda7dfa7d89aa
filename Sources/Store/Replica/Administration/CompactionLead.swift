import Bytes
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

/// Proposes the entries of compactions, on the leader.
///
/// 1. Without an open step it chooses work: pending erasures (`ErasureScheduler`), then the
///    baseline, then a run. It proposes COMPACT for some of that work's segments. A run of
///    `drop-damaged` goes before the baseline.
/// 2. Every member makes its own outputs, and reports their digests again and again.
/// 3. If a majority agrees, it proposes COMPACT_DONE, and members swap their files. Otherwise it
///    abandons the step.
/// 4. When a majority has swapped, it proposes GC, and members delete the old files.
/// 5. When a run is over, it records the result, before another run can begin.
///
/// If no member has the outputs of a step that is done, `LostOutputs` goes before all of this.
/// Each decision rests on applied state, with one entry on its way at a time. So a new leader
/// continues where the last one stopped. See docs/internals/compaction.md.
struct CompactionLead {
    /// The leader's decision about the open step.
    private enum StepDecision {
        case wait
        case complete(StepCompletion)
        case collect
        case abandon(CompactionAbandonment)
    }

    /// How far the members are, as they said last.
    private(set) var reports: [NodeID: CompactionReport] = [:]
    /// The newest entry that this leader proposed for a compaction, or that one waits for.
    private var proposed = LogIndex.zero
    /// When this leader began to wait for the open compaction.
    private var waiting: (compaction: LogIndex, since: Instant)?
    /// After a step of the baseline without a majority, whose failure delays neither erasures nor runs.
    private var baselineRetryAt: Instant = .zero
    private var damage: KnownDamage = .init()
    private var lostOutputs: LostOutputs = .init()
    private var lateCoverage: LateCoverage = .init()
    private var notices: RemovalNotices = .init()
    var erasures: ErasureScheduler = .init()
    var scheduled = ScheduledRuns()
    /// The events that this node's outputs of the open step give up. `drop-damaged` needs the same outputs of
    /// all members, so it holds for all.
    var dropped: DroppedEvents?

    mutating func note(_ report: CompactionReport?, of member: NodeID) { reports[member] = report }

    /// Proposes nothing until the entry is applied, because it changes what a step must spare.
    mutating func wait(for entry: LogIndex) { proposed = max(proposed, entry) }

    /// Whether only a new entry can give it work. A schedule follows the wall clock, which may jump.
    func isIdle(_ log: ReplicatedLog) -> Bool {
        guard log.serves else { return true }
        return !erasures.hasRound && log.hasCompacted && log.ledger.retention.isIdle
            && log.ledger.retention.unrecordedEnd == nil && log.ledger.pendingBaseline == nil
            && log.activeSchedule == nil
    }

    mutating func advance(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard log.serves else { return }
        scheduled.follow(log, &turn)
        erasures.observe(log, now: turn.now)
        if damage.update(log) {
            baselineRetryAt = .zero
            erasures.endDelay()
        }
        guard proposed <= log.ledger.applied else { return }
        if let kept = lostOutputs.compactionToKeep(reports, log, now: turn.now) {
            erasures.cancelRound()
            proposed = log.propose(.compactAbandoned(compaction: kept, .outputsLost), &turn)
        } else if let result = log.ledger.retention.unrecordedEnd {
            proposed = log.recordEnd(of: result, &turn)
        } else if let open = log.ledger.retention.open {
            let decision = decide(on: open, &log, &turn)
            carryOut(decision, on: open, &log, &turn)
        } else if let newest = log.ledger.retention.newestErasure {
            advanceErasures(newest: newest, &log, &turn)
        } else if let baseline = log.ledger.pendingBaseline, mayRecord(log, now: turn.now) {
            if log.hasCompacted, let step = Records.Compaction(next: baseline, log) {
                proposed = log.propose(.compact(step), &turn)
            }
        } else {
            advanceRun(&log, &turn)
        }
    }

    // MARK: - Ending a step

    private mutating func decide(
        on open: OpenCompaction, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> StepDecision {
        // A step of `latest` from before the upgrade spares nothing, and there is a reader now.
        if open.compaction.policy == CompactionPolicy.latest.rawValue, !open.isDone,
            !log.ledger.considersReaders(in: open), !log.ledger.directory.subscriptions.isEmpty
        {
            return .abandon(
                log.ledger.rules.version.compactsAroundReaders ? .superseded : .operatorRequest)
        }
        // The run repeats a step from before an upgrade. After a long stop the nodes would distrust its
        // time, and for `latest` the previous release would drop stops that have to stay.
        if open.compaction.isStepOfRun, !open.isDone, log.precedesUpgrade(open.index) {
            return .abandon(.superseded)
        }
        // Nothing is dropped of which any member has a good copy.
        let needsAll = open.compaction.dropsDamaged && !open.isDone
        let voters = needsAll ? log.memberRows.map(\.id) : log.consensus.configuration.voters
        let quorum = needsAll ? voters.count : log.consensus.configuration.quorum
        let current = voters.compactMap { reports[$0] }.filter {
            $0.compaction == open.index && $0.stage.counts
        }
        if open.isDone {
            return current.count { $0.stage == .swapped } >= quorum ? .collect : .wait
        }
        let completion = StepCompletion(open, agreedAmong: current, quorum: quorum)
        // Events of the open batch are in no entry yet.
        if completion != nil, !open.cases.isEmpty { log.closeBatch(&turn) }
        let coverage = lateCoverage.advance(open, &log, &turn)
        guard let completion else {
            let allReported = current.count == voters.count
            return decideWithoutMajority(on: open, allReported: allReported, log, now: turn.now)
        }
        return switch coverage {
        case .clear: .complete(completion)
        case .found: .abandon(.superseded)
        case .undecided: .wait
        }
    }

    private mutating func decideWithoutMajority(
        on open: OpenCompaction, allReported: Bool, _ log: ReplicatedLog, now: Instant
    ) -> StepDecision {
        if waiting?.compaction != open.index { waiting = (open.index, now) }
        let waited = now.nanoseconds(since: waiting?.since ?? now)
        let hasLostInput =
            !open.compaction.dropsDamaged
            && log.lost.contains { open.compaction.inputs.contains($0.digest) }
        if open.compaction.isStepOfRun {
            // The next step passes over the lost segment.
            if hasLostInput, let run = log.ledger.retention.run,
                StepInputs(next: run, log, now: now)?.segments.contains(where: log.lost.contains)
                    == false
            {
                return .abandon(.superseded)
            }
            if erasures.isBlocked(by: open, waited: waited, log, now: now) {
                return .abandon(.superseded)
            }
        }
        let isHopeless = allReported || hasLostInput || waited >= log.settings.compactionNanoseconds
        return isHopeless ? .abandon(.noMajority) : .wait
    }

    private mutating func carryOut(
        _ decision: StepDecision, on open: OpenCompaction, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) {
        switch decision {
        case .wait: break
        case .complete(let completion):
            proposed = completion.propose(dropping: dropped, &notices, &log, &turn) ?? proposed
        case .collect: proposed = log.propose(.collect(compaction: open.index), &turn)
        case .abandon(let reason):
            if reason == .noMajority { delayRetry(of: open, log, &turn) }
            proposed = log.propose(.compactAbandoned(compaction: open.index, reason), &turn)
        }
    }

    /// A run that fails is over, and delays nothing.
    private mutating func delayRetry(
        of open: OpenCompaction, _ log: ReplicatedLog, _ turn: inout Turn
    ) {
        let later = turn.now.advanced(byNanoseconds: log.settings.compactionNanoseconds)
        if open.compaction.isBaseline {
            baselineRetryAt = later
        } else if !open.compaction.isStepOfRun {
            erasures.fail(retryAt: later, log, now: turn.now)
        }
        turn.notices.append(.compactionAbandoned(open.index))
    }

    // MARK: - Beginning a step

    private mutating func advanceErasures(
        newest: LogIndex, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        switch erasures.nextWork(newest: newest, log, &turn) {
        case .wait: break
        case .advanceRun: advanceRun(&log, &turn)
        case .seal(let target): sealOnce(behind: target, &log, &turn)
        case .propose(let step):
            proposed = log.propose(.compact(step), &turn)
            erasures.proposed(step, at: proposed)
        }
    }

    /// Whether the baseline may take a step. During `drop-damaged` it would fail on the damage that
    /// the run has yet to reach, and begin again after each step that drops something.
    private func mayRecord(_ log: ReplicatedLog, now: Instant) -> Bool {
        now >= baselineRetryAt && log.ledger.retention.run?.policy != .dropDamaged
    }

    private mutating func advanceRun(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard let run = log.ledger.retention.run else {
            proposed = scheduled.beginRun(&log, &turn) ?? proposed
            return
        }
        if run.needsSeal, log.ledger.retention.lastSeal < run.index {
            return sealOnce(behind: run.index, &log, &turn)
        }
        guard log.hasCompacted, !log.mayVoidStep(sparingErasures: true),
            let step = Records.Compaction(next: run, log, now: turn.now)
        else { return }
        erasures.runTookStep()
        proposed = log.propose(.compact(step), &turn)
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
}

extension ReplicatedLog {
    /// Whether this node's own archive is where the log says; else there is nothing to name yet.
    var hasCompacted: Bool {
        catalogue.archive.compactedThrough >= ledger.retention.compactedThrough
    }
}
