package import Bytes
import Crypto
import JSON

/// Reads lines of `EvidenceRow`. It makes each line again from its record or leaf entry, and accepts
/// it only if every byte is the same.
package struct EvidenceReader {
    package struct Line: Sendable {
        package let sequence: Sequence
        package let recordedAt: Timestamp
        /// nil where the event is there.
        package let reason: EvidenceRow.Reason?
        package let leafHash: Digest
        /// Where the parts of `bytes` are; nil for an event that is left out.
        package var record: RecordView?
        /// The record in its stored form, of which the salt and the canonical part are filled in.
        package var bytes: [UInt8] = []
        /// Whether the line has a UTC time that its record does not determine.
        package var hasUnsignedTimes: Bool = false
        /// Whether the line has `written_by_name`, which is in no record.
        package var hasWriterName: Bool = false
        /// The number of left-out events, if the line stands for a subtree of them. `leafHash` is
        /// then the subtree's root, and `recordedAt` is absent.
        package var subtreeCount: UInt64?
    }

    package enum Defect: Error, Equatable, Sendable {
        case malformed
        /// The line does not say what its record says.
        case differs
    }

    /// Bytes of a line. The longest record makes a quarter of that; a longer line is malformed.
    package static let lineBytes: Int = 1_024 * 1_024

    private var document = JSONDocument()
    private var leaf = Leaf(hash: SHA256())

    package init() {}

    /// Reads a line without its line feed.
    package mutating func read(_ line: Span<UInt8>) throws(Defect) -> Line {
        guard line.count <= Self.lineBytes, (try? document.parse(line)) != nil,
            let number = integer("sequence", line).flatMap({ UInt64(exactly: $0) })
        else { throw .malformed }
        var expected: [UInt8] = []
        let found: Line
        if text("left_out", line) != nil, let root = text("subtree", line) {
            found = try subtree(Sequence(number), root, line, &expected)
        } else if let label = text("left_out", line) {
            found = try leftOut(Sequence(number), label, line, &expected)
        } else {
            found = try event(Sequence(number), line, &expected)
        }
        expected.removeLast()
        guard line.count == expected.count, line.equals(expected.span, in: 0..<line.count) else {
            throw .differs
        }
        return found
    }

    private func subtree(
        _ first: Sequence, _ root: String, _ line: Span<UInt8>, _ expected: inout [UInt8]
    ) throws(Defect) -> Line {
        let reason: EvidenceRow.Reason = text("left_out", line) == "other" ? .other : .expired
        guard let count = integer("count", line), count > 0, count.nonzeroBitCount == 1,
            count.trailingZeroBitCount <= first.value.trailingZeroBitCount,
            reason == .other || count.trailingZeroBitCount <= Subtree.heightLimit,
            let hash = Base64.decode(root), hash.count == Digest.byteCount
        else { throw .malformed }
        let subtree = Subtree(
            first: first, height: count.trailingZeroBitCount, hash: Digest(hash))
        EvidenceRow.append(subtree, reason, to: &expected)
        return Line(
            sequence: first, recordedAt: .absent, reason: reason, leafHash: subtree.hash,
            subtreeCount: UInt64(count))
    }

    private mutating func leftOut(
        _ sequence: Sequence, _ label: String, _ line: Span<UInt8>, _ expected: inout [UInt8]
    ) throws(Defect) -> Line {
        guard let reason = EvidenceRow.Reason(rawValue: label),
            let entry = text("leaf", line).flatMap({ Base64.decode($0) }),
            entry.count == Leaf.entryByteCount, entry[0] == Leaf.format,
            entry.span.littleEndian(UInt64.self, at: 1) == sequence.value
        else { throw .malformed }
        EvidenceRow.append(entry, of: sequence, reason, to: &expected)
        return Line(
            sequence: sequence,
            recordedAt: Timestamp(microseconds: entry.span.littleEndian(at: 9)),
            reason: reason, leafHash: leaf.hash(entry: entry))
    }

    private mutating func event(
        _ sequence: Sequence, _ line: Span<UInt8>, _ expected: inout [UInt8]
    ) throws(Defect) -> Line {
        let bytes: [UInt8] = try storedRecord(line)
        guard let recordedAt = time("recorded_at", line),
            let stored = try? RecordView(decoding: bytes.span, at: 0, end: bytes.count)
        else { throw .malformed }
        let signed: RecordView = EvidenceRow.withSignedTimes(stored, in: bytes.span)
        var shown: RecordView = signed
        if signed.startedAt == .absent { shown.startedAt = time("start_time_utc", line) ?? .absent }
        if signed.stoppedAt == .absent, signed.stopTime != nil {
            shown.stoppedAt = time("stop_time_utc", line) ?? .absent
        }
        EventRow.append(
            shown, in: bytes.span, sequence: sequence, recordedAt: recordedAt, leaf: &leaf,
            to: &expected)
        expected.removeLast(2)
        let name: String = text("written_by_name", line) ?? ""
        if !name.isEmpty {
            JSONWriter.appendRaw(",\"written_by_name\":", to: &expected)
            JSONWriter.append(name, to: &expected)
        }
        EvidenceRow.appendEnd(of: signed, in: bytes.span, to: &expected)
        let hash: Digest = leaf.hash(
            of: signed, in: bytes.span, sequence: sequence, recordedAt: recordedAt)
        return Line(
            sequence: sequence, recordedAt: recordedAt, reason: nil, leafHash: hash, record: signed,
            bytes: bytes, hasUnsignedTimes: shown != signed, hasWriterName: !name.isEmpty)
    }

    private func storedRecord(_ line: Span<UInt8>) throws(Defect) -> [UInt8] {
        guard let salt = text("salt", line).flatMap({ Hex.decode($0) }),
            salt.count == saltByteCount,
            let canonical = text("record", line).flatMap({ Base64.decode($0) }),
            canonical.count > RecordLayout.fieldsOffset
        else { throw .malformed }
        var record = [UInt8](repeating: 0, count: RecordLayout.saltOffset)
        record.put(littleEndian: UInt32(RecordLayout.canonicalOffset + canonical.count), at: 0)
        record[RecordLayout.resourceOffset] = canonical[RecordLayout.canonicalResourceOffset]
        return record + salt + canonical
    }

    private func time(_ name: StaticString, _ line: Span<UInt8>) -> Timestamp? {
        text(name, line).flatMap { RFC3339.timestamp($0) }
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
