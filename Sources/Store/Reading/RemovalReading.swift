package import Ledger
package import PeerWire
import Records
package import SegmentLog

/// Turns the administrative events of removals into rows, for one slice.
///
/// A row comes after the events that it names, so it does not matter whether the node that served them
/// had swapped its files. An erasure's sequences and owner are in the state for good. If the leader
/// could not tell the owner, every reader gets the row.
struct RemovalReading: Sendable {
    private let reach: EventReach
    private let restart: ReaderRestart?
    /// In log order. An erasure's own record names neither the owner nor all revisions.
    private let erasures: [Erased]
    /// No copy began before this entry, so an application needs no earlier erasure of an unknown owner.
    private let upgrade: LogIndex

    /// nil unless the request asks for removals.
    init?(_ request: SliceRequest, _ ledger: Ledger) {
        guard request.filter.wantsRemovals, request.form == .rows || request.form == .export else {
            return nil
        }
        reach = request.filter.reach
        restart = ledger.readerRestart
        erasures = ledger.retention.erased
        upgrade = ledger.rules.since
    }

    /// Adds the reader's row for this record; false if there is none.
    func take(
        _ stored: StoredHead, of entry: Entry, _ sequence: Sequence, _ recordedAt: Timestamp,
        into found: inout FoundMatches
    ) throws(EntryDefect) -> Bool {
        guard stored.resource == .administration else { return false }
        let start = found.rows.count
        if let restart, restart.sequence == sequence {
            RemovalRow.append(
                restart: restart.reason, sequence: sequence, recordedAt: recordedAt, to: &found.rows
            )
        } else if let (reason, ranges) = try removal(stored, of: entry, sequence), !ranges.isEmpty {
            RemovalRow.append(
                reason, ranges, sequence: sequence, recordedAt: recordedAt, to: &found.rows)
        } else {
            return false
        }
        found.matches.append(
            .init(
                place: EventPlace(sequence: sequence, startedAt: .absent), key: nil,
                row: start..<found.rows.count, kind: .event))
        return true
    }

    private func removal(
        _ stored: StoredHead, of entry: Entry, _ sequence: Sequence
    ) throws(EntryDefect) -> (RemovalRow.Reason, [ClosedRange<Sequence>])? {
        if entry.header.kind == .erase { return (.erased, erased(by: entry.header)) }
        guard entry.header.kind == .compactDone else { return nil }
        let bytes = entry.bytes.span
        let view = try RecordView(
            decoding: bytes, at: stored.range.lowerBound, end: stored.range.upperBound)
        guard let record = RemovalRecord(view, in: bytes, sequence: sequence) else { return nil }
        let ranges = record.readers.ranges(within: reach)
        if record.cause == CompactionPolicy.dropDamaged.slug { return (.damaged, ranges) }
        // The step may have been undone, and its row would delete events that are back.
        if let restart, sequence < restart.sequence { return nil }
        return (record.cause == CompactionPolicy.expire.slug ? .expired : .compacted, ranges)
    }

    private func erased(by entry: EntryHeader) -> [ClosedRange<Sequence>] {
        let offset = erasures.partitionPoint { $0.index < entry.index }
        guard offset < erasures.count else { return [] }
        let erasure = erasures[offset]
        guard erasure.index == entry.index, !RecordErasure.isMark(erasure.mark),
            erasure.mayConcern(reach),
            erasure.owner != nil || reach.acceptsErased || erasure.index > upgrade
        else { return [] }
        return RemovedRanges.union(erasure.sequences.map { $0...$0 }).suffix(Erasure.eventLimit)
    }
}

extension Erased {
    /// An erasure that names no owner may concern any reader.
    func mayConcern(_ reach: EventReach) -> Bool {
        guard let owner else { return true }
        let slug = Array(owner.utf8)
        return reach.acceptsAuditEvent(foreignOwner: nil, application: slug.span)
    }
}

extension Query {
    /// Whether it asks for removals, and `archive` still has events whose removal no row will report.
    package func needsNewerArchive(than archive: Manifest, _ ledger: Ledger) -> Bool {
        guard case .slice(let request) = subject, request.filter.wantsRemovals,
            request.from < archive.nextSequence
        else { return false }
        let done = ledger.retention.compactedThrough
        let needed = done < ledger.rules.since ? done : ledger.readerRestart?.compaction ?? .zero
        return archive.compactedThrough < needed
    }
}
