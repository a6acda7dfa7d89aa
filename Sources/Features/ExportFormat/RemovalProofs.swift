package import Bytes
import Crypto
import JSON
package import Records

/// The evidence for events left out of a complete export: the contents of `removals-*.ndjson`, and
/// the reason that these prove for each sequence.
package struct RemovalProofs: Sendable {
    /// A removal or erasure record with what proves it.
    package struct Record: Sendable {
        package let sequence: Sequence
        /// The record's line, as in `events-*.ndjson`.
        package let line: [UInt8]
        /// Its inclusion path under the export's checkpoint; nil until a node has sent it.
        package var path: [Digest]?
        /// Those of its ranges that the export needs.
        package var ranges: [Range<Sequence>] = []

        package init(sequence: Sequence, line: [UInt8]) {
            self.sequence = sequence
            self.line = line
        }
    }

    /// The sequences of the export, without the events that show its ends.
    package let period: Range<Sequence>
    /// The records, in descending order of sequence.
    package var records: [Record] = []
    /// The stubs that the node had, also beyond the period where a range of `records` reaches there.
    package var compacted: SequenceSet = .init()
    package var erased: SequenceSet = .init()
    package var expired: SequenceSet = .init()
    /// Events that an erasure among `records` names.
    package var named: SequenceSet = .init()
    private var recordBytes: Int = 0

    package init(period: Range<Sequence>) { self.period = period }

    package var heldBytes: Int {
        recordBytes + compacted.heldBytes + erased.heldBytes + expired.heldBytes + named.heldBytes
    }

    package mutating func add(_ record: Record) {
        records.append(record)
        // With the inclusion path of a log of 2^32 events.
        recordBytes += record.line.count + 32 * Digest.byteCount
    }

    /// Why an event may be left out; nil if it was still there when the proofs were made.
    func reason(for sequence: Sequence) -> EvidenceRow.Reason? {
        guard period.contains(sequence) else { return .outside }
        if named.contains(sequence) || erased.contains(sequence) { return .erased }
        if expired.contains(sequence) { return .expired }
        return compacted.contains(sequence) ? .compacted : nil
    }

    /// Whether all of a subtree had expired when the proofs were made.
    func provesExpiry(of leaves: Range<UInt64>) -> Bool {
        let sequences: Range<Sequence> = Sequence(leaves.lowerBound)..<Sequence(leaves.upperBound)
        return sequences.clamped(to: period) == sequences && expired.containsAll(sequences)
    }

    /// The expired sequences in `range`, in the format of `RemovalBitmaps`; nil if there are none.
    package func expiredBitmap(of range: Range<Sequence>) -> [UInt8]? {
        expired.intersects(range) ? expired.bitmap(of: range) : nil
    }

    /// Takes out the records, as the contents of files of about `partBytes` each.
    mutating func takeParts(partBytes: Int) -> [[UInt8]] {
        var parts: [[UInt8]] = []
        while let record = records.popLast() {
            let lines: [UInt8] = lines(of: record)
            if let last = parts.last?.count, last + lines.count <= partBytes {
                parts[parts.count - 1] += lines
            } else {
                parts.append(lines)
            }
        }
        recordBytes = 0
        return parts
    }

    private func lines(of record: Record) -> [UInt8] {
        let path: [String] = (record.path ?? []).map { hash in
            var bytes: [UInt8] = []
            hash.append(to: &bytes)
            return Base64.encode(bytes)
        }
        var lines: [UInt8] = record.line + JSONObject(["inclusion": path]).jsonLine
        for range in record.ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            let object: JSONObject = [
                "first": range.lowerBound.value,
                "compacted": Base64.encode(compacted.bitmap(of: range)),
                "erased": Base64.encode(erased.bitmap(of: range)),
                "expired": expiredBitmap(of: range).map { Base64.encode($0) },
            ]
            lines += object.jsonLine
        }
        return lines
    }
}
