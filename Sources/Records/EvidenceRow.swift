package import Bytes
import Crypto
import JSON

/// A line of an export that proves its period: an event with all that its leaf is made of, or the leaf entry alone of
/// one that is left out.
package enum EvidenceRow {
    /// Why an event is left out.
    package enum Reason: String, CaseIterable, Sendable {
        /// It is not what was asked for, or not for this reader.
        case other
        case administration
        case compacted
        case erased
        /// It was recorded before or behind the period, and shows where that begins or ends.
        case outside
    }

    /// Appends an event as `EventRow` has it, with its salt and the canonical record.
    package static func append(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp,
        leaf: inout Leaf, to output: inout [UInt8]
    ) {
        EventRow.append(
            record, in: bytes, sequence: sequence, recordedAt: recordedAt, leaf: &leaf, to: &output)
        output.removeLast(2)
        JSONWriter.appendRaw(",\"salt\":\"", to: &output)
        output += Hex.encode(bytes.copy(record.salt)).utf8
        JSONWriter.appendRaw("\",\"record\":\"", to: &output)
        output += Base64.encode(bytes.copy(record.canonical)).utf8
        JSONWriter.appendRaw("\"}\n", to: &output)
    }

    /// Appends what is left of an event that is left out.
    package static func append(
        _ leafEntry: [UInt8], of sequence: Sequence, _ reason: Reason, to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("left_out", reason.rawValue, to: &output)
        object.member("sequence", sequence.value, to: &output)
        object.member("leaf", Base64.encode(leafEntry), to: &output)
        object.close(to: &output)
        output.append(0x0A)
    }
}

/// Reads such lines again, and holds what they say against their records.
package struct EvidenceReader {
    package struct Line: Sendable {
        package let sequence: Sequence
        package let recordedAt: Timestamp
        /// nil where the event is there.
        package let reason: EvidenceRow.Reason?
        package let leafHash: Digest
    }

    package enum Defect: Error, Equatable, Sendable {
        case malformed
        /// The line does not say what its record says.
        case differs
    }

    private var document = JSONDocument()
    private var leaf = Leaf(hash: SHA256())

    package init() {}

    /// Reads a line without its line feed.
    package mutating func read(_ line: Span<UInt8>) throws(Defect) -> Line {
        guard (try? document.parse(line)) != nil,
            let number = integer("sequence", line).flatMap({ UInt64(exactly: $0) })
        else { throw .malformed }
        let sequence = Sequence(number)
        if let reason = text("left_out", line) {
            guard let reason = EvidenceRow.Reason(rawValue: reason),
                let entry = text("leaf", line).flatMap({ Base64.decode($0) }),
                entry.count == Leaf.entryByteCount, entry[0] == Leaf.format,
                entry.span.littleEndian(UInt64.self, at: 1) == number
            else { throw .malformed }
            return Line(
                sequence: sequence,
                recordedAt: Timestamp(microseconds: entry.span.littleEndian(at: 9)),
                reason: reason, leafHash: leaf.hash(entry: entry))
        }
        return try event(sequence, line)
    }

    private mutating func event(
        _ sequence: Sequence, _ line: Span<UInt8>
    ) throws(Defect) -> Line {
        guard let salt = text("salt", line).flatMap({ Hex.decode($0) }),
            salt.count == saltByteCount,
            let canonical = text("record", line).flatMap({ Base64.decode($0) }),
            canonical.count > RecordLayout.fieldsOffset,
            let recordedAt = text("recorded_at", line).flatMap({ RFC3339.timestamp($0) })
        else { throw .malformed }
        // The record as a node stores it; the leaf says nothing of how the sender's times were read.
        var record = [UInt8](repeating: 0, count: RecordLayout.saltOffset)
        record.put(littleEndian: UInt32(RecordLayout.canonicalOffset + canonical.count), at: 0)
        record[RecordLayout.resourceOffset] = canonical[RecordLayout.canonicalResourceOffset]
        for (name, place): (StaticString, Int) in [
            ("start_time_utc", RecordLayout.startTimeOffset),
            ("stop_time_utc", RecordLayout.stopTimeOffset),
        ] {
            let time = text(name, line).flatMap { RFC3339.timestamp($0) } ?? .absent
            record.put(littleEndian: time.microseconds, at: place)
        }
        record += salt + canonical
        let view: RecordView
        do { view = try RecordView(decoding: record.span, at: 0, end: record.count) } catch {
            throw .malformed
        }
        var row: [UInt8] = []
        EventRow.append(
            view, in: record.span, sequence: sequence, recordedAt: recordedAt, leaf: &leaf,
            to: &row)
        row.removeLast(2)
        guard line.count > row.count, line.equals(row.span, in: 0..<row.count) else {
            throw .differs
        }
        let hash = leaf.hash(
            of: view, in: record.span, sequence: sequence, recordedAt: recordedAt)
        return Line(sequence: sequence, recordedAt: recordedAt, reason: nil, leafHash: hash)
    }

    private func text(_ name: StaticString, _ line: Span<UInt8>) -> String? {
        document.member(name, of: document.root, in: line).flatMap {
            document.string($0, from: line)
        }
    }

    private func integer(_ name: StaticString, _ line: Span<UInt8>) -> Int64? {
        document.member(name, of: document.root, in: line).flatMap {
            document.integer($0, from: line)
        }
    }
}
