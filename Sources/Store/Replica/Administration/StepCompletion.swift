import Bytes
import Ledger
import PeerWire
import Records

// Invariants:
// - the removal records of a step are inside its COMPACT_DONE entry, so both commit together
// - a COMPACT_DONE with records always takes effect: it is proposed only when no unapplied entry
//   can invalidate its step

/// The outputs of a compaction step that a majority agreed on. Builds the step's COMPACT_DONE
/// entry.
struct StepCompletion {
    private let open: OpenCompaction
    private let outputs: [Digest]
    /// The sequence ranges that the step removed.
    private let removals: [RemovalRange]
    /// The removed ranges, grouped by which readers may see them. They are determined by the step's
    /// input and output files, so any node of the agreeing majority can supply them.
    private let readers: RemovedRanges?
    /// One agreeing node's figures. The bytes depend on which inputs that node has compressed.
    private let removed: RemovedAmount?

    /// Returns nil unless at least `quorum` nodes report the same output digests and removed
    /// ranges.
    init?(_ open: OpenCompaction, agreedAmong reports: [CompactionReport], quorum: Int) {
        let stages = reports.map(\.stage)
        for case .made(let outputs, let removals?) in stages
        where stages.count(where: { $0 == .made(outputs, removals: removals) }) >= quorum
            && outputs.count == open.compaction.inputs.count
        {
            (self.open, self.outputs, self.removals) = (open, outputs, removals)
            let agreeing = reports.filter { $0.stage == .made(outputs, removals: removals) }
            readers = agreeing.compactMap(\.readers).first
            removed = agreeing.compactMap(\.removed).first
            return
        }
        return nil
    }

    /// Proposes the COMPACT_DONE entry and returns its index. Returns nil while a pending command
    /// could still invalidate the compaction step.
    func propose(
        dropping dropped: DroppedEvents?, _ notices: inout RemovalNotices,
        _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> LogIndex? {
        let canBeVoided: Bool = open.compaction.erasureBound == nil
        if canBeVoided,
            log.mayVoidStep(sparingErasures: open.compaction.sparesErasures)
        {
            return nil
        }
        reportPassedReaders(&log, &turn)
        var records = records(log.ledger)
        notices.add(readers, of: open, log.ledger, to: &records)
        if let dropped, dropped.count > 0 {
            // Leave `ranges` empty: the removal baseline (a scan for removed events) that follows
            // this step records them.
            var loss = RemovalRecord(
                cause: CompactionPolicy.dropDamaged.slug, cut: open.compaction.cut, timeBound: nil,
                ranges: [])
            loss.dropped = dropped
            // If the list reached its limit, omit its last range, which also covers surviving
            // events.
            loss.readers.add(Array(dropped.ranges.prefix(DroppedEvents.rangeLimit - 1)), for: .all)
            records.append(loss)
        }
        var body: [UInt8] = []
        for record in records {
            let offset: Int = body.count
            record.append(to: &body)
            RecordEncoder.decide(revision: Revision(1), salts: log.salts, at: offset, in: &body)
        }
        ControlPayload.compactDone(
            compaction: open.index, outputs: outputs, isRecorded: true,
            removed: open.compaction.isStepOfRun ? removed : nil
        ).append(to: &body)
        return log.propose(.compactDone, records: records.count, body: body, &turn)
    }

    /// Under older rules, whose COMPACT_DONE names no readers, proposes a notification about those
    /// that have not finished the step's segments. It precedes COMPACT_DONE in the log, so a leader
    /// change cannot keep the removal but lose the notification.
    private func reportPassedReaders(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard open.compaction.isStepOfRun, !log.ledger.considersReaders(in: open),
            let from = removals.map(\.first).min(),
            let until = removals.map(\.sequences.upperBound).max()
        else { return }
        let report: MailReport = .compactionPassed(from..<until)
        guard log.ledger.directory.isNews(report, at: turn.wall) else { return }
        log.propose(DirectoryChange.mail(.reports([report])), &turn)
    }

    private func records(_ ledger: Ledger) -> [RemovalRecord] {
        let step: Records.Compaction = open.compaction
        let policy: CompactionPolicy? = CompactionPolicy(rawValue: step.policy)
        let cause: String =
            switch policy {
            case .erasures: "erasure"
            case .some(let policy): policy.slug
            case nil: (ledger.pendingBaseline?.cause ?? .beforeUpgrade).slug
            }
        let isComplete: Bool = ledger.hasRemovalBaseline(after: step) && !step.dropsDamaged
        // The last step of a baseline scan always writes a record, to mark the scan as complete,
        // even if the step found no removed events.
        let end: Int = max(removals.count, step.isBaseline && isComplete ? 1 : 0)
        return stride(from: 0, to: end, by: RemovalRecord.rangeLimit).map { start in
            RemovalRecord(
                cause: cause, cut: step.cut,
                timeBound: policy?.isByAge == true ? step.timeBound : nil,
                isBaselineComplete: isComplete,
                ranges: Array(removals[start...].prefix(RemovalRecord.rangeLimit)),
                applicationBound: step.expiry?.applications.map(\.timeBound).max(),
                applications: step.expiry?.applications ?? [])
        }
    }
}

extension ReplicatedLog {
    /// Whether a proposed but unapplied command could invalidate the current compaction step.
    func mayVoidStep(sparingErasures: Bool) -> Bool {
        switch openCommand?.change {
        case nil, .createToken, .revokeToken, .look, .compact: false
        case .directory(let change): change.readerStart != nil
        case .erase, .eraseBatch, .eraseRecords: !sparingErasures
        default: true
        }
    }
}

extension CompactionReport.Stage {
    /// Whether the report counts towards a majority. A node of 0.7.0 lists no removed ranges while
    /// its log is below rules 4, and reports again once it has applied the raise.
    var counts: Bool {
        if case .made(_, nil) = self { false } else { true }
    }
}
