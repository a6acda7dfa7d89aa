import Ledger
import Maintenance
import Records
import SegmentLog

// Invariants:
// - everything here follows from the commands in the log, which compactions keep, so it survives
//   restarts and elections under all rules
// - a run counts as the schedule's if a schedule began it with the same kind of policy, or if an
//   administrator ordered exactly the scheduled policy

/// When the schedule's previous run began, and which time bound it reached.
struct RunHistory {
    struct PreviousRun: Equatable {
        let startedAt: Timestamp
        /// Later runs by hand may have raised it.
        var timeBound: Timestamp
    }

    /// A search from the newest run back to the schedule's, one segment at a time.
    private struct Search {
        /// An entry of the segment that is read next.
        var index: LogIndex
        var isWaiting: Bool = false
        /// In log order.
        var commands: [RunCommand] = []
        var hasGaps: Bool = false
    }

    /// "schedule" in ASCII, the upper half of a scheduled run's request id. A client's id has it
    /// only by chance.
    static let requestPrefix: UInt64 = 0x7363_6865_6475_6c65

    /// nil before the schedule's first run.
    private(set) var previous: PreviousRun?
    /// The newest run that `previous` or `search` takes into account.
    private var newest: RunResult?
    private var search: Search?
    private var hasBegun: Bool = false

    /// Whether `previous` is up to date.
    var isKnown: Bool { hasBegun && search == nil }

    /// Catches up with the runs that have ended. Called in every turn of a leader that serves.
    mutating func advance(_ order: CompactionOrder, _ log: ReplicatedLog, _ turn: inout Turn) {
        if let last = log.ledger.retention.lastResult, last != newest {
            if isKnown, let command = log.cache[last.run].flatMap(RunCommand.init) {
                add(command, order)
                turn.hasNews = true
            } else {
                // A restore may have cut off the run's entry.
                search = Search(index: min(last.run, log.ledger.applied))
            }
            newest = last
        }
        hasBegun = true
        guard search?.isWaiting == false, let index = search?.index, index <= log.lastReadableIndex
        else { return }
        search?.isWaiting = true
        let tail: [SegmentDescriptor] = log.tailSegments(through: log.lastReadableIndex)
        turn.maintenance.append(.compaction(.listRuns(around: index, tail: tail)))
    }

    mutating func receive(_ report: CompactionTaskReport, _ order: CompactionOrder) {
        guard var search, search.isWaiting, let newest,
            case .listedRuns(search.index, let firstIndex, let commands) = report
        else { return }
        search.commands = (commands ?? []) + search.commands
        search.hasGaps = search.hasGaps || commands == nil
        if firstIndex > LogIndex(1), commands?.contains(where: { $0.counts(for: order) }) != true {
            (search.index, search.isWaiting) = (firstIndex.previous, false)
            self.search = search
            return
        }
        (self.search, previous) = (nil, nil)
        for command in search.commands { add(command, order) }
        guard search.hasGaps else { return }
        // The schedule's run may be in a damaged segment: this is not taken for a first run.
        previous = PreviousRun(
            startedAt: newest.startedAt,
            timeBound: previous?.timeBound ?? order.timeBound(at: newest.startedAt))
    }

    private mutating func add(_ command: RunCommand, _ order: CompactionOrder) {
        let bound: Timestamp = command.order.timeBound(at: command.time)
        if command.counts(for: order) {
            previous = PreviousRun(startedAt: command.time, timeBound: bound)
        } else if command.order.policy == .newerThan, let known = previous?.timeBound {
            previous?.timeBound = max(known, bound)
        }
    }
}

extension RunCommand {
    fileprivate func counts(for scheduled: CompactionOrder) -> Bool {
        order.policy == scheduled.policy
            && (request.high == RunHistory.requestPrefix
                || order.keptMicroseconds == scheduled.keptMicroseconds)
    }
}
