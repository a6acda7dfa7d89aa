import Bytes
import PeerWire
import Records

// Expired events. Consecutive ones make one match, and no step depends on how many a run has.

extension SliceReading {
    /// Whether the response says anything of pruned runs. Otherwise they are skipped unread.
    var readsPrunedRuns: Bool {
        let form: SliceRequest.Form = job.request.form
        return form.isEvidence || form == .removed || form == .export && filter.reach.acceptsErased
    }

    /// Takes what is in `range` of the run at `first`. None of its events was recorded before `earliest`.
    mutating func takeRun(
        _ stored: StoredHead, of entry: Entry, _ first: Sequence, _ earliest: Timestamp,
        within range: Range<Sequence>
    ) throws(EntryDefect) {
        guard readsPrunedRuns else { return }
        let run = try PrunedRun(decoding: entry.bytes.span, in: stored.range)
        guard run.sequences.lowerBound == first else {
            throw .record(offset: stored.range.lowerBound)
        }
        let part: Range<Sequence> = run.sequences.clamped(to: range)
        if job.request.form == .removed { return takeRemoved(expired: part) }
        if job.request.form.isEvidence {
            // A subtree cannot be cut. The gateway notices one that reaches beyond its export.
            let start: Int = found.rows.count
            for subtree in run.subtrees where subtree.sequences.overlaps(part) {
                EvidenceRow.append(subtree, to: &found.rows)
            }
            return keep(part.lowerBound, rowFrom: start)
        }
        let mayBeInPeriod: Bool =
            (filter.recordedSince.map { $0 <= run.lastRecordedAt } ?? true)
            && (filter.recordedUntil.map { earliest < $0 } ?? true)
        if mayBeInPeriod { exportExpired(part, lastRecordedAt: run.lastRecordedAt) }
    }

    /// Nothing says whose they were, so like erased events they are only for readers of everything.
    mutating func exportExpired(_ sequences: Range<Sequence>, lastRecordedAt: Timestamp) {
        guard filter.reach.acceptsErased else { return }
        // A history is put together from single sequences.
        guard options.includesRemoved, !options.listsRevisions, job.request.named.isEmpty else {
            guard mayLieInPeriod(lastRecordedAt) else { return }
            let joined: Range<Sequence> = join(sequences, as: .leftOutExpired)
            return keep(joined, rowFrom: found.rows.count, as: .leftOutExpired)
        }
        guard sequences.upperBound > options.rowsFrom, filter.uniqueID == nil else { return }
        let shown: Range<Sequence> =
            max(sequences.lowerBound, options.rowsFrom)..<sequences.upperBound
        let joined: Range<Sequence> = join(shown, as: .expired)
        if joined.upperBound == shown.upperBound { lastExpiredAt = lastRecordedAt }
        let start: Int = found.rows.count
        EventRow.appendExpired(joined, lastRecordedAt: lastExpiredAt, to: &found.rows)
        keep(joined, rowFrom: start, as: .expired)
    }

    mutating func takeRemoved(expired sequences: Range<Sequence>) {
        let joined: Range<Sequence> = join(sequences, as: .expired)
        let start: Int = found.rows.count
        found.rows.append(RemovalMark.expired.rawValue)
        found.rows.append(
            littleEndian: UInt32(joined.upperBound.value - joined.lowerBound.value))
        keep(joined, rowFrom: start, as: .expired)
    }

    /// Takes the last match back if `sequences` continue it, and returns what both cover.
    private mutating func join(
        _ sequences: Range<Sequence>, as kind: FoundMatches.Kind
    ) -> Range<Sequence> {
        guard let last = found.matches.last, last.kind == kind,
            last.sequences.upperBound == sequences.lowerBound
                || last.sequences.lowerBound == sequences.upperBound,
            // A row of the form `removed` has 32 bits for the count.
            UInt64(last.count) + sequences.upperBound.value - sequences.lowerBound.value
                <= UInt64(UInt32.max)
        else { return sequences }
        found.matches.removeLast()
        found.rows.removeLast(last.row.count)
        let first: Sequence = min(last.sequences.lowerBound, sequences.lowerBound)
        return first..<max(last.sequences.upperBound, sequences.upperBound)
    }

    private mutating func keep(
        _ sequences: Range<Sequence>, rowFrom start: Int, as kind: FoundMatches.Kind
    ) {
        keep(sequences.lowerBound, rowFrom: start, as: kind)
        found.matches[found.matches.count - 1].count = Int(
            sequences.upperBound.value - sequences.lowerBound.value)
    }
}
