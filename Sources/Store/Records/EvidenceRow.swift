import Bytes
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
        case expired

        /// The reasons that a manifest with these counts lists. Released verifiers compare the list,
        /// and do not know `expired`.
        package static func listed(for counts: [Reason: UInt64]) -> [Reason] {
            allCases.filter { $0 != .expired || counts[$0] ?? 0 > 0 }
        }
    }

    /// Appends an event as `EventRow` has it, with its salt and the canonical record.
    package static func append(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp,
        leaf: inout Leaf, to output: inout [UInt8]
    ) {
        EventRow.append(
            record, in: bytes, sequence: sequence, recordedAt: recordedAt, leaf: &leaf, to: &output)
        output.removeLast(2)
        appendEnd(of: record, in: bytes, to: &output)
    }

    /// Appends the last members of a line: the salt and the canonical record.
    static func appendEnd(of record: RecordView, in bytes: Span<UInt8>, to output: inout [UInt8]) {
        JSONWriter.appendRaw(",\"salt\":\"", to: &output)
        Hex.append(bytes.extracting(record.salt), to: &output)
        JSONWriter.appendRaw("\",\"record\":\"", to: &output)
        Base64.append(bytes.extracting(record.canonical), to: &output)
        JSONWriter.appendRaw("\"}\n", to: &output)
    }

    /// Appends an event with only what follows from its signed bytes, as a complete export has it:
    /// UTC times and the duration are there only where the sender's text is an `ExactTime`.
    package static func appendSigned(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp,
        leaf: inout Leaf, to output: inout [UInt8]
    ) {
        append(
            withSignedTimes(record, in: bytes), in: bytes, sequence: sequence,
            recordedAt: recordedAt, leaf: &leaf, to: &output)
    }

    /// `record` with the times that its canonical bytes determine; the others are absent.
    static func withSignedTimes(_ record: RecordView, in bytes: Span<UInt8>) -> RecordView {
        var signed: RecordView = record
        signed.startedAt = ExactTime.timestamp(bytes.copy(record.startTime)) ?? .absent
        signed.stoppedAt = ExactTime.timestamp(bytes.copy(record.stopTime ?? 0..<0)) ?? .absent
        return signed
    }

    /// Appends events that are left out, as the hash of their subtree.
    package static func append(
        _ subtree: Subtree, _ reason: Reason = .expired, to output: inout [UInt8]
    ) {
        var hash: [UInt8] = []
        subtree.hash.append(to: &hash)
        var object = JSONObjectWriter(to: &output)
        object.member("left_out", reason.rawValue, to: &output)
        object.member("sequence", subtree.first.value, to: &output)
        object.member("count", UInt64(subtree.count), to: &output)
        object.member("subtree", Base64.encode(hash), to: &output)
        object.close(to: &output)
        output.append(0x0A)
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
