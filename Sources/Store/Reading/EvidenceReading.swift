import Bytes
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
            if isInside, !isHidden, accepts(record, bytes, recordedAt) {
                if job.request.form == .signedEvidence {
                    EvidenceRow.appendSigned(
                        record, in: bytes, sequence: sequence, recordedAt: recordedAt, leaf: &leaf,
                        to: &found.rows)
                } else {
                    EvidenceRow.append(
                        record, in: bytes, sequence: sequence, recordedAt: recordedAt, leaf: &leaf,
                        to: &found.rows)
                }
                return keep(sequence, startedAt: record.startedAt, rowFrom: start)
            }
            leafEntry = leaf.entry(
                of: record, in: bytes, sequence: sequence, recordedAt: recordedAt)
            reason = stored.resource == .administration ? .administration : .other
        case .stub, .erased:
            let stub = try RecordStub(decoding: bytes, in: stored.range)
            leafEntry = stub.leafEntry
            reason = filter.reach.accepts(stub) ? .compacted : .other
        case .expired:
            leafEntry = try RecordStub(decoding: bytes, in: stored.range).leafEntry
            reason = filter.reach.acceptsErased ? .expired : .other
        case .pruned: return
        }
        if isHidden || stored.resource == .erased {
            reason = filter.reach.acceptsErased ? .erased : .other
        }
        EvidenceRow.append(
            leafEntry, of: sequence, isInside ? reason : .outside, to: &found.rows)
        keep(sequence, rowFrom: start)
    }

    /// Takes an event if it is a stub or hidden by an erasure. Its row is a `RemovalMark`.
    mutating func takeRemoved(_ stored: StoredHead, _ sequence: Sequence) {
        let mark: RemovalMark
        switch stored.resource {
        case .stub: mark = .compacted
        case .erased: mark = .erased
        case .expired, .pruned:
            return takeRemoved(expired: sequence..<sequence.advanced(by: stored.sequenceCount))
        case .auditEvent, .administration:
            guard job.hidden.holds(sequence) else { return }
            mark = .hidden
        }
        found.rows.append(mark.rawValue)
        keep(sequence, rowFrom: found.rows.count - 1)
    }

    /// Takes the record of a removal or an erasure. Its row is the stored record.
    mutating func takeRemovalRecord(
        _ stored: StoredHead, of entry: Entry, _ sequence: Sequence, _ recordedAt: Timestamp
    ) throws(EntryDefect) {
        guard stored.resource == .administration else { return }
        let bytes: Span<UInt8> = entry.bytes.span
        let record = try RecordView(
            decoding: bytes, at: stored.range.lowerBound, end: stored.range.upperBound)
        let action: [UInt8] = bytes.copy(record.uniqueID)
        guard
            action.elementsEqual(RemovalRecord.action.utf8)
                || action.elementsEqual(RemovalRecord.erasureAction.utf8)
        else { return }
        let start: Int = found.rows.count
        found.rows += bytes.copy(stored.range)
        keep(sequence, startedAt: recordedAt, rowFrom: start)
    }
}
