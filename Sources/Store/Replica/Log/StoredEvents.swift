import Bytes
import Ledger
import PeerWire
import Records

// Reads single events from log entries. Compaction may replace a record with a stub (tombstone),
// which shifts the offsets of the records after it.

extension ReplicatedLog {
    /// Builds the receipt for an event of `entry` from its record or stub. `offset` is the record's
    /// position, if known. The hash of an appended record is left to `receipts`.
    mutating func receipt(
        _ verdict: Receipt.Verdict, _ revision: Revision, of sequence: Sequence, in entry: Entry,
        at offset: Int?
    ) throws(EntryDefect) -> Receipt {
        let bytes = entry.bytes.span
        let end = entry.header.bodyRange.upperBound
        let ordinal = Int(sequence.value - entry.header.firstSequence.value)
        var receipt = Receipt(verdict: verdict, revision: revision)
        receipt.sequence = sequence
        receipt.recordedAt = entry.header.timestamp.advanced(byMicroseconds: ordinal)
        let place: Int
        if let offset {
            place = offset
        } else {
            place = try self.offset(of: sequence, in: entry)
            let stored = try StoredHead(decoding: bytes, at: place, end: end)
            if stored.resource == .expired || stored.resource == .pruned {
                // The event expired after the post was validated. Posted again, it is recorded as
                // new.
                return Receipt(verdict: .unjudged, revision: .zero)
            }
            if stored.resource == .stub || stored.resource == .erased {
                let stub = try RecordStub(decoding: bytes, in: stored.range)
                guard case .compacted(let leafEntry, _, let salt, _, _, _) = stub else {
                    // The event was erased after the post was validated.
                    return Receipt(verdict: .erased, revision: .zero)
                }
                receipt.salt = Identifier(salt.span, at: 0)
                receipt.leafHash = leaf.hash(entry: leafEntry)
                receipt.isCompacted = true
                return receipt
            }
        }
        let record = try RecordView(decoding: bytes, at: place, end: end)
        receipt.salt = Identifier(bytes, at: record.salt.lowerBound)
        if verdict == .appended {
            newLeaves.add(record, in: bytes, sequence: sequence, recordedAt: receipt.recordedAt)
        } else {
            receipt.leafHash = leaf.hash(
                of: record, in: bytes, sequence: sequence, recordedAt: receipt.recordedAt)
        }
        return receipt
    }

    /// Whether an event of `entry` has this content; false if it is erased or has expired.
    mutating func storedContent(
        of sequence: Sequence, in entry: Entry, is digest: Digest
    ) throws(EntryDefect) -> Bool {
        let bytes = entry.bytes.span
        let start = try offset(of: sequence, in: entry)
        let head = try StoredHead(
            decoding: bytes, at: start, end: entry.header.bodyRange.upperBound)
        let stored: StoredRecords.Stored
        switch head.resource {
        case .auditEvent:
            stored = .record(try RecordView(decoding: bytes, at: start, end: head.range.upperBound))
        case .stub: stored = .stub(try RecordStub(decoding: bytes, in: head.range))
        case .administration, .erased, .expired, .pruned: return false
        }
        return stored.hasContent(digest, in: bytes, hash)
    }

    /// The writer of the event at `sequence`; nil if the event was erased, has expired, or was
    /// compacted by an older release that did not keep writers.
    mutating func storedWriter(
        of sequence: Sequence, in entry: Entry
    ) throws(EntryDefect) -> Writer? {
        let bytes = entry.bytes.span
        let place = try offset(of: sequence, in: entry)
        let stored = try StoredHead(
            decoding: bytes, at: place, end: entry.header.bodyRange.upperBound)
        switch stored.resource {
        case .auditEvent, .administration:
            return Writer(
                of: try RecordView(decoding: bytes, at: place, end: stored.range.upperBound),
                in: bytes)
        case .stub, .erased:
            return try RecordStub(decoding: bytes, in: stored.range).authorship?.writer
        case .expired, .pruned: return nil
        }
    }
}
