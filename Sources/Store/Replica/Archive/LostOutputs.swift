import Bytes
import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog

// Recovery when no member has the outputs of a compaction that the log calls done, as after the
// removal of several dead nodes. The leader proposes to undo the compactions after the most advanced
// archive. Nodes with that archive mark it as the entry's result, and the others fetch it from them.
//
// Invariants:
// - nothing is undone while a member that is silent, or has not reported, may have the outputs
// - archives that show the same compaction have the same segments, so any of them may be kept

/// The leader's check for lost outputs.
struct LostOutputs {
    /// Report periods for which all members have to lack the outputs: a fetch may be about to end.
    static let reportPeriods: UInt64 = 5

    private var lacking: (compaction: LogIndex, since: Instant)?

    /// The newest compaction that a member's files show, once all later ones are to be undone.
    mutating func compactionToKeep(
        _ reports: [NodeID: CompactionReport], _ log: ReplicatedLog, now: Instant
    ) -> LogIndex? {
        let done: LogIndex = log.ledger.retention.compactedThrough
        guard log.catalogue.archive.compactedThrough < done,
            let kept = Self.mostAdvanced(lacking: done, reports, log)
        else {
            lacking = nil
            return nil
        }
        guard let lacking, lacking.compaction == done else {
            lacking = (done, now)
            return nil
        }
        let delay: UInt64 = Self.reportPeriods * log.settings.compactionReportNanoseconds
        guard now.nanoseconds(since: lacking.since) >= delay, log.changes.unapplied.isEmpty,
            log.memberRows.allSatisfy({ log.consensus.isReachable($0.id, now: now) })
        else { return nil }
        return kept
    }

    /// nil unless every member has reported that it lacks `done`.
    private static func mostAdvanced(
        lacking done: LogIndex, _ reports: [NodeID: CompactionReport], _ log: ReplicatedLog
    ) -> LogIndex? {
        var newest: LogIndex = .zero
        for member in log.memberRows {
            guard let report = reports[member.id], report.compaction == done,
                case .lacking(let index) = report.stage
            else { return nil }
            newest = max(newest, index)
        }
        return newest
    }

    /// Whether `member` may become a voter, or go, with `voters` then. Files that a compaction replaced
    /// are gone when a majority has its outputs; were that majority replaced by others without them, nobody
    /// could be asked for them any more, and the compaction would have to be undone.
    static func keepsOutputs(
        _ voters: [NodeID], changing member: NodeID, _ reports: [NodeID: CompactionReport],
        _ log: ReplicatedLog, now: Instant
    ) -> Bool {
        let done = log.ledger.retention.compactedThrough
        /// Whether the member's archive shows all compactions that are done, as far as it has said.
        func hasOutputs(_ member: NodeID) -> Bool {
            guard member != log.identity.nodeID, done > .zero else { return log.hasCompacted }
            guard let report = reports[member] else { return false }
            // It takes part in the next one when it has the last one's outputs.
            return report.compaction > done
                || report == CompactionReport(compaction: done, stage: .swapped)
        }
        let isAdded = voters.contains(member)
        // An unreachable member cannot supply the files.
        let has = hasOutputs(member) && (isAdded || log.consensus.isReachable(member, now: now))
        return has == isAdded || voters.count(where: hasOutputs) > voters.count / 2
    }
}

/// An applied entry that undid the compactions after `kept`.
struct UndoneCompactions {
    let entry: LogIndex
    let kept: LogIndex

    /// nil for any other entry.
    init?(_ entry: Entry) {
        var cursor = ByteCursor(entry.header.bodyRange)
        let payload: ControlPayload? = try? ControlPayload(
            entry.header.kind, &cursor, entry.bytes.span)
        guard case .compactAbandoned(let kept, .outputsLost)? = payload else { return nil }
        self.entry = entry.header.index
        self.kept = kept
    }
}

extension Archiver {
    /// The report of a node that can get the newest outputs only from a peer; nil for other nodes.
    func lackingReport(_ log: ReplicatedLog) -> CompactionReport? {
        guard lacksCompaction(log), !hasKeptArchive(log) else { return nil }
        // An archive that lacks segments is none to keep.
        guard log.replaced.isEmpty else {
            return CompactionReport(
                compaction: log.ledger.retention.compactedThrough, stage: .lacking(has: .zero))
        }
        let own: LogIndex = log.catalogue.archive.compactedThrough
        // It waits only for its inputs to be archived.
        if let part = compacting.parts.first, part.phase == .waiting, part.open.follows <= own,
            part.damagedInputs.isEmpty
        {
            return nil
        }
        return CompactionReport(
            compaction: log.ledger.retention.compactedThrough, stage: .lacking(has: own))
    }

    /// Marks this node's archive as the result of the entry that undid later compactions: a
    /// transfer of outputs in which nothing has to be fetched.
    mutating func keepArchive(_ log: ReplicatedLog, _ turn: inout Turn) {
        guard hasKeptArchive(log), lacksCompaction(log), transfer == nil,
            log.replaced.isEmpty, pendingGiveUps == 0
        else { return }
        if case .swapping = outputs?.phase { return }
        endTransfer(log)
        fetcher.forgetManifests()
        outputs = OutputTransfer(
            first: log.identity.nodeID,
            phase: .segments([], through: log.ledger.retention.compactedThrough))
        advanceTransfer(log, &turn)
    }

    private func hasKeptArchive(_ log: ReplicatedLog) -> Bool {
        guard let undone = log.undoneCompactions else { return false }
        return undone.entry == log.ledger.retention.compactedThrough
            && undone.kept == log.catalogue.archive.compactedThrough
    }
}
