import Bytes
package import Records
package import SegmentLog

/// Gathers the rows of one segment, in log order, and writes them as a table of level 0.
///
/// Memory: 72 bytes a row until `write` returns.
package struct SegmentRows {
    private let seed: RevisionKey.Seed
    private let part: Range<Sequence>
    private var digests: RecordDigests = .init()
    private(set) var rows: [RevisionRow] = []

    /// Takes only events in `part`, all unless it is given.
    package init(
        seed: RevisionKey.Seed, within part: Range<Sequence> = .zero..<Sequence(.max)
    ) {
        self.seed = seed
        self.part = part
    }

    /// The events that have a row.
    package var sequences: SequenceBits {
        rows.reduce(into: SequenceBits()) { $0.insert($1.sequence) }
    }

    /// Takes a record as it was stored. Only audit events have a row.
    package mutating func append(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence
    ) {
        guard record.resource == .auditEvent else { return }
        let digest = digests.digest(of: record, in: bytes)
        append(
            RevisionRow(
                key: RevisionKey(bytes, record.uniqueID, seed: seed), sequence: sequence,
                revision: record.revision, digest: digest,
                isForeign: record.foreignOwner != nil, isLateStart: record.isLateStart))
    }

    /// Takes what a compaction left of a record. What an erasure or an expiry left has no row.
    private mutating func append(_ stub: RecordStub, sequence: Sequence) {
        guard case .compacted(_, let content, _, let revision, let uniqueID, let authorship) = stub
        else { return }
        let known: RowContent =
            if case .digest(let whole) = content { .digest(whole) } else { .prefix(content.prefix) }
        append(
            RevisionRow(
                key: RevisionKey(uniqueID.span, 0..<uniqueID.count, seed: seed),
                sequence: sequence, revision: revision, content: known,
                isForeign: authorship?.foreignOwner != nil, isLateStart: stub.isLateStart))
    }

    /// Takes a row that is already known, in log order like the others.
    package mutating func append(_ row: RevisionRow) {
        guard part.contains(row.sequence) else { return }
        precondition(
            rows.last.map { $0.sequence < row.sequence } ?? true,
            "sequence \(row.sequence) again")
        rows.append(row)
    }

    /// Takes all records and stubs of a verified entry, which stands at `start` of `bytes`.
    package mutating func append(
        recordsOf header: EntryHeader, in bytes: Span<UInt8>, at start: Int
    ) throws(EntryDefect) {
        var records = StoredRecords(header, at: start)
        while let stored = try records.next(bytes) {
            append(stored, in: bytes, sequence: records.sequence)
        }
    }

    package mutating func append(
        _ stored: StoredRecords.Stored, in bytes: Span<UInt8>, sequence: Sequence
    ) {
        switch stored {
        case .record(let record): append(record, in: bytes, sequence: sequence)
        case .stub(let stub): append(stub, sequence: sequence)
        case .pruned: break
        }
    }

    /// The size of the table that `write` would make, if its blocks were full.
    package func tableByteCount(sequences: Range<Sequence>, format: TableFormat) -> Int {
        guard !sequences.isEmpty else { return 0 }
        let keys = (rows + rows.compactMap(ContentRows.row)).map(\.key)
        let counts = RowCounts(rows: keys.count, keys: Set(keys).count)
        let header = TableHeader(
            sequences: sequences, level: 0, rewrite: 0, seed: seed,
            contentsFrom: sequences.lowerBound, capacity: counts, format: format)
        let rowBytes =
            format == .wide
            ? counts.rows * BlockLayout.byteCount / BlockLayout.rows
            : ShortRowLayout(sequences).byteCount(keys: counts.keys, rows: counts.rows)
        return header.blocksOffset + rowBytes
    }

    /// Writes the table of the segment that holds `sequences`, which are not none. Durable on
    /// return. A short stub has no digest for a wide row, and makes the table short.
    package consuming func write(
        sequences: Range<Sequence>, expiryStamp: UInt64 = 0, format: TableFormat = .wide,
        disk: some Disk
    ) throws(IndexFailure) -> IndexTable {
        precondition(
            rows.allSatisfy { sequences.contains($0.sequence) },
            "rows outside of \(sequences.lowerBound)..<\(sequences.upperBound)")
        var rows = rows
        rows += rows.compactMap(ContentRows.row)
        rows.sort { RowLayout.precedes($0.key, $0.sequence, $1.key, $1.sequence) }
        let counts = rows.reduce(into: RowCounts()) { $0.add($1.key) }
        var header = TableHeader(
            sequences: sequences, level: 0, rewrite: 0, seed: seed,
            contentsFrom: sequences.lowerBound, capacity: counts,
            format: rows.contains { $0.digest == nil } ? .short : format)
        header.expiryStamp = expiryStamp
        var writer = try writing { () throws(DiskError) in
            try TableWriter(header, capacity: counts, disk: disk)
        }
        for row in rows {
            let rises = try writing { () throws(DiskError) in
                try writer.append(row, disk: disk)
            }
            precondition(rises, "two rows of sequence \(row.sequence)")
        }
        return try writer.finish(disk: disk)
    }
}
