package import Bytes
import Crypto
import HTTPWire
import JSON

/// One event as it is read: the parameters as sent, then what the log says of it, as a JSON object.
package enum EventRow {
    /// More than the names, numbers and times of any row take.
    private static let fixedBytes: Int = 832

    /// Appends the row of `record` (in `bytes`) and a line feed to `output`. `noteBytes`: of notes there is their
    /// beginning alone, as text. `includesOutcome` is false for rows whose bytes are frozen: those in
    /// proofs. `fields` applies only to audit events.
    package static func append(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp,
        leaf: inout Leaf, noteBytes: Int? = nil, includesOutcome: Bool = false,
        fields: RowFields = .all, to output: inout [UInt8]
    ) {
        let offset = appendUnhashed(
            record, in: bytes, sequence: sequence, recordedAt: recordedAt, noteBytes: noteBytes,
            includesOutcome: includesOutcome, fields: fields, to: &output)
        guard let offset else { return }
        leaf.hash(of: record, in: bytes, sequence: sequence, recordedAt: recordedAt).putHex(
            at: offset, in: &output)
    }

    /// Appends the row with blanks for its leaf hash. Returns their offset in `output`, or nil if the
    /// row has no hash.
    package static func appendUnhashed(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp,
        noteBytes: Int? = nil, includesOutcome: Bool, fields: RowFields, to output: inout [UInt8]
    ) -> Int? {
        let start = output.count
        var hashOffset: Int?
        let isAdministrative: Bool = record.resource == .administration
        let fields = isAdministrative ? .all : fields
        let limit: Int = byteLimit(of: record, noteBytes: isAdministrative ? nil : noteBytes)
        RowWriter.append(atMost: limit, to: &output) { row in
            if isAdministrative {
                member(",\"action\":", bytes, record.uniqueID, to: &row)
                member(",\"subject\":", bytes, record.scriptName, to: &row)
                row.append(",\"details\":")
                if let details = record.notes { row.append(json: bytes.extracting(details)) }
                if includesOutcome,
                    let origin = RecordOrigin(at: record.range.lowerBound, in: bytes)
                {
                    let text = Array(origin.address.description.utf8)
                    member(",\"client_address\":", text.span, 0..<text.count, to: &row)
                }
            } else {
                appendParameters(record, bytes, noteBytes: noteBytes, fields, to: &row)
                if includesOutcome { appendOutcome(record, bytes, fields, to: &row) }
            }
            appendPlace(record, sequence, fields, to: &row)
            row.openObject()
            if fields.contains(.recordedAt) { member(",\"recorded_at\":\"", recordedAt, to: &row) }
            if fields.contains(.leafHash) {
                row.append(",\"leaf_hash\":\"")
                hashOffset = start + row.count
                row.append("                                                                \"")
            }
            appendWriter(record, bytes, fields, to: &row)
        }
        return hashOffset
    }

    /// Appends a record that has no place in the log yet, without a line feed.
    package static func appendUnrecorded(
        _ record: RecordView, in bytes: Span<UInt8>, to output: inout [UInt8]
    ) {
        RowWriter.append(atMost: byteLimit(of: record, noteBytes: nil), to: &output) { row in
            appendParameters(record, bytes, noteBytes: nil, .all, to: &row)
            row.openObject()
            member(",\"application\":", bytes, record.application, to: &row)
            row.append("}")
        }
    }

    /// Appends what names an event and says when it ran, as a row.
    package static func appendSummary(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence,
        to output: inout [UInt8]
    ) {
        RowWriter.append(atMost: byteLimit(of: record, noteBytes: 0), to: &output) { row in
            member("{\"unique_id\":", bytes, record.uniqueID, to: &row)
            member(",\"script_name\":", bytes, record.scriptName, to: &row)
            member(",\"start_time\":", bytes, record.startTime, to: &row)
            if let stopTime = record.stopTime {
                member(",\"stop_time\":", bytes, stopTime, to: &row)
            }
            appendTimes(record, .all, to: &row)
            if record.resource == .auditEvent {
                OutcomeDecision(of: record, in: bytes).append(.all, to: &row)
                if record.isLateStart { row.append(",\"current\":false") }
            }
            appendPlace(record, sequence, .all, to: &row)
            row.append("}\n")
        }
    }

    /// Appends the row of an event that a compaction took away, and a line feed.
    package static func appendCompacted(
        _ stub: RecordStub, leaf: inout Leaf, to output: inout [UInt8]
    ) {
        guard case .compacted(let leafEntry, _, _, let revision, let uniqueID, _) = stub else {
            preconditionFailure("no compacted event: \(stub)")
        }
        JSONWriter.appendRaw("{\"unique_id\":", to: &output)
        JSONWriter.append(uniqueID.span, in: 0..<uniqueID.count, to: &output)
        if stub.isLateStart { JSONWriter.appendRaw(",\"current\":false", to: &output) }
        JSONWriter.appendRaw(",\"compacted\":true,\"sequence\":", to: &output)
        JSONWriter.append(stub.sequence.value, to: &output)
        JSONWriter.appendRaw(",\"revision\":", to: &output)
        JSONWriter.append(UInt64(revision.value), to: &output)
        appendEnd(stub.recordedAt, leaf.hash(entry: leafEntry), to: &output)
    }

    /// Appends the row of an event that was erased, and a line feed.
    package static func appendErased(
        sequence: Sequence, recordedAt: Timestamp, leafHash: Digest, to output: inout [UInt8]
    ) {
        JSONWriter.appendRaw("{\"erased\":true,\"sequence\":", to: &output)
        JSONWriter.append(sequence.value, to: &output)
        appendEnd(recordedAt, leafHash, to: &output)
    }

    /// Appends one row for consecutive expired events, and a line feed. Its `sequence` is the last
    /// one, so a reader resumes after it as after any other row.
    package static func appendExpired(
        _ sequences: Range<Sequence>, lastRecordedAt: Timestamp, to output: inout [UInt8]
    ) {
        JSONWriter.appendRaw("{\"expired\":true,\"first_sequence\":", to: &output)
        JSONWriter.append(sequences.lowerBound.value, to: &output)
        JSONWriter.appendRaw(",\"sequence\":", to: &output)
        JSONWriter.append(sequences.upperBound.value - 1, to: &output)
        JSONWriter.appendRaw(",\"recorded_at\":\"", to: &output)
        RFC3339.append(lastRecordedAt, to: &output)
        JSONWriter.appendRaw("\"}\n", to: &output)
    }

    private static func appendEnd(
        _ recordedAt: Timestamp, _ leafHash: Digest, to output: inout [UInt8]
    ) {
        JSONWriter.appendRaw(",\"recorded_at\":\"", to: &output)
        RFC3339.append(recordedAt, to: &output)
        JSONWriter.appendRaw("\",\"leaf_hash\":\"", to: &output)
        leafHash.appendHex(to: &output)
        JSONWriter.appendRaw("\"}\n", to: &output)
    }

    /// The most that a row can take, if every byte of its strings is escaped.
    private static func byteLimit(of record: RecordView, noteBytes: Int?) -> Int {
        let notes: Int = record.notes?.count ?? 0
        let written: Int = noteBytes.map { 6 * min($0, notes) } ?? notes
        return fixedBytes + 6 * (record.canonical.count - notes) + written
    }

    /// Appends the posted members, and the times that follow from them.
    private static func appendParameters(
        _ record: RecordView, _ bytes: Span<UInt8>, noteBytes: Int?, _ fields: RowFields,
        to row: inout RowWriter
    ) {
        if fields.contains(.uniqueID) {
            member(",\"unique_id\":", bytes, record.uniqueID, to: &row)
        }
        if fields.contains(.scriptName) {
            member(",\"script_name\":", bytes, record.scriptName, to: &row)
        }
        if fields.contains(.hostName) {
            member(",\"host_name\":", bytes, record.hostName, to: &row)
        }
        if fields.contains(.fileName) {
            member(",\"file_name\":", bytes, record.fileName, to: &row)
        }
        if fields.contains(.startTime) {
            member(",\"start_time\":", bytes, record.startTime, to: &row)
        }
        if fields.contains(.stopTime), let stopTime = record.stopTime {
            member(",\"stop_time\":", bytes, stopTime, to: &row)
        }
        let notes = fields.contains(.notes) ? record.notes : nil
        if let notes, let noteBytes {
            var end = min(notes.upperBound, notes.lowerBound + noteBytes)
            // Not within a letter.
            while end > notes.lowerBound, end < notes.upperBound, bytes[end] & 0xC0 == 0x80 {
                end -= 1
            }
            member(",\"notes_short\":", bytes, notes.lowerBound..<end, to: &row)
        } else if let notes {
            row.append(",\"notes\":")
            row.append(json: bytes.extracting(notes))
        }
        if fields.contains(.updatedIn), let updatedIn = record.updatedIn {
            member(",\"updated_in\":", bytes, updatedIn, to: &row)
        }
        if !fields.isDisjoint(with: .times) { appendTimes(record, fields, to: &row) }
    }

    /// Appends start and stop as they were read when the event was recorded.
    private static func appendTimes(
        _ record: RecordView, _ fields: RowFields, to row: inout RowWriter
    ) {
        guard CivilTime.writable.contains(record.startedAt) else { return }
        if fields.contains(.startTimeUTC) {
            member(",\"start_time_utc\":\"", record.startedAt, to: &row)
        }
        guard CivilTime.writable.contains(record.stoppedAt) else { return }
        if fields.contains(.stopTimeUTC) {
            member(",\"stop_time_utc\":\"", record.stoppedAt, to: &row)
        }
        guard fields.contains(.duration) else { return }
        row.append(",\"duration_seconds\":")
        appendSeconds(
            max(record.stoppedAt.microseconds &- record.startedAt.microseconds, 0), to: &row)
    }

    private static func appendOutcome(
        _ record: RecordView, _ bytes: Span<UInt8>, _ fields: RowFields, to row: inout RowWriter
    ) {
        if !fields.isDisjoint(with: .decision) {
            OutcomeDecision(of: record, in: bytes).append(fields, to: &row)
        }
        if record.suppressesAlerts, fields.contains(.alertsSuppressed) {
            row.append(",\"alerts_suppressed\":true")
        }
        if record.isLateStart { row.append(",\"current\":false") }
    }

    /// Appends the last members, and ends the row.
    private static func appendWriter(
        _ record: RecordView, _ bytes: Span<UInt8>, _ fields: RowFields, to row: inout RowWriter
    ) {
        if fields.contains(.application) {
            member(",\"application\":", bytes, record.application, to: &row)
        }
        if fields.contains(.writtenBy) {
            member(",\"written_by\":", bytes, record.writtenBy, to: &row)
        }
        row.append("}\n")
    }

    /// Appends seconds as a number without needless digits.
    private static func appendSeconds(_ microseconds: Int64, to row: inout RowWriter) {
        if microseconds < 0 { row.append("-") }
        row.append(number: microseconds.magnitude / 1_000_000)
        var rest: UInt64 = microseconds.magnitude % 1_000_000
        if rest > 0 { row.append(".") }
        while rest > 0 {
            row.append(digit: rest / 100_000)
            rest = rest % 100_000 * 10
        }
    }

    private static func appendPlace(
        _ record: RecordView, _ sequence: Sequence, _ fields: RowFields, to row: inout RowWriter
    ) {
        row.append(",\"sequence\":")
        row.append(number: sequence.value)
        guard fields.contains(.revision) else { return }
        row.append(",\"revision\":")
        row.append(number: UInt64(record.revision.value))
    }

    /// Inlined, so that the name is copied as a constant.
    @inline(__always)
    private static func member(
        _ name: StaticString, _ bytes: Span<UInt8>, _ value: Range<Int>, to row: inout RowWriter
    ) {
        row.append(name)
        row.append(string: bytes.extracting(value))
    }

    /// `opening` ends with the value's first quote.
    @inline(__always)
    private static func member(_ opening: StaticString, _ time: Timestamp, to row: inout RowWriter)
    {
        row.append(opening)
        row.append(time: time)
        row.append("\"")
    }
}
