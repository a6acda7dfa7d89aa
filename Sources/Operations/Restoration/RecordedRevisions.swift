import Bytes
import Ledger
import Records
import Replica
import RevisionTables
import SegmentInspection
import SegmentLog

/// Stands in for the index of the archive, which a node's directory may lack, while the tail is
/// applied. The first start builds the real index.
///
/// An event's revision is taken from its record, whose checksum is good. An erasure needs the true
/// sequences of its unique_id, so these are read from the archive.
final class RecordedRevisions: ArchiveIndex {
    let seed: RevisionKey.Seed = .init(0)
    /// The revision before the first one of the tail.
    private var newest: [RevisionKey: Revision] = [:]
    /// All archived rows of the unique_ids that the tail erases, oldest first.
    private var erased: [RevisionKey: [RevisionRow]] = [:]

    /// Collects the rows before `tail` of every unique_id that an entry in `tail` erases.
    func findErased(
        by tail: [SegmentFile], in source: SourceSegments, on disk: some Disk
    ) throws(RestorationFailure) {
        for file in tail {
            for entry in try file.entries(in: source.bytes(of: file, on: disk)) {
                guard let id = entry.erasure?.uniqueID else { continue }
                erased[RevisionKey(id.span, 0..<id.count, seed: seed)] = []
            }
        }
        guard !erased.isEmpty else { return }
        for file in source.files.dropLast(tail.count) {
            let bytes = try source.bytes(of: file, on: disk)
            try file.forEachEvent(in: bytes) { stored, sequence, _ in
                guard let (key, revision) = revision(of: stored, in: bytes.span) else { return }
                erased[key]?.append(
                    RevisionRow(key: key, sequence: sequence, revision: revision, digest: .zero))
            }
        }
    }

    /// nil for what the index has no row of: administrative, erased and expired events.
    private func revision(
        of stored: StoredRecords.Stored, in bytes: Span<UInt8>
    ) -> (RevisionKey, Revision)? {
        switch stored {
        case .record(let record) where record.resource == .auditEvent:
            (RevisionKey(bytes, record.uniqueID, seed: seed), record.revision)
        case .stub(.compacted(_, _, _, let revision, let id, _)):
            (RevisionKey(id.span, 0..<id.count, seed: seed), revision)
        case .record, .stub(.erased), .stub(.expired), .pruned: nil
        }
    }

    func note(_ entry: Entry, _ index: RevisionIndex) {
        guard entry.header.kind == .events else { return }
        let bytes = entry.bytes.span
        var offset = entry.header.bodyRange.lowerBound
        while offset < entry.header.bodyRange.upperBound,
            let record = try? RecordView(
                decoding: bytes, at: offset, end: entry.header.bodyRange.upperBound)
        {
            let key = index.key(bytes, record.uniqueID)
            if newest[key] == nil, record.revision > .zero {
                newest[key] = Revision(record.revision.value - 1)
            }
            offset = record.range.upperBound
        }
    }

    func visit(
        _ key: RevisionKey, in sequences: Range<Sequence>, _ order: RevisionOrder,
        _ visit: (RevisionRow) -> Bool
    ) throws(IndexDamage) {
        if let rows = erased[key] {
            let ordered: [RevisionRow] = order == .newestFirst ? rows.reversed() : rows
            for row in ordered where sequences.contains(row.sequence) {
                guard visit(row) else { return }
            }
        } else if let revision = newest[key], revision > .zero {
            // Only the revision of this row is used.
            _ = visit(RevisionRow(key: key, sequence: .zero, revision: revision, digest: .zero))
        }
    }

    /// Asked for what is judged, which nothing is here.
    func newest(
        of key: RevisionKey, with digest: Digest, before end: Sequence
    ) throws(IndexDamage) -> RevisionRow? { nil }

    var tables: IndexTables { IndexTables(seed: seed) }
    var isMergeDue: Bool { false }
    var hasWideTables: Bool { false }
    var blockCount: Int { 0 }
    func adopt(_ table: IndexTable) -> [IndexTable] { [] }
    func adopt(_ expired: ExpiredRows) {}
}
