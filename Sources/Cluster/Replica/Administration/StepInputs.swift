import Ledger
import Records
import SegmentLog

/// The input segments of the next step of a compaction run or a removal baseline.
struct StepInputs {
    private(set) var segments: [SegmentDescriptor]
    /// The progress that the step makes, counted in segments as sealed, before any merging.
    private(set) var sealCount: UInt64

    /// At most `limit` segments after the first `doneCount` of `segmentCount` sealed ones; nil while
    /// the archive has none of them.
    init?(after doneCount: UInt64, of segmentCount: UInt64, limit: Int, _ archive: Manifest) {
        // A run can merge segments between two steps of a baseline, and across its ends.
        var sealed: UInt64 = 0
        segments = []
        for segment in archive.segments where sealed < segmentCount && segments.count < limit {
            sealed += segment.sealCount
            if sealed > doneCount { segments.append(segment) }
        }
        guard !segments.isEmpty else { return nil }
        sealCount = min(sealed, segmentCount) - doneCount
    }

    /// Selects the inputs of the run's next step; nil until the archive has a segment after those
    /// of the run. An expiry also visits the segments of `releasedHolds`, which are entries in log
    /// order. The step passes over `lost` ones.
    init?(
        of run: CompactionRun, limit: Int, mergedByteLimit: Int, releasedHolds: [LogIndex],
        lost: [SegmentDescriptor] = [], _ archive: Manifest
    ) {
        guard archive.sealCount > run.segmentCount else { return nil }
        self.init(after: run.doneCount, of: run.segmentCount, limit: limit, archive)
        if run.policy == .expire { limitToExpiry(run, mergedByteLimit, releasedHolds, archive) }
        guard segments.contains(where: lost.contains) else { return }
        let intact = segments.filter { !lost.contains($0) }
        // A step needs an input. Use another intact segment of the run, preferably the nearest
        // earlier one.
        let others = archive.segments.prefix(archive.segmentCount(sealCount: run.segmentCount))
            .filter { !lost.contains($0) }
        let other = others.last { $0.firstIndex < segments[0].firstIndex } ?? others.first
        segments = intact.isEmpty ? other.map { [$0] } ?? segments : intact
    }

    private mutating func limitToExpiry(
        _ run: CompactionRun, _ mergedByteLimit: Int, _ releasedHolds: [LogIndex],
        _ archive: Manifest
    ) {
        guard let first = segments.first else { return }
        // In segments that begin after every bound, only commands about holds lose something.
        let bound: Timestamp = run.applications.map(\.timeBound).reduce(run.timeBound, max)
        if let last = segments.firstIndex(where: { $0.seal.timestamp >= bound }) {
            segments.removeSubrange((last + 1)...)
            let visited: LogIndex = segments[last].lastIndex
            var end: UInt64 = run.segmentCount
            if let entry = releasedHolds.first(where: { $0 > visited }),
                let next = archive.place(holding: entry)
            {
                end = min(end, archive.segments[..<next].reduce(0) { $0 + $1.sealCount })
            }
            sealCount = end - run.doneCount
        }
        // Merge into the previous step's last output while that is small.
        if first.seal.timestamp < run.timeBound,
            let place = archive.place(holding: first.firstIndex.previous),
            archive.segments[place].byteCount < mergedByteLimit / 2
        {
            segments.insert(archive.segments[place], at: 0)
        }
    }
}
