import Ledger
import Records
import SegmentLog

/// The input segments of the next step of a compaction run or a removal baseline.
struct StepInputs {
    private(set) var segments: [SegmentDescriptor]
    /// How many segments the step covers. A merged segment counts as all of its original segments.
    private(set) var sealCount: UInt64

    /// Selects up to `limit` segments among the first `segmentCount`, skipping the `doneCount`
    /// already processed. Returns nil if none of the remaining segments is archived yet.
    init?(after doneCount: UInt64, of segmentCount: UInt64, limit: Int, _ archive: Manifest) {
        // Count original segments (`sealCount`): a compaction may have merged segments since the
        // previous step, even across the boundaries `doneCount` and `segmentCount`.
        var sealed: UInt64 = 0
        segments = []
        for segment in archive.segments where sealed < segmentCount && segments.count < limit {
            sealed += segment.sealCount
            if sealed > doneCount { segments.append(segment) }
        }
        guard !segments.isEmpty else { return nil }
        sealCount = min(sealed, segmentCount) - doneCount
    }

    /// Selects the segments for a compaction's next step, skipping `lost` segments. Returns nil
    /// until a segment beyond the compaction's range is archived. An expiry also visits the
    /// segments that contain `releasedHolds`, which are log indexes in ascending order.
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
        // Skip segments that begin after the latest expiry cutoff, unless they contain a command
        // about a released legal hold. Nothing else in them can expire.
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
        // Include the preceding segment if it is small, so that this step's output can merge with
        // it.
        if first.seal.timestamp < run.timeBound,
            let place = archive.place(holding: first.firstIndex.previous),
            archive.segments[place].byteCount < mergedByteLimit / 2
        {
            segments.insert(archive.segments[place], at: 0)
        }
    }
}

extension StepInputs {
    /// The inputs of the run's next step.
    init?(next run: CompactionRun, _ log: ReplicatedLog, now: Instant) {
        self.init(
            of: run, limit: log.stepLimit(now: now), mergedByteLimit: log.settings.segmentBytes,
            releasedHolds: log.ledger.retention.releasedHoldEntries,
            lost: run.policy == .dropDamaged ? [] : log.lost, log.catalogue.archive)
    }

    fileprivate static func outputGeneration(of segments: [SegmentDescriptor]) -> UInt32 {
        segments.reduce(0) { max($0, $1.generation) } + 1
    }
}

// The payloads of COMPACT entries, for each kind of work.
extension Records.Compaction {
    /// nil while the archive lacks the step's inputs.
    init?(next run: CompactionRun, _ log: ReplicatedLog, now: Instant) {
        guard let inputs = StepInputs(next: run, log, now: now) else { return nil }
        let expiry = ExpiryStep(
            applications: run.applications, anchors: ExpiryAnchors.sizes(log),
            mergedByteLimit: UInt32(clamping: log.settings.segmentBytes))
        self.init(
            inputs: inputs.segments.map(\.digest), cut: run.cut, policy: run.policy.rawValue,
            policyVersion: log.ledger.retention.version, timeBound: run.timeBound,
            generation: StepInputs.outputGeneration(of: inputs.segments),
            sparesErasures: true, sealCount: inputs.sealCount,
            expiry: expiry, shortensDigests: true)
        unread = log.ledger.unreadRanges(sparedBy: run)
    }

    /// nil while the archive lacks the step's inputs.
    init?(next baseline: PendingBaseline, _ log: ReplicatedLog) {
        guard
            let inputs = StepInputs(
                after: baseline.doneCount, of: baseline.segmentCount,
                limit: log.settings.compactionSegments, log.catalogue.archive),
            let last = inputs.segments.last
        else { return nil }
        self.init(
            inputs: inputs.segments.map(\.digest), cut: last.nextSequence,
            policy: Self.baselinePolicy, policyVersion: log.ledger.retention.version,
            timeBound: Timestamp(microseconds: .max),
            generation: StepInputs.outputGeneration(of: inputs.segments),
            sealCount: inputs.sealCount, shortensDigests: true)
    }

    init(
        erasing inputs: [SegmentDescriptor], before bound: LogIndex, isPartial: Bool,
        _ log: ReplicatedLog
    ) {
        self.init(
            inputs: inputs.map(\.digest), cut: log.ledger.retention.sealedSequence,
            policy: CompactionPolicy.erasures.rawValue, policyVersion: log.ledger.retention.version,
            timeBound: Timestamp(microseconds: .max),
            generation: StepInputs.outputGeneration(of: inputs),
            erasureBound: bound, isPartial: isPartial,
            shortensDigests: true)
    }
}
