import Bytes
import PeerWire
import Records

// Invariants:
// - a unique_id is one run, however many revisions it has
// - a finished run never becomes open again
// - every list is in ascending order of starts and then of sequences, and has a limit

/// One run as a monitor remembers it. It has no text of the event, so an erasure leaves none here.
struct TrackedRun: Equatable, Sendable {
    var counted: CountedRun
    /// A hash of the unique_id; 0 for a run that was loaded without it.
    var id: UInt64 = 0
    /// `ScriptKey.mark`, without a host.
    var script: UInt64
    /// `ScriptKey.mark` with the host.
    var host: UInt64
    /// A hash of the host's name alone.
    var machine: UInt64 = 0
    /// A hash of the script's name alone.
    var name: UInt64 = 0
    /// When its first revision was recorded; its start if that is unknown.
    var recordedAt: Timestamp
    var nextDue: Timestamp?
    /// When this revision was recorded, if it was posted without alerts.
    var suppressedAt: Timestamp?
    /// `RunNotes.reportedAt` of a failure.
    var reportedAt: Timestamp?
    /// Whether an `EndingWriter` has sent it.
    var promisesEnd: Bool = false
    /// Whether it can be a `RetriedStart`.
    var mayBeRetried: Bool = false
    /// `RunNotes.overlap`. A duration, because a misdated run's start is moved.
    var overlap: Int?
    /// The start of the later run that last found this open one alive.
    var aliveAt: Timestamp = .absent

    var origin: RunOrigin { RunOrigin(machine: machine, name: name) }
    var start: Timestamp { counted.startedAt }
    var sequence: Sequence { counted.sequence }
    var isOpen: Bool { counted.duration == CountedRun.running }
    /// A run can report its failure before it stops.
    var hasResult: Bool { !isOpen || counted.isFailed }

    var end: Timestamp {
        counted.hasStopped ? start.advanced(byMicroseconds: Int(clamping: counted.duration)) : start
    }

    /// When its result came to light, or else its start.
    var knownAt: Timestamp { max(end, reportedAt ?? .absent) }
    /// Whether it was recorded over a day late, as by an import or from a spool.
    var isBackdated: Bool { knownAt.microseconds(until: recordedAt) > MonitorPeriod.recent }

    /// Whether its result says which earlier runs of its host are alive. A success that names none says
    /// that none is, unless its search failed.
    var isWitness: Bool { overlap.map { $0 != RunNotes.unknownOverlap } ?? counted.hasSucceeded }

    /// Whether it found `run` alive. Its note names only the oldest such run, and the same spool reports
    /// the later ones that have died.
    func hasFoundAlive(_ run: TrackedRun) -> Bool {
        guard let overlap, run.host == host, run.start < start else { return false }
        return run.start.microseconds(until: start) - ScriptJobs.clockSkew <= overlap
    }

    static func id(of uniqueID: Span<UInt8>) -> UInt64 { NameHash.of(uniqueID) }
}

/// Recognises pings and `daybook run`, which report the end of every run that they start.
enum EndingWriter {
    /// Their file names, and their values of `updated_in`.
    private static let names: [[UInt8]] = ["ping", "daybook ping", "daybook run"].map {
        Array($0.utf8)
    }

    static func hasWritten(_ key: ScriptKey) -> Bool { names.contains(key.fileName) }

    static func hasWritten(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        for name in names {
            if bytes.equals(name.span, in: record.fileName) { return true }
            if let writer = record.updatedIn, bytes.equals(name.span, in: writer) { return true }
        }
        return false
    }
}

extension CountedRun {
    /// Whether it stays the run's result when a revision without an end follows. A failure corrects an
    /// outcome, but not a stop.
    func outlasts(openRevision revision: CountedRun) -> Bool {
        hasStopped || duration == Self.withoutDuration && !revision.isFailed
    }

    /// `TrackedRun.reportedAt`. `item` is its record.
    func reportedAt(_ item: SliceRecords.Item, in bytes: Span<UInt8>) -> Timestamp? {
        guard isFailed, let notes = item.record.notes else { return nil }
        return RunNotes(bytes.copy(notes)).reportedAt(after: startedAt, recordedAt: item.receivedAt)
    }

    /// A run that starts over a minute after it was recorded has a wrong clock or zone. It is taken to
    /// have ended at its recording, so that it hides no later run and its failure counts.
    func dated(recordedAt: Timestamp) -> CountedRun {
        guard startedAt > recordedAt.advanced(byMicroseconds: 60 * MonitorPeriod.second),
            HistoryWindow(now: recordedAt).plausibleStarts.contains(startedAt)
        else { return self }
        let length: Int = hasStopped ? min(Int(clamping: duration), MonitorPeriod.day) : 0
        return CountedRun(
            sequence: sequence, startedAt: recordedAt.advanced(byMicroseconds: -length),
            duration: duration, isFailed: isFailed)
    }
}

extension [TrackedRun] {
    /// Sets `aliveAt` of the open runs on the witness's host. It outlasts the witness, which the results
    /// of other hosts may displace.
    fileprivate mutating func markAlive(by witness: TrackedRun) {
        for offset in indices where self[offset].host == witness.host {
            self[offset].aliveAt = witness.hasFoundAlive(self[offset]) ? witness.start : .absent
        }
    }
}

/// The runs of one job that decide its state.
struct JobRuns: Sendable {
    /// Open runs of a job that are watched. Beyond it the second oldest is dropped, so that the oldest is still
    /// watched.
    static let openLimit: Int = 256
    /// Results that are kept, unless the monitor counts more failures in a row.
    static let resultLimit: Int = 64
    /// Runs on a host that a monitor learns from: the newest ones.
    private static let historyLimit: Int = 65_536

    /// Runs that have ended or failed.
    private(set) var results: [TrackedRun] = []
    private(set) var open: [TrackedRun] = []
    /// All recent runs, from which durations and schedules are learned; nil if there is nothing to learn.
    private(set) var history: [CountedRun]?
    private let resultLimit: Int

    init(keepsHistory: Bool, failures: Int) {
        history = keepsHistory ? [] : nil
        resultLimit = max(Self.resultLimit, failures)
    }

    var emptied: JobRuns { JobRuns(keepsHistory: history != nil, failures: resultLimit) }

    var withoutHistory: JobRuns {
        var runs: JobRuns = self
        runs.history = nil
        return runs
    }

    /// The run that started last.
    var newest: TrackedRun? {
        guard let result = results.last, let running = open.last else {
            return results.last ?? open.last
        }
        return result.counted.precedes(running.counted) ? running : result
    }

    var lastStopped: TrackedRun? { results.last { $0.counted.hasStopped } }

    var lastSuccess: TrackedRun? { results.last { $0.counted.hasSucceeded } }

    /// The newest run that has announced a due time, if it is among the last few.
    var announcer: TrackedRun? {
        let count: Int = HistoryWindow.announcingRuns
        guard
            (results.suffix(count).contains { $0.nextDue != nil })
                || (open.suffix(count).contains { $0.nextDue != nil })
        else { return nil }
        let last = results.suffix(count) + open.suffix(count).filter { !$0.hasResult }
        return Self.sorted(Array(last)).suffix(count).last { $0.nextDue ?? .absent > $0.start }
    }

    /// Whether too few runs are open to tell that the job reports only starts.
    var hasFewOpenRuns: Bool { open.count <= 2 }

    /// False if the job reports only starts.
    var reportsEnds: Bool { hasFewOpenRuns || open.last?.promisesEnd == true || lastStopped != nil }

    /// Whether the open run is a `RetriedStart` whose retry has ended.
    func hasEndedRetry(of run: TrackedRun) -> Bool {
        guard run.mayBeRetried else { return false }
        let own = results.filter { $0.host == run.host && $0.script == run.script }.map(\.counted)
        let runs = mayHaveForgotten(start: run.start) ? history ?? own : own
        let retries = RetriedStart.retries(of: run.start)
        return runs[...].started(from: retries.lowerBound, before: retries.upperBound)
            .contains(where: \.hasStopped)
    }

    /// The runs of the 24 hours up to the newest one.
    var ofLastDay: [TrackedRun] {
        let since = newest?.start.daysBefore(1) ?? .never
        return (results + open).filter { $0.start > since }
    }

    /// The failed runs that no success has followed. A success follows those that started before it,
    /// except one that both ended and was recorded after it.
    var failures: [TrackedRun] {
        guard results.contains(where: { $0.counted.isFailed }) else { return [] }
        var found: [TrackedRun] = []
        // The latest among the successes that started later.
        var success: (sequence: Sequence, end: Timestamp)?
        for run in results.reversed() {
            guard run.counted.isFailed else {
                success = (
                    max(run.sequence, success?.sequence ?? .zero),
                    max(run.end, success?.end ?? .absent)
                )
                continue
            }
            // Without a stop, a failure may have come at any time while the run was recent.
            let latest: Timestamp = run.start.advanced(byMicroseconds: MonitorPeriod.recent)
            let end: Timestamp = run.isOpen ? max(latest, run.reportedAt ?? .absent) : run.end
            if let success, run.sequence < success.sequence || end <= success.end { continue }
            found.append(run)
        }
        return found.reversed()
    }

    /// The median duration of the last good runs, apart from `run`; 0 without any.
    func usualMicroseconds(without run: Sequence? = nil) -> UInt64 {
        let durations: [UInt64] = results.filter { $0.counted.isTimedSuccess && $0.sequence != run }
            .map(\.counted.duration).sorted()
        return durations.isEmpty ? 0 : durations[(durations.count - 1) / 2]
    }

    var heldBytes: Int {
        (results.capacity + open.capacity) * MemoryLayout<TrackedRun>.stride
            + (history?.capacity ?? 0) * MemoryLayout<CountedRun>.stride
    }

    // MARK: Loading

    /// Adds the runs of one host, in ascending order. `describe` completes those that are kept.
    mutating func load(_ runs: [CountedRun], describe: (CountedRun) -> TrackedRun) {
        var (finished, running): ([TrackedRun], [TrackedRun]) = ([], [])
        for run in runs.reversed() {
            let isOpen: Bool = run.duration == CountedRun.running
            if !isOpen || run.isFailed, finished.count < resultLimit {
                finished.append(describe(run))
            }
            guard isOpen else { continue }
            if running.count == Self.openLimit { running.removeLast() }
            running.append(describe(run))
        }
        if let witness = finished.first(where: \.isWitness) { running.markAlive(by: witness) }
        add(results: finished.reversed(), open: running.reversed())
        guard let known = history else { return }
        history = known.isEmpty ? runs : (known + runs).sorted { $0.precedes($1) }
    }

    /// Adds what the hosts of a script have loaded.
    mutating func load(from hosts: [JobRuns]) {
        add(results: hosts.flatMap(\.results), open: hosts.flatMap(\.open))
    }

    private mutating func add(results finished: [TrackedRun], open running: [TrackedRun]) {
        results = Self.sorted(results + finished)
        if results.count > resultLimit { results = Array(results.suffix(resultLimit)) }
        open = Self.sorted(open + running)
        if open.count > Self.openLimit { open.removeSubrange(1...(open.count - Self.openLimit)) }
    }

    /// Drops what loading the history now would not read. Returns how many runs that are.
    mutating func trimHistory(now: Timestamp) -> Int {
        let excess: Int = HistoryWindow(now: now).excess(of: history ?? [])
        if excess > 0 { history?.removeFirst(excess) }
        return excess
    }

    private static func sorted(_ runs: [TrackedRun]) -> [TrackedRun] {
        runs.sorted { $0.counted.precedes($1.counted) }
    }

    // MARK: Following

    /// Applies a revision, and returns the one that it replaces.
    mutating func store(_ new: TrackedRun, isFirstRevision: Bool) -> TrackedRun? {
        var run: TrackedRun = new
        let earlier: TrackedRun? = isFirstRevision ? nil : earlierRevision(of: run)
        if run.isOpen, !isFirstRevision {
            // A start that arrives after its stop.
            let hasEnded: Bool =
                earlier.map { $0.counted.outlasts(openRevision: run.counted) }
                ?? mayHaveForgotten(start: run.start)
            if hasEnded { return earlier }
        }
        if let earlier {
            run.recordedAt = earlier.recordedAt
            remove(earlier)
        }
        insert(run)
        return earlier
    }

    mutating func drop(id: UInt64) {
        if let run = open.last(where: { $0.id == id }) { remove(run) }
    }

    /// The run that a further revision replaces.
    func earlierRevision(of run: TrackedRun) -> TrackedRun? {
        let isSame: (TrackedRun) -> Bool = { $0.id == run.id }
        let mayBeSame: (TrackedRun) -> Bool = {
            $0.id == 0 && $0.start == run.start && $0.host == run.host
        }
        return open.last(where: isSame) ?? results.last(where: isSame)
            ?? open.last(where: mayBeSame) ?? results.last(where: mayBeSame)
    }

    /// Whether it has a run with the same start, and with the same id unless that was loaded without one.
    func mayHaveRevision(of run: TrackedRun) -> Bool {
        func has(_ runs: [TrackedRun]) -> Bool {
            runs[runs.firstIndex(whereRising: { $0.start >= run.start })...]
                .prefix { $0.start == run.start }.contains { $0.id == run.id || $0.id == 0 }
        }
        return has(results) || has(open)
    }

    /// Whether a run that started then may have stopped, and been dropped from `results` since.
    private func mayHaveForgotten(start: Timestamp) -> Bool {
        results.count >= resultLimit && start <= results[0].start
    }

    private mutating func remove(_ run: TrackedRun) {
        open.removeAll { $0.sequence == run.sequence }
        results.removeAll { $0.sequence == run.sequence }
        guard let offset = history?.firstIndex(whereRising: { !$0.precedes(run.counted) }),
            history?.dropFirst(offset).first?.sequence == run.sequence
        else { return }
        history?.remove(at: offset)
    }

    private mutating func insert(_ run: TrackedRun) {
        let isLater: (TrackedRun) -> Bool = { !$0.counted.precedes(run.counted) }
        if run.isOpen {
            open.insert(run, at: open.firstIndex(whereRising: isLater))
            if open.count > Self.openLimit { open.remove(at: 1) }
        }
        if run.hasResult {
            results.insert(run, at: results.firstIndex(whereRising: isLater))
            if results.count > resultLimit { results.removeFirst() }
        }
        if let witness = results.last(where: { $0.host == run.host && $0.isWitness }) {
            open.markAlive(by: witness)
        }
        guard let offset = history?.firstIndex(whereRising: { !$0.precedes(run.counted) }) else {
            return
        }
        history?.insert(run.counted, at: offset)
        if history?.count ?? 0 > Self.historyLimit { history?.removeFirst(Self.historyLimit / 16) }
    }
}
