import Ledger
import Maintenance
import PeerWire
import Reading
import Records
import SegmentLog

/// Measures the directory before and after a run that was ordered at this node. The difference includes
/// events that arrived meanwhile. A restart forgets it.
struct RunMeasurement {
    /// Compression and column files that take longer than this after a run are not waited for.
    private static let waitNanoseconds: UInt64 = 10_000_000_000

    let run: LogIndex
    private var before: DirectoryBytes?
    /// The tail when the maintainer was asked for the other files; nil while it has no task.
    private var tail: DirectoryBytes?
    private var deadline: Instant?
    private(set) var change: DirectoryBytes?
    private(set) var isOver: Bool = false

    /// `tail` is the log's before the order sealed it.
    init(run: LogIndex, tail: DirectoryBytes, _ log: ReplicatedLog, _ turn: inout Turn) {
        self.run = run
        measure(beside: tail, log, &turn)
    }

    private mutating func measure(
        beside tail: DirectoryBytes, _ log: ReplicatedLog, _ turn: inout Turn
    ) {
        self.tail = tail
        turn.maintenance.append(
            .compaction(.measure(run: run, through: log.catalogue.archive.lastIndex)))
    }

    /// Asks for the second measurement once the run's files have settled.
    mutating func advance(_ archive: inout Archiver, _ log: ReplicatedLog, _ turn: inout Turn) {
        guard !isOver, tail == nil, log.ledger.retention.lastResult?.run == run,
            archive.compacting.isSettled, archive.isSettled
        else { return }
        if deadline == nil { archive.compression.resume(log) }
        let limit = deadline ?? turn.now.advanced(byNanoseconds: Self.waitNanoseconds)
        deadline = limit
        let isIdle =
            archive.compression.isIdle && archive.columns.isIdle(log) && archive.indexTask == nil
        if isIdle || turn.now >= limit { measure(beside: log.tailBytes, log, &turn) }
    }

    /// `files` is nil if the directory could not be read.
    mutating func measured(_ files: DirectoryBytes?, for run: LogIndex, _ turn: inout Turn) {
        guard run == self.run, let tail = tail.take() else { return }
        if let files, before == nil {
            before = files + tail
            return
        }
        if let files, let before { change = files + tail - before }
        (isOver, turn.hasNews) = (true, true)
    }
}

extension ReplicatedLog {
    /// The segments after the archive. No file is open between a SEAL and the next entry.
    var tailBytes: DirectoryBytes {
        let open = catalogue.lastHeader?.kind == .seal ? nil : catalogue.tail.last
        return DirectoryBytes(
            segments: catalogue.tail.reduce(0) { $0 + $1.end },
            preallocated: open.map { max(fileBytes(of: $0) - $0.end, 0) } ?? 0)
    }

    /// The open file may date from another segment size, or the log writer may not have made it yet.
    private func fileBytes(of open: SegmentCatalogue) -> Int {
        guard open.firstIndex <= lastReadableIndex,
            let byteCount = try? source.byteCount(of: FileName.segment(open.firstIndex))
        else { return settings.log.segmentBytes }
        return byteCount
    }
}

extension CompactionEffect {
    init(_ change: DirectoryBytes, wholeEvents: Int) {
        self.init()
        self.wholeEvents = UInt64(wholeEvents)
        (segmentBytes, derivedBytes) = (Int64(change.segments), Int64(change.derived))
        preallocatedBytes = Int64(change.preallocated)
    }
}
