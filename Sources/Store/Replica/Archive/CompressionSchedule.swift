import Bytes
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog

// Invariants:
// - it compresses nothing before the applied log has rules 4
// - one task is with the maintainer at a time

/// Decides when which archived segment is compressed, and keeps `ReplicatedLog.storedSizes`.
struct CompressionSchedule {
    /// Segments that one task looks at. Most are compressed already, and cost one small read.
    private static let batchCount: Int = 256
    /// While events come, the pause after a task is this many times its duration, up to the limit.
    private static let pauseFactor: UInt64 = 19
    /// Also the pause while the disk has no room, and after a bad write.
    private static let pauseLimitNanoseconds: UInt64 = 10_000_000_000

    private struct Running {
        let task: CompressionTask
        let startedAt: Instant
    }

    /// The version of the manifest that the queues were made from; nil if they have to be made
    /// again.
    private var version: UInt64?
    private var unmeasured: ArraySlice<SegmentDescriptor> = []
    private var waiting: ArraySlice<SegmentDescriptor> = []
    /// Digests of the segments that were compressed or tried since the start.
    private var finished: Set<Digest> = []
    private var running: Running?
    /// The next sequence of the log when the previous task ended.
    private var sequenceBefore: Sequence?
    private var pausedUntil: Instant = .zero

    var isIdle: Bool { running == nil && unmeasured.isEmpty && waiting.isEmpty }

    /// When a task is due.
    var deadline: Instant {
        guard running == nil else { return .never }
        if !unmeasured.isEmpty { return .zero }
        return waiting.isEmpty ? .never : pausedUntil
    }

    /// Hands the next task to the maintainer, if one is due.
    mutating func advance(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard let uncompressedCount = log.settings.uncompressedSegments,
            log.ledger.rules.version.hasCompactFiles
        else { return }
        if version != log.catalogue.archive.version { refresh(&log, uncompressedCount) }
        guard turn.now >= deadline else { return }
        let task: CompressionTask =
            unmeasured.isEmpty
            ? .compress(Array(waiting.prefix(Self.batchCount)))
            : .measure(Array(unmeasured.prefix(Self.batchCount)))
        running = Running(task: task, startedAt: turn.now)
        turn.maintenance.append(.compression(task))
    }

    private mutating func refresh(_ log: inout ReplicatedLog, _ uncompressedCount: Int) {
        let segments: [SegmentDescriptor] = log.catalogue.archive.segments
        version = log.catalogue.archive.version
        let digests: Set<Digest> = Set(segments.lazy.map(\.digest))
        log.storedSizes.keep(digests)
        finished.formIntersection(digests)
        let sizes: StoredSizes = log.storedSizes
        unmeasured = segments.filter { !sizes.isMeasured($0) }[...]
        waiting = segments.dropLast(uncompressedCount).filter { !finished.contains($0.digest) }[...]
    }

    /// The maintainer has done the task.
    mutating func finish(_ stored: [StoredSegment], _ log: inout ReplicatedLog, now: Instant) {
        guard let running else { return }
        self.running = nil
        var isMeasuring: Bool = false
        if case .measure = running.task { isMeasuring = true }
        for row in stored where log.catalogue.archive.names(row.segment) {
            switch row.outcome {
            case .stored(let byteCount):
                log.storedSizes.note(byteCount, of: row.segment)
                if !isMeasuring || byteCount < row.segment.byteCount {
                    finished.insert(row.segment.digest)
                }
            case .damaged:
                log.note(damaged: row.segment.firstIndex)
                finished.insert(row.segment.digest)
            case .noSpace, .miswritten:
                pausedUntil = now.advanced(byNanoseconds: Self.pauseLimitNanoseconds)
            }
        }
        dropDone(log.storedSizes)
        guard !isMeasuring else { return }
        let next: Sequence = log.catalogue.lastHeader?.nextSequence ?? .zero
        defer { sequenceBefore = next }
        guard sequenceBefore != next, !log.disks.own.isLow else { return }
        let duration: UInt64 = min(
            now.nanoseconds(since: running.startedAt), Self.pauseLimitNanoseconds)
        let pause = min(duration * Self.pauseFactor, Self.pauseLimitNanoseconds)
        pausedUntil = max(pausedUntil, now.advanced(byNanoseconds: pause))
    }

    private mutating func dropDone(_ sizes: StoredSizes) {
        let finished: Set<Digest> = finished
        unmeasured = unmeasured.drop(while: sizes.isMeasured)
        waiting = waiting.drop { finished.contains($0.digest) }
    }

    /// Ends the pause that a run's own records have caused. Further events cause the next.
    mutating func resume(_ log: ReplicatedLog) {
        (pausedUntil, sequenceBefore) = (.zero, log.catalogue.nextSequence)
    }

    /// A repair may have left the segment uncompressed.
    mutating func repaired(_ segment: SegmentDescriptor, _ log: inout ReplicatedLog) {
        log.storedSizes.forget(segment)
        finished.remove(segment.digest)
        version = nil
    }
}
