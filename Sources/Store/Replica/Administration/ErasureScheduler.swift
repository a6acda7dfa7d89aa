import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

/// Decides when the leader removes the bytes of erased events, and when a run may go first.
///
/// 1. An applied erasure hides its event. The scheduler waits while more follow (`ErasureBurst`),
///    because erasures that share a round share its two SEALs.
/// 2. It begins a round for the erasures so far, which asks for SEALs and then for steps.
/// 3. After a round a run takes one step, and more while the next round has to wait.
/// 4. A round without a majority is tried again after a delay, when a run has ended, when the
///    members have more room, or when damage has gone.
///
/// Nothing here is in the log, so a new leader begins the round again.
struct ErasureScheduler {
    /// The leader's next action while erasures are pending.
    enum Work {
        case wait
        case advanceRun
        case seal(behind: LogIndex)
        case propose(Records.Compaction)
    }

    private var round: ErasureRound?
    /// No round begins before this time, after one of its steps had no majority.
    private var retryAt: Instant = .zero
    /// The members' free bytes and the last run at that failure.
    private var failure: (free: UInt64, lastRun: RunResult?) = (0, nil)
    /// Whether a round has ended since the run's last step.
    private var isRunsTurn: Bool = false
    private var burst: ErasureBurst = .init()

    var hasRound: Bool { round != nil }

    /// Call in every turn, before `nextWork`.
    mutating func observe(_ log: ReplicatedLog, now: Instant) {
        if let newest = log.ledger.retention.newestErasure {
            burst.note(newest, pause: log.settings.erasurePauseNanoseconds, now: now)
        }
        if round != nil || log.ledger.retention.open?.compaction.isStepOfRun == false {
            burst.restart(now: now)
        }
    }

    /// Call when the maintainer has searched a segment for deleted users.
    mutating func looked(at place: Int, _ version: UInt32, describesOthers: Bool) {
        round?.looked(at: place, version, describesOthers: describesOthers)
    }

    /// Call when a batch has proposed its first erasures.
    mutating func beginBatch(_ log: ReplicatedLog, now: Instant) {
        burst.expectMore(pause: log.settings.erasurePauseNanoseconds, now: now)
    }

    /// Call while that batch has no results.
    mutating func continueBatch(now: Instant) { burst.extend(now: now) }

    /// Call when no step is open. `newest` is the newest pending erasure.
    mutating func nextWork(newest: LogIndex, _ log: ReplicatedLog, _ turn: inout Turn) -> Work {
        if yieldsToRun(log, now: turn.now) { return .advanceRun }
        guard turn.now >= retryAt else { return .wait }
        if round == nil, !expectsMore(log, now: turn.now) {
            round = ErasureRound(through: newest)
        }
        guard let target = round?.target, let step = round?.nextStep(log, &turn) else {
            return .wait
        }
        switch step {
        case .wait: return .wait
        case .seal: return .seal(behind: target)
        case .compact(let inputs, let bound, let isPartial):
            if !isPartial { (round, isRunsTurn) = (nil, log.ledger.retention.run != nil) }
            return .propose(
                Records.Compaction(erasing: inputs, before: bound, isPartial: isPartial, log))
        }
    }

    /// Call after proposing the step that `nextWork` returned.
    mutating func proposed(_ step: Records.Compaction, at index: LogIndex) {
        round?.proposed(index, inputCount: step.inputs.count)
    }

    mutating func runTookStep() { isRunsTurn = false }

    mutating func cancelRound() { round = nil }

    /// Call when a step of the round had no majority.
    mutating func fail(retryAt time: Instant, _ log: ReplicatedLog, now: Instant) {
        (retryAt, round) = (time, nil)
        failure = (log.commonFreeBytes(now: now), log.ledger.retention.lastResult)
    }

    /// Call when a segment is no longer damaged: a round may have failed on it.
    mutating func endDelay() { retryAt = .zero }

    /// Whether a round could begin while this step of a run waits for the repair of an input. The
    /// peer that has a good copy may be down for long.
    func isBlocked(by open: OpenCompaction, waited: UInt64, _ log: ReplicatedLog, now: Instant)
        -> Bool
    {
        guard open.compaction.sparesErasures, log.ledger.retention.newestErasure != nil,
            waited >= ParkedRead.waitNanoseconds, now >= retryAt, !expectsMore(log, now: now)
        else { return false }
        return log.catalogue.archive.segments.contains {
            log.damaged.contains($0.firstIndex) && open.compaction.inputs.contains($0.digest)
        }
    }

    private mutating func yieldsToRun(_ log: ReplicatedLog, now: Instant) -> Bool {
        guard round == nil else { return false }
        let floor = log.settings.budget.floor(total: log.disks.own.total)
        if now < retryAt,
            log.commonFreeBytes(now: now) > failure.free + floor / 4
                || log.ledger.retention.lastResult != failure.lastRun
        {
            retryAt = .zero
        }
        return now < retryAt || expectsMore(log, now: now)
            || isRunsTurn && log.ledger.retention.run != nil
    }

    private func expectsMore(_ log: ReplicatedLog, now: Instant) -> Bool {
        burst.mayGoOn(pause: log.settings.erasurePauseNanoseconds, now: now)
    }
}
