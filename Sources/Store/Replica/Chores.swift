import Compaction
import Consensus
import Ledger
import Records
import SegmentLog

// Invariants:
// - a chore is skipped only if it would do nothing; `ReplicaSettings.checksSkippedChores` verifies that
// - a chore with work under way runs in every turn, so it needs no wake-up to go on

/// A part of a node's turn that posts and reads do not need.
enum Chore: Int {
    /// Mail and leases.
    case bookkeeping
    /// Commands and members.
    case administration
    /// Compression, columns, repairs and this node's part of compactions.
    case archive
    /// The leader's part of compactions.
    case compactionLead
}

/// Decides which chores a turn runs. An idle chore sleeps until it is woken or its time has come.
///
/// It sleeps for a second at most. Alerts with a deadline and a retention schedule keep their chore
/// awake, because the wall clock may jump. New state that a chore reads needs a `wake` where it
/// changes, or a condition in `idleUntil`.
struct ChoreSchedule {
    /// The longest sleep, which bounds the harm of a missing wake-up.
    private static let sleepNanoseconds: UInt64 = 1_000_000_000

    /// State that any input can change. A change wakes all chores.
    private var basis: (serves: Bool, leader: NodeID?, damagedCount: Int) = (false, nil, 0)
    private var wakeTimes: InlineArray<4, Instant> = .init(repeating: .zero)

    mutating func wake(_ chore: Chore) { wakeTimes[chore.rawValue] = .zero }

    mutating func wakeAll() { wakeTimes = .init(repeating: .zero) }

    mutating func isDue(_ chore: Chore, _ log: ReplicatedLog, now: Instant) -> Bool {
        let current = (log.serves, log.consensus.leader, log.damaged.count)
        if current != basis {
            basis = current
            wakeAll()
        }
        return now >= wakeTimes[chore.rawValue]
    }

    mutating func sleep(_ chore: Chore, until time: Instant, now: Instant) {
        wakeTimes[chore.rawValue] = min(time, now.advanced(byNanoseconds: Self.sleepNanoseconds))
    }
}

extension Replica {
    mutating func runIfDue(_ chore: Chore, _ turn: inout Turn) {
        if chores.isDue(chore, log, now: turn.now) {
            run(chore, &turn)
            let time = idleUntil(chore)
            chores.sleep(chore, until: time, now: turn.now)
        } else if log.settings.checksSkippedChores {
            checkSkipped(chore, in: turn)
        }
    }

    private mutating func run(_ chore: Chore, _ turn: inout Turn) {
        switch chore {
        case .bookkeeping:
            proposeMail(&turn)
            advanceLeases(&turn)
        case .administration:
            // In front: whoever asks for the status behind the answer sees what was done.
            for client in administration.clientsDone(log) where isConnected(client) {
                send(status(now: turn.now), to: client, &turn)
            }
            administration.advance(olderClients: olderClients, &log, &turn)
            // A command may have begun to measure a run.
            if administration.measurement?.isOver == false { chores.wake(.archive) }
        case .archive: maintainArchive(&turn)
        case .compactionLead: administration.compactions.advance(&log, &turn)
        }
    }

    private mutating func maintainArchive(_ turn: inout Turn) {
        let isWhole = archive.isSettled && log.replaced.isEmpty
        // A transfer that waits for room may get it from this.
        if isWhole || archive.mayCompressWhileShort(log) {
            archive.compression.advance(&log, &turn)
        }
        archive.compact(log, &turn)
        if isWhole, !log.awaitsRaise { archive.shortenIndex(log, &turn) }
        if !archive.isSwapping {
            let isShort = archive.shortage(log) != nil
            archive.columns.advance(log, isShort: isShort, mayBuild: isWhole, &turn)
            administration.measurement?.advance(&archive, log, &turn)
        }
        administration.compactions.note(archive.report(log), of: log.identity.nodeID)
        administration.compactions.dropped = archive.compacting.parts.last?.tally.dropped
        archive.repair(&log, &turn)
    }

    /// When the chore next has work, unless it is woken before; zero while work is under way.
    private func idleUntil(_ chore: Chore) -> Instant {
        switch chore {
        case .bookkeeping:
            // The deadlines of mail follow the wall clock, which may jump.
            guard mailing.reports.isEmpty, mailing.deadline == nil else { return .zero }
            return log.serves ? leases.idleUntil : .never
        case .administration: return administration.isIdle(log) ? .never : .zero
        case .archive:
            return administration.measurement?.isOver == false ? .zero : archive.idleUntil(log)
        case .compactionLead: return administration.compactions.isIdle(log) ? .never : .zero
        }
    }

    /// Runs a sleeping chore, and traps if it has work.
    private mutating func checkSkipped(_ chore: Chore, in turn: Turn) {
        let (end, time) = (log.catalogue.lastIndex, idleUntil(chore))
        var trial = Turn()
        (trial.now, trial.wall) = (turn.now, turn.wall)
        run(chore, &trial)
        precondition(
            time > turn.now && idleUntil(chore) == time && trial.isEmpty
                && log.catalogue.lastIndex == end,
            "a lost wake-up of \(chore), idle until \(time), after entry \(log.ledger.applied): \(trial)"
        )
    }
}
