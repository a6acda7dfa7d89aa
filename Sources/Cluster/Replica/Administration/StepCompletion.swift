import Bytes
import Ledger
import PeerWire
import Records

// Invariants:
// - removal records stand in the COMPACT_DONE of their step, so neither is committed without the other
// - a COMPACT_DONE with records is never void: no entry between the applied state and it can void its step

/// The outputs of a compaction step that a majority agreed on. Builds the step's COMPACT_DONE
/// entry.
struct StepCompletion {
    private let open: OpenCompaction
    private let outputs: [Digest]
    /// The ranges for the step's removal records; nil under rules without removal records.
    private let removals: [RemovalRange]?
    /// The removed ranges, by who may read them. They follow from inputs and outputs, so any member
    /// of the majority may supply them.
    private let readers: RemovedRanges?

    /// Fails unless `quorum` of the reported stages have the same files and the same stubs.
    init?(_ open: OpenCompaction, agreedAmong reports: [CompactionReport], quorum: Int) {
        let stages = reports.map(\.stage)
        for case .made(let outputs, let removals) in stages
        where stages.count(where: { $0 == .made(outputs, removals: removals) }) >= quorum
            && outputs.count == open.compaction.inputs.count
        {
            (self.open, self.outputs, self.removals) = (open, outputs, removals)
            let agreeing = reports.filter { $0.stage == .made(outputs, removals: removals) }
            readers = agreeing.compactMap(\.readers).first
            return
        }
        return nil
    }

    /// Proposes the entry and returns its index; nil while it has to wait for a command.
    func propose(
        dropping dropped: DroppedEvents?, _ notices: inout RemovalNotices,
        _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> LogIndex? {
        let canBeVoided: Bool = open.compaction.erasureBound == nil
        if removals != nil, canBeVoided,
            log.mayVoidStep(sparingErasures: open.compaction.sparesErasures)
        {
            return nil
        }
        reportPassedReaders(&log, &turn)
        var records = records(log.ledger)
        notices.add(readers, of: open, log.ledger, to: &records)
        if let dropped, dropped.count > 0, log.ledger.rules.version >= .v6 {
            // The baseline that follows records the ranges.
            var loss = RemovalRecord(
                cause: CompactionPolicy.dropDamaged.slug, cut: open.compaction.cut, timeBound: nil,
                ranges: [])
            loss.dropped = dropped
            // The last range of a full list also covers events that stay.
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
            compaction: open.index, outputs: outputs, isRecorded: removals != nil
        ).append(to: &body)
        return log.propose(.compactDone, records: records.count, body: body, &turn)
    }

    /// Notifies of the sinks and subscriptions that the step overtakes. The entry comes before the
    /// COMPACT_DONE, so no change of leader can lose it while the removal stays.
    private func reportPassedReaders(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard open.compaction.isStepOfRun, let ranges = removals,
            let from = ranges.map(\.first).min(),
            let until = ranges.map(\.sequences.upperBound).max()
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
        let ranges: [RemovalRange] = removals ?? []
        let isComplete: Bool = ledger.hasRemovalBaseline(after: step) && !step.dropsDamaged
        // The end of a baseline is recorded even if its last segments have no stubs.
        let end: Int = max(ranges.count, step.isBaseline && isComplete ? 1 : 0)
        return stride(from: 0, to: end, by: RemovalRecord.rangeLimit).map { start in
            RemovalRecord(
                cause: cause, cut: step.cut,
                timeBound: policy?.isByAge == true ? step.timeBound : nil,
                isBaselineComplete: isComplete,
                ranges: Array(ranges[start...].prefix(RemovalRecord.rangeLimit)),
                applicationBound: step.expiry?.applications.map(\.timeBound).max(),
                applications: step.expiry?.applications ?? [])
        }
    }
}

extension ReplicatedLog {
    /// Whether the command that is proposed and not applied may void a step of a run.
    func mayVoidStep(sparingErasures: Bool) -> Bool {
        switch openCommand?.change {
        case nil, .createToken, .revokeToken, .look, .directory, .compact: false
        case .erase, .eraseBatch, .eraseRecords: !sparingErasures
        default: true
        }
    }
}

extension CompactionReport.Stage {
    /// Whether the report counts towards a majority; false for the report of a node that has yet to
    /// apply the UPGRADE to removal records.
    func counts(under rules: LogRules) -> Bool {
        guard case .made(_, let removals) = self else { return true }
        return (removals != nil) == (rules >= .v4)
    }
}
