import Bytes
import PeerWire
import Records
import RevisionTables

// The form `export`. A removed revision has no content to compare with a filter, so it is reported
// unless what is left of it rules it out.

extension SliceReading {
    /// The first sequence that can match. In a history, a stop before the first row can have late starts after it.
    var matchesFrom: Sequence { options.listsRevisions ? .zero : options.rowsFrom }

    /// False if the segment has neither a wanted row nor a removed revision.
    func mayExport(_ range: Range<Sequence>, _ summary: SegmentSummary) -> Bool {
        if filter.wantsRemovals, summary.administrationCount > 0 { return true }
        guard summary.mayBeRecorded(for: filter) else { return false }
        return summary.compactedCount > 0 || summary.erasedCount > 0
            || summary.expiredCount > 0 && filter.reach.acceptsErased
            || job.hidden.contains(where: range.contains)
            || range.upperBound > matchesFrom && summary.mayMatch(filter)
    }

    /// Whether a removed revision without a row is counted.
    func mayLieInPeriod(_ recordedAt: Timestamp) -> Bool {
        job.request.check?.isTouched(through: recordedAt, filter) ?? true
    }

    mutating func exportErased(
        _ sequence: Sequence, _ recordedAt: Timestamp, _ leafHash: Digest, isNamed: Bool
    ) {
        guard filter.reach.acceptsErased else { return }
        let start: Int = found.rows.count
        guard options.includesRemoved || filter.acceptsErased(isNamed: isNamed) else {
            if mayLieInPeriod(recordedAt) { keep(sequence, rowFrom: start, as: .leftOutErased) }
            return
        }
        guard sequence >= options.rowsFrom else { return }
        if !options.listsRevisions {
            EventRow.appendErased(
                sequence: sequence, recordedAt: recordedAt, leafHash: leafHash, to: &found.rows)
        }
        keep(sequence, rowFrom: start, as: .erased)
    }

    mutating func exportCompacted(_ stub: RecordStub, _ sequence: Sequence, _ leaf: inout Leaf) {
        guard case .compacted(_, _, _, _, let uniqueID, let authorship) = stub,
            filter.resources != .administration, filter.uniqueID.map({ $0 == uniqueID }) ?? true,
            options.includesRemoved || mayLieInPeriod(stub.recordedAt)
        else { return }
        let start: Int = found.rows.count
        guard filter.reach.accepts(stub) else {
            // Stubs of older rules name no owner. A named one belongs to an event that the reader sees.
            if authorship == nil, !job.request.named.isEmpty {
                keep(sequence, rowFrom: start, as: .leftOutCompacted)
            }
            return
        }
        var key: RevisionKey?
        if let before = filter.newestBefore {
            let own = RevisionKey(uniqueID.span, 0..<uniqueID.count, seed: job.tables.seed)
            guard !stub.isLateStart, !isReplaced(own, sequence, before: before) else { return }
            key = own
        }
        guard options.includesRemoved else {
            return keep(sequence, key, rowFrom: start, as: .leftOutCompacted)
        }
        guard sequence >= matchesFrom else { return }
        if !options.listsRevisions { EventRow.appendCompacted(stub, leaf: &leaf, to: &found.rows) }
        keep(sequence, key, rowFrom: start)
    }
}
