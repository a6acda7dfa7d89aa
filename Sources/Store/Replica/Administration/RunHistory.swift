import Ledger
import Maintenance
import Records
import SegmentLog

// Invariants:
// - everything here follows from entries of the log, so it survives restarts and elections under
//   all rules; an expiry removes only commands that are older than its own
// - a run counts as the schedule's if a schedule began it with the same kind of policy, or if an
//   administrator ordered exactly the scheduled policy
// - an abandoned run never moves the time bound; one by hand does not count at all

/// When the schedule's previous run began, and which time bound it reached.
struct RunHistory {
    struct PreviousRun: Equatable {
        let startedAt: Timestamp
        /// Later runs by hand may have raised it.
        var timeBound: Timestamp
    }

    private struct EndedRun {
        let command: RunCommand
        var isAbandoned: Bool
        /// Unlike an abandonment, a stop holds even if a COMPACT entry was on its way.
        var isStopped: Bool = false

        var isComplete: Bool { !isAbandoned && !isStopped }
    }

    /// A search from the newest run back to the schedule's last completed one, a segment at a time.
    private struct Search {
        /// Later commands belong to a run that has not ended.
        let end: LogIndex
        /// An entry of the segment that is read next.
        var index: LogIndex
        var isWaiting: Bool = false
        /// In log order.
        var entries: [RunEntry] = []
        var hasGaps: Bool = false

        /// In log order. The end of `newest` may be in a segment that the search does not read.
        func runs(through newest: RunResult) -> [EndedRun] {
            var runs: [EndedRun] = []
            var lastStep: LogIndex?
            for entry in entries {
                switch entry {
                case .command(let command):
                    guard command.index <= end else { return runs }
                    let isNewest: Bool = command.index == newest.run
                    runs.append(
                        EndedRun(
                            command: command,
                            isAbandoned: isNewest && newest.outcome != .completed))
                    if isNewest { return runs }
                case .step(let index):
                    lastStep = index
                    // An abandonment that came too late is void, and the run goes on.
                    if !runs.isEmpty { runs[runs.count - 1].isAbandoned = false }
                case .abandoned(let index):
                    if index == lastStep, !runs.isEmpty { runs[runs.count - 1].isAbandoned = true }
                case .stop:
                    if !runs.isEmpty { runs[runs.count - 1].isStopped = true }
                }
            }
            return runs
        }
    }

    /// "schedule" in ASCII, the upper half of a scheduled run's request id. A client's id has it
    /// only by chance.
    static let requestPrefix: UInt64 = 0x7363_6865_6475_6c65

    /// Runs before this entry belong to another schedule.
    let since: LogIndex
    /// nil before the schedule's first run.
    private(set) var previous: PreviousRun?
    /// The newest run that `previous` or `search` takes into account.
    private var newest: RunResult?
    private var search: Search?
    private var hasBegun: Bool = false

    init(since: LogIndex = .zero) { self.since = since }

    /// Whether `previous` is up to date.
    var isKnown: Bool { hasBegun && search == nil }

    /// Catches up with the runs that have ended. Called in every turn of a leader that serves.
    mutating func advance(_ order: CompactionOrder, _ log: ReplicatedLog, _ turn: inout Turn) {
        if let last = log.ledger.retention.lastResult, last != newest, last.run > since {
            if isKnown, let command = log.cache[last.run].flatMap(RunCommand.init) {
                add(EndedRun(command: command, isAbandoned: last.outcome != .completed), order)
                turn.hasNews = true
            } else {
                // A restore may have cut off the run's entry.
                let end: LogIndex = min(last.run, log.ledger.applied)
                search = Search(end: end, index: end)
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
            case .listedRuns(search.index, let firstIndex, let entries) = report
        else { return }
        search.entries = (entries ?? []) + search.entries
        search.hasGaps = search.hasGaps || entries == nil
        let runs: [EndedRun] = search.runs(through: newest).filter { $0.command.index > since }
        let isFound: Bool = runs.contains { $0.isComplete && $0.command.counts(for: order) }
        if firstIndex > max(since, LogIndex(1)), !isFound {
            (search.index, search.isWaiting) = (firstIndex.previous, false)
            self.search = search
            return
        }
        (self.search, previous) = (nil, nil)
        for run in runs { add(run, order) }
        guard search.hasGaps else { return }
        // The schedule's run may be in a damaged segment: this is not taken for a first run.
        previous = PreviousRun(
            startedAt: newest.startedAt,
            timeBound: previous?.timeBound ?? order.timeBound(at: newest.startedAt))
    }

    private mutating func add(_ run: EndedRun, _ order: CompactionOrder) {
        let command: RunCommand = run.command
        let bound: Timestamp = command.order.timeBound(at: command.time)
        if !run.isComplete {
            guard command.isScheduled, command.counts(for: order) else { return }
            // The schedule waits a period before it tries again, and has only one first run.
            previous = PreviousRun(startedAt: command.time, timeBound: previous?.timeBound ?? bound)
        } else if command.counts(for: order) {
            previous = PreviousRun(startedAt: command.time, timeBound: bound)
        } else if command.order.policy.isByAge, let known = previous?.timeBound {
            // Applications' bounds move with the cluster's, and this run did not reach theirs.
            let reached: Timestamp =
                order.applications.isEmpty ? bound : min(bound, order.timeBound(at: command.time))
            previous?.timeBound = max(known, reached)
        } else if command.order.policy == .expire {
            // It may have removed the schedule's previous command: the next run is not a first one.
            previous = PreviousRun(startedAt: bound, timeBound: order.timeBound(at: command.time))
        }
    }
}

extension RunCommand {
    fileprivate var isScheduled: Bool { request.high == RunHistory.requestPrefix }

    fileprivate func counts(for scheduled: CompactionOrder) -> Bool {
        order.policy == scheduled.policy && order.hasPeriod == scheduled.hasPeriod
            && (isScheduled || order.keptMicroseconds == scheduled.keptMicroseconds)
    }
}
