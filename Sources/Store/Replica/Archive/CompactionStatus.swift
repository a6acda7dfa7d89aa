import Compaction
import Ledger
import PeerWire
import Records
import SegmentLog

extension CompactionFigures {
    init(_ tally: SegmentTally) {
        self.init()
        compacted = UInt64(tally.compacted)
        erased = UInt64(tally.erased)
        expired = UInt64(tally.expired)
        bytesBefore = UInt64(tally.inputBytes)
        bytesAfter = UInt64(tally.changes ? tally.outputBytes : tally.inputBytes)
    }

    static func += (left: inout CompactionFigures, right: CompactionFigures) {
        left.compacted += right.compacted
        left.erased += right.erased
        left.expired += right.expired
        left.bytesBefore += right.bytesBefore
        left.bytesAfter += right.bytesAfter
    }
}

extension Archiver {
    /// This node's compaction status.
    func compactionStatus(_ log: ReplicatedLog, _ measurement: RunMeasurement?) -> CompactionStatus
    {
        var status = CompactionStatus()
        let retention = log.ledger.retention
        if let run = retention.run {
            status.run = .init(
                index: run.index, policy: run.policy, outcome: .underWay,
                startedAt: run.startedAt, segments: run.segmentCount, done: run.doneCount)
        } else if let last = retention.lastResult {
            status.run = .init(
                index: last.run, policy: last.policy, outcome: .init(last.outcome),
                startedAt: last.startedAt,
                segments: max(retention.account?.segmentCount ?? 0, last.segmentCount),
                done: last.segmentCount)
        }
        if status.run?.index == compacting.figures.run { status.figures = compacting.figures.1 }
        if let measurement, measurement.run == status.run?.index {
            let events = compacting.figures.run == measurement.run ? compacting.wholeEvents : 0
            status.effect = measurement.change.map { CompactionEffect($0, wholeEvents: events) }
            status.isMeasuring = !measurement.isOver
        }
        status.removed = retention.account?.removed
        status.total = compacting.total
        switch compacting.parts.last?.phase {
        case nil: status.stage = .idle
        case .waiting, .making: status.stage = .working
        case .made, .swapping: status.stage = .made
        case .withheld: status.stage = .withheld
        case .failed: status.stage = .failed
        case .swapped: status.stage = .swapped
        }
        status.doneThrough = retention.compactedThrough
        status.swappedThrough = log.catalogue.archive.compactedThrough
        // Fetched files may hold events that were erased since.
        status.isSettled =
            compacting.isSettled && retention.open == nil && isSettled && !plan.hasFiles
            && retention.unrecordedEnd == nil
        status.pendingErasures = UInt32(
            clamping: retention.erasures.pendingCount + retention.deletions.count)
        status.holds = UInt32(retention.holds.count)
        status.caseHolds = UInt32(retention.cases.rows.count)
        return status
    }
}
