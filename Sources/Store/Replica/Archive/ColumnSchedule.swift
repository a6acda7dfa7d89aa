import Bytes
package import Columns
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// Invariants:
// - no file is written before the applied log has rules 4: older releases would not erase it
// - one task is with the maintainer at a time
// - no file is written if that could take the disk below twice its watermark
// - the files go, oldest first, before the disk is low, and while other work waits for room

/// Decides when which column file is checked or written, the newest segment first.
///
/// A compaction writes the files of its outputs itself, before the manifest names them, if there is
/// room. An expiry and `drop-damaged` cannot, because until then the index still has the events that
/// they remove. After each file the schedule pauses 2 ms for every event that arrived meanwhile, but at
/// most 19 times as long as the file took, or 10 s.
struct ColumnSchedule {
    /// Files that one task checks.
    private static let batchCount: Int = 256
    /// Files that one task removes.
    private static let removalCount: Int = 32
    /// The pause after a task, for each event that came during it. At 500 a second, tasks get half the time.
    private static let pauseNanosecondsPerEvent: UInt64 = 2_000_000
    /// A pause is at most this many times the task's duration, and at most the limit.
    private static let pauseFactor: UInt64 = 19
    /// Also the pause while the disk has no room.
    private static let pauseLimitNanoseconds: UInt64 = 10_000_000_000

    /// A segment that has none is unchecked.
    private enum State: Equatable {
        case valid(byteCount: Int)
        case missing
        /// It waits for the repair of the segment.
        case blocked
    }

    private struct Running {
        let segments: [SegmentDescriptor]
        let startedAt: Instant
        let nextSequence: Sequence
    }

    private var states: [Digest: State] = [:]
    /// The version of the manifest that the queues were made from; nil if they have to be made
    /// again.
    private var manifestVersion: UInt64?
    private var compactedThrough: LogIndex = .zero
    /// The newest last.
    private var unchecked: [SegmentDescriptor] = []
    private var missing: [SegmentDescriptor] = []
    private var running: Running?
    private var pausedUntil: Instant = .zero
    private var writtenCount: UInt64 = 0
    private var validCount: Int = 0
    private var validBytes: Int = 0

    /// When a task is due.
    var deadline: Instant {
        guard running == nil, !(unchecked.isEmpty && missing.isEmpty) else {
            return .never
        }
        return unchecked.isEmpty ? pausedUntil : .zero
    }

    /// Whether all files are written for which there is room.
    func isIdle(_ log: ReplicatedLog) -> Bool {
        running == nil && unchecked.isEmpty
            && missing.last.flatMap { Self.recipe(forSegmentBytes: $0.byteCount, log) } == nil
    }

    /// nil while columns are off.
    func fileState(_ log: ReplicatedLog) -> ColumnFileState? {
        guard log.settings.columns != nil else { return nil }
        return ColumnFileState(
            version: writtenCount,
            missingCount: max(log.catalogue.archive.segments.count - validCount, 0),
            mayRevisionsRestart: log.ledger.mayLackRows)
    }

    func status(_ log: ReplicatedLog) -> ColumnStatus? {
        fileState(log).map {
            ColumnStatus(
                byteCount: UInt64(validBytes), missingSegments: UInt32(clamping: $0.missingCount))
        }
    }

    /// nil unless files may be written now, for so many bytes of segments.
    static func recipe(forSegmentBytes byteCount: Int, _ log: ReplicatedLog) -> ColumnRecipe? {
        guard let settings = log.settings.columns, log.ledger.rules.version.hasCompactFiles,
            log.hasFree(2 * (log.disks.own.watermark + UInt64(byteCount)))
        else { return nil }
        return ColumnRecipe(
            blockRows: settings.blockRows, mayRevisionsRestart: log.ledger.mayLackRows)
    }

    /// Hands the next task to the maintainer, if one is due. `isShort`: other work waits for room.
    mutating func advance(_ log: ReplicatedLog, isShort: Bool, mayBuild: Bool, _ turn: inout Turn) {
        guard log.settings.columns != nil, log.ledger.rules.version.hasCompactFiles else { return }
        if manifestVersion != log.catalogue.archive.version { refresh(log.catalogue.archive) }
        if running == nil, validCount > 0, isShort || !log.hasFree(log.disks.own.watermark * 3 / 2)
        {
            let valid = log.catalogue.archive.segments.lazy.filter { [states] in
                if case .valid = states[$0.digest] { true } else { false }
            }
            let oldest = Array(valid.prefix(Self.removalCount))
            writtenCount += 1
            return begin(.remove(oldest), oldest, log, &turn)
        }
        guard turn.now >= deadline, !unchecked.isEmpty || mayBuild else { return }
        var segments: [SegmentDescriptor] = unchecked.suffix(Self.batchCount)
        var task: ColumnTask = .check(segments)
        if unchecked.isEmpty, let segment = missing.last {
            guard !isShort, let recipe = Self.recipe(forSegmentBytes: segment.byteCount, log)
            else {
                pausedUntil = turn.now.advanced(byNanoseconds: Self.pauseLimitNanoseconds)
                return
            }
            (segments, task) = ([segment], .build(segment, recipe))
        }
        begin(task, segments, log, &turn)
    }

    private mutating func begin(
        _ task: ColumnTask, _ segments: [SegmentDescriptor], _ log: ReplicatedLog,
        _ turn: inout Turn
    ) {
        running = Running(
            segments: segments, startedAt: turn.now, nextSequence: log.catalogue.nextSequence)
        turn.maintenance.append(.columns(task))
    }

    private mutating func refresh(_ archive: Manifest) {
        manifestVersion = archive.version
        var known: [Digest: State] = states
        // An expiry outdates the files that link into its segments.
        if compactedThrough != archive.compactedThrough,
            archive.segments.contains(where: \.hasExpiry)
        {
            known = known.filter { $0.value == .missing || $0.value == .blocked }
        }
        compactedThrough = archive.compactedThrough
        (states, unchecked, missing, validCount, validBytes) = ([:], [], [], 0, 0)
        for segment in archive.segments {
            guard let state = known[segment.digest] else {
                unchecked.append(segment)
                continue
            }
            set(state, of: segment.digest)
            if state == .missing { missing.append(segment) }
        }
    }

    private mutating func set(_ state: State?, of digest: Digest) {
        if case .valid(let byteCount) = states[digest] {
            (validCount, validBytes) = (validCount - 1, validBytes - byteCount)
        }
        states[digest] = state
        if case .valid(let byteCount) = state {
            (validCount, validBytes) = (validCount + 1, validBytes + byteCount)
        }
    }

    /// The maintainer has done the task.
    mutating func finish(_ outcomes: [ColumnOutcome], _ log: inout ReplicatedLog, now: Instant) {
        guard let running = running.take() else { return }
        for (segment, outcome) in zip(running.segments, outcomes) {
            switch outcome {
            case .valid(let byteCount):
                // A reader may have found a damaged section meanwhile.
                if states[segment.digest] == nil {
                    set(.valid(byteCount: byteCount), of: segment.digest)
                }
            case .written(let byteCount):
                set(.valid(byteCount: byteCount), of: segment.digest)
                writtenCount += 1
                pause(after: running, log, now: now)
            case .missing: set(.missing, of: segment.digest)
            case .damagedSegment:
                set(.blocked, of: segment.digest)
                if log.catalogue.archive.names(segment) { log.note(damaged: segment.firstIndex) }
            case .postponed: pausedUntil = now.advanced(byNanoseconds: Self.pauseLimitNanoseconds)
            }
        }
        dropDone(running.segments, log.catalogue.archive)
    }

    private mutating func pause(after task: Running, _ log: ReplicatedLog, now: Instant) {
        let events =
            log.catalogue.nextSequence.value
            - min(task.nextSequence, log.catalogue.nextSequence).value
        let duration = min(now.nanoseconds(since: task.startedAt), Self.pauseLimitNanoseconds)
        let longest = min(duration * Self.pauseFactor, Self.pauseLimitNanoseconds)
        pausedUntil = now.advanced(
            byNanoseconds: min(events * Self.pauseNanosecondsPerEvent, longest))
    }

    /// After a build only one queue has changed, at its end.
    private mutating func dropDone(_ segments: [SegmentDescriptor], _ archive: Manifest) {
        guard segments.count == 1, let last = missing.last, last == segments[0] else {
            return refresh(archive)
        }
        if states[last.digest] != .missing { missing.removeLast() }
    }

    mutating func note(_ unusable: UnusableColumnFiles) {
        guard unusable.version == writtenCount else { return }
        for digest in unusable.segments where states[digest] != .blocked {
            if states[digest] != .missing { manifestVersion = nil }
            set(.missing, of: digest)
        }
    }

    mutating func repaired(_ segment: SegmentDescriptor) {
        guard states[segment.digest] == .blocked else { return }
        set(.missing, of: segment.digest)
        manifestVersion = nil
    }
}

extension Replica {
    /// The reader could not use these files.
    package mutating func note(_ unusable: UnusableColumnFiles) {
        archive.columns.note(unusable)
        chores.wake(.archive)
    }
}
