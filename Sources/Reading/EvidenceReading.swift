import PeerWire
import Records

extension SliceReading {
    /// Takes a record or stub whatever it is: its content where it is wanted, else what its leaf is made of.
    mutating func takeEvidence(
        _ stored: StoredHead, of entry: Entry, _ sequence: Sequence, _ recordedAt: Timestamp,
        _ leaf: inout Leaf
    ) throws(EntryDefect) {
        let bytes = entry.bytes.span
        let start = found.rows.count
        let isHidden = job.hidden.holds(sequence)
        let isInside = filter.accepts(recordedAt: recordedAt)
        let leafEntry: [UInt8]
        var reason: EvidenceRow.Reason
        switch stored.resource {
        case .auditEvent, .administration:
            let record = try RecordView(
                decoding: bytes, at: stored.range.lowerBound, end: stored.range.upperBound)
            if isInside, !isHidden, filter.accepts(record, in: bytes) {
                EvidenceRow.append(
                    record, in: bytes, sequence: sequence, recordedAt: recordedAt, leaf: &leaf,
                    to: &found.rows)
                return keep(sequence, startedAt: record.startedAt, rowFrom: start)
            }
            leafEntry = leaf.entry(
                of: record, in: bytes, sequence: sequence, recordedAt: recordedAt)
            reason = stored.resource == .administration ? .administration : .other
        case .stub, .erased:
            leafEntry = try RecordStub(decoding: bytes, in: stored.range).leafEntry
            reason = stored.resource == .erased ? .erased : .compacted
        }
        if isHidden { reason = .erased }
        EvidenceRow.append(
            leafEntry, of: sequence, isInside ? reason : .outside, to: &found.rows)
        keep(sequence, rowFrom: start)
    }
}
