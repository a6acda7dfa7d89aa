import Bytes
import Crypto
import Ledger
import Records

/// Adds to a step's removal records what readers need to keep their copies right.
///
/// A reader may hold revision 1, and never see revision 2 because that is removed first. So ranges also
/// cover the stubs that `latest` left. `newer-than` does not change those, and lists them even in a
/// step that removes nothing, unless it is the run's last. A leader does that once for the same ranges.
///
/// A removal record expires only in an output that holds all its ranges, and that step lists them
/// again. So no cursor is too old.
struct RemovalNotices {
    /// Beyond this many digests all are forgotten, and readers get some rows again.
    private static let digestLimit: Int = 16_384

    /// The digests of the ranges that this leader has proposed for `newer-than`.
    private var proposed: Set<Digest> = []

    /// `readers` is nil if no member of the majority has listed the step's ranges.
    mutating func add(
        _ readers: RemovedRanges?, of step: OpenCompaction, _ ledger: Ledger,
        to records: inout [RemovalRecord]
    ) {
        guard step.isByAge, let readers,
            let policy = CompactionPolicy(rawValue: step.compaction.policy)
        else {
            guard let last = records.indices.last else { return }
            records[last].restart = step.isByAge ? .unlisted : Self.restart(after: step, ledger)
            if records[last].restart != nil { proposed = [] }
            return
        }
        if policy == .newerThan {
            // A step that removes nothing still lists old stubs, once: a later step may remove the
            // revisions that replaced them.
            let remaining = ledger.retention.run.map { $0.segmentCount - $0.doneCount } ?? 0
            guard !records.isEmpty || step.compaction.sealCount < remaining else { return }
            guard remember(readers) || !records.isEmpty else { return }
        }
        for (offset, part) in readers.split().enumerated() {
            if offset == records.count {
                records.append(
                    RemovalRecord(
                        cause: policy.slug, cut: step.compaction.cut,
                        timeBound: step.compaction.timeBound, ranges: []))
            }
            records[offset].readers = part
        }
    }

    /// Lost outputs and dropped damage each cause a baseline, whose end tells readers to start again.
    private static func restart(
        after step: OpenCompaction, _ ledger: Ledger
    ) -> RemovalRow.RestartReason? {
        guard step.compaction.isBaseline, ledger.hasRemovalBaseline(after: step.compaction) else {
            return nil
        }
        return switch ledger.pendingBaseline?.cause {
        case .outputsLost: .outputsLost
        case .dropDamaged: .damaged
        case .beforeUpgrade, .restored, nil: nil
        }
    }

    /// Returns whether the ranges are new.
    private mutating func remember(_ readers: RemovedRanges) -> Bool {
        if proposed.count == Self.digestLimit { proposed = [] }
        var bytes: [UInt8] = []
        readers.append(to: &bytes)
        return proposed.insert(Digest(SHA256().hash(bytes))).inserted
    }
}
