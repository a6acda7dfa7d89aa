package import Bytes
import Crypto
import JSON

/// One event as it is read: the parameters as sent, then what the log says of it, as a JSON object.
package enum EventRow {
    /// Appends the row of `record` (in `bytes`) and a line feed to `output`. `noteBytes`: of notes there is their
    /// beginning alone, as text. `includesOutcome` is false for rows whose bytes are frozen: those in
    /// proofs, and those for gateways before `PeerVersion.v6`.
    package static func append(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp,
        leaf: inout Leaf, noteBytes: Int? = nil, includesOutcome: Bool = false,
        to output: inout [UInt8]
    ) {
        output.append(UInt8(ascii: "{"))
        if record.resource == .administration {
            member("\"action\":", bytes, record.uniqueID, to: &output)
            member(",\"subject\":", bytes, record.scriptName, to: &output)
            JSONWriter.appendRaw(",\"details\":", to: &output)
            if let details = record.notes { appendJSON(bytes, details, to: &output) }
        } else {
            appendParameters(record, bytes, noteBytes: noteBytes, to: &output)
            if includesOutcome { OutcomeDecision(of: record, in: bytes).append(to: &output) }
        }
        JSONWriter.appendRaw(",\"sequence\":", to: &output)
        JSONWriter.append(sequence.value, to: &output)
        JSONWriter.appendRaw(",\"revision\":", to: &output)
        JSONWriter.append(UInt64(record.revision.value), to: &output)
        JSONWriter.appendRaw(",\"recorded_at\":\"", to: &output)
        RFC3339.append(recordedAt, to: &output)
        JSONWriter.appendRaw("\",\"leaf_hash\":\"", to: &output)
        leaf.hash(of: record, in: bytes, sequence: sequence, recordedAt: recordedAt)
            .appendHex(to: &output)
        member("\",\"application\":", bytes, record.application, to: &output)
        member(",\"written_by\":", bytes, record.writtenBy, to: &output)
        output.append(UInt8(ascii: "}"))
        output.append(UInt8(ascii: "\n"))
    }

    /// Appends a record that has no place in the log yet, without a line feed.
    package static func appendUnrecorded(
        _ record: RecordView, in bytes: Span<UInt8>, to output: inout [UInt8]
    ) {
        output.append(UInt8(ascii: "{"))
        appendParameters(record, bytes, to: &output)
        member(",\"application\":", bytes, record.application, to: &output)
        output.append(UInt8(ascii: "}"))
    }

    /// Appends what names an event and says when it ran, as a row.
    package static func appendSummary(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence,
        includesOutcome: Bool = false, to output: inout [UInt8]
    ) {
        member("{\"unique_id\":", bytes, record.uniqueID, to: &output)
        member(",\"script_name\":", bytes, record.scriptName, to: &output)
        member(",\"start_time\":", bytes, record.startTime, to: &output)
        if let stopTime = record.stopTime {
            member(",\"stop_time\":", bytes, stopTime, to: &output)
        }
        appendTimes(record, to: &output)
        if includesOutcome, record.resource == .auditEvent {
            OutcomeDecision(of: record, in: bytes).append(to: &output)
        }
        JSONWriter.appendRaw(",\"sequence\":", to: &output)
        JSONWriter.append(sequence.value, to: &output)
        JSONWriter.appendRaw(",\"revision\":", to: &output)
        JSONWriter.append(UInt64(record.revision.value), to: &output)
        JSONWriter.appendRaw("}\n", to: &output)
    }

    /// Appends the row of an event that a compaction took away, and a line feed.
    package static func appendCompacted(
        _ stub: RecordStub, leaf: inout Leaf, to output: inout [UInt8]
    ) {
        guard case .compacted(let leafEntry, _, _, let revision, let uniqueID, _) = stub else {
            preconditionFailure("no compacted event: \(stub)")
        }
        member("{\"unique_id\":", uniqueID.span, 0..<uniqueID.count, to: &output)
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

    private static func appendParameters(
        _ record: RecordView, _ bytes: Span<UInt8>, noteBytes: Int? = nil,
        to output: inout [UInt8]
    ) {
        member("\"unique_id\":", bytes, record.uniqueID, to: &output)
        member(",\"script_name\":", bytes, record.scriptName, to: &output)
        member(",\"host_name\":", bytes, record.hostName, to: &output)
        member(",\"file_name\":", bytes, record.fileName, to: &output)
        member(",\"start_time\":", bytes, record.startTime, to: &output)
        if let stopTime = record.stopTime {
            member(",\"stop_time\":", bytes, stopTime, to: &output)
        }
        if let notes = record.notes, let noteBytes {
            var end = min(notes.upperBound, notes.lowerBound + noteBytes)
            // Not within a letter.
            while end > notes.lowerBound, end < notes.upperBound, bytes[end] & 0xC0 == 0x80 {
                end -= 1
            }
            member(",\"notes_short\":", bytes, notes.lowerBound..<end, to: &output)
        } else if let notes = record.notes {
            JSONWriter.appendRaw(",\"notes\":", to: &output)
            appendJSON(bytes, notes, to: &output)
        }
        if let updatedIn = record.updatedIn {
            member(",\"updated_in\":", bytes, updatedIn, to: &output)
        }
        appendTimes(record, to: &output)
    }

    /// Appends start and stop as they were read when the event was recorded.
    private static func appendTimes(_ record: RecordView, to output: inout [UInt8]) {
        guard CivilTime.writable.contains(record.startedAt) else { return }
        JSONWriter.appendRaw(",\"start_time_utc\":\"", to: &output)
        RFC3339.append(record.startedAt, to: &output)
        output.append(UInt8(ascii: "\""))
        guard CivilTime.writable.contains(record.stoppedAt) else { return }
        JSONWriter.appendRaw(",\"stop_time_utc\":\"", to: &output)
        RFC3339.append(record.stoppedAt, to: &output)
        JSONWriter.appendRaw("\",\"duration_seconds\":", to: &output)
        appendSeconds(record.stoppedAt.microseconds &- record.startedAt.microseconds, to: &output)
    }

    /// Appends seconds as a number without needless digits.
    private static func appendSeconds(_ microseconds: Int64, to output: inout [UInt8]) {
        if microseconds < 0 { output.append(UInt8(ascii: "-")) }
        let (seconds, rest) = microseconds.magnitude.quotientAndRemainder(dividingBy: 1_000_000)
        JSONWriter.append(seconds, to: &output)
        guard rest > 0 else { return }
        output.append(UInt8(ascii: "."))
        var (left, divisor) = (rest, UInt64(100_000))
        while left > 0 {
            output.append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: left / divisor))
            (left, divisor) = (left % divisor, divisor / 10)
        }
    }

    private static func member(
        _ name: StaticString, _ bytes: Span<UInt8>, _ value: Range<Int>, to output: inout [UInt8]
    ) {
        JSONWriter.append(bytes, in: value, behind: name, to: &output)
    }

    /// JSON as it was sent. Line breaks, which can only be white space in it, become spaces, so
    /// that a row is one line.
    private static func appendJSON(
        _ bytes: Span<UInt8>, _ range: Range<Int>, to output: inout [UInt8]
    ) {
        let start = output.count
        output.append(bytes.extracting(range))
        for offset in start..<output.count where output[offset] == 0x0A || output[offset] == 0x0D {
            output[offset] = UInt8(ascii: " ")
        }
    }
}
