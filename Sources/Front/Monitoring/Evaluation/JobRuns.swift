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
    /// When its first revision was recorded; its start if that is unknown.
    var recordedAt: Timestamp
    var nextDue: Timestamp?
    /// When this revision was recorded, if it was posted without alerts.
    var suppressedAt: Timestamp?
    /// `RunNotes.reportedAt` of a failure.
    var reportedAt: Timestamp?

    var start: Timestamp { counted.startedAt }
    var sequence: Sequence { counted.sequence }
    var isOpen: Bool { counted.duration == CountedRun.running }
    /// A run can report its failure before it stops.
    var hasResult: Bool { !isOpen || counted.isFailed }

    var end: Timestamp {
        counted.hasStopped ? start.advanced(byMicroseconds: Int(clamping: counted.duration)) : start
    }

    /// FNV-1a, and never 0.
    static func id(of uniqueID: Span<UInt8>) -> UInt64 {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for offset in uniqueID.indices {
            hash = (hash ^ UInt64(uniqueID[offset])) &* 0x100_0000_01B3
        }
        return max(hash, 1)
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
        return RunNotes(bytes.copy(notes)).reportedAt(after: startedAt, recordedAt: item.recordedAt)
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

/// The runs of one job that its monitor needs.
struct JobRuns: Sendable {
    /// Open runs that are kept. Beyond it the second oldest goes, so that the oldest is still watched.
    static let openLimit: Int = 256
    /// Results that are kept, unless the monitor counts more failures in a row.
    static let resultLimit: Int = 64

    /// Runs that have ended or failed.
    private(set) var results: [TrackedRun] = []
    private(set) var open: [TrackedRun] = []
    /// nil if the job has nothing to learn.
    var history: JobHistory?
    private let resultLimit: Int

    init(history: JobHistory?, failures: Int) {
        self.history = history
        resultLimit = max(Self.resultLimit, failures)
    }

    /// The run that started last.
    var newest: TrackedRun? {
        guard let result = results.last, let running = open.last else {
            return results.last ?? open.last
        }
        return result.counted.precedes(running.counted) ? running : result
    }

    var lastStopped: TrackedRun? { results.last { $0.counted.hasStopped } }

    /// The failed runs that no success has followed. A success follows those that started before it,
    /// except one that both ended and was recorded after it.
    var failures: [TrackedRun] {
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
            + (history?.heldBytes ?? 0)
    }

    // MARK: Loading

    /// Adds the runs of one host, in ascending order. `describe` completes those that are kept.
    mutating func load(_ runs: [CountedRun], host: UInt64, describe: (CountedRun) -> TrackedRun) {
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
        results = Array(Self.sorted(results + finished).suffix(resultLimit))
        open = Self.sorted(open + running)
        if open.count > Self.openLimit { open.removeSubrange(1...(open.count - Self.openLimit)) }
        history?.load(runs, host: host)
    }

    private static func sorted(_ runs: [TrackedRun]) -> [TrackedRun] {
        runs.sorted { $0.counted.precedes($1.counted) }
    }

    // MARK: Following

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
    func mayHaveForgotten(start: Timestamp) -> Bool {
        results.count >= resultLimit && start <= results[0].start
    }

    mutating func remove(_ run: TrackedRun) {
        open.removeAll { $0.sequence == run.sequence }
        results.removeAll { $0.sequence == run.sequence }
        history?.remove(run)
    }

    mutating func insert(_ run: TrackedRun) {
        let isLater: (TrackedRun) -> Bool = { !$0.counted.precedes(run.counted) }
        if run.isOpen {
            open.insert(run, at: open.firstIndex(whereRising: isLater))
            if open.count > Self.openLimit { open.remove(at: 1) }
        }
        if run.hasResult {
            results.insert(run, at: results.firstIndex(whereRising: isLater))
            if results.count > resultLimit { results.removeFirst() }
        }
        history?.insert(run)
    }
}
