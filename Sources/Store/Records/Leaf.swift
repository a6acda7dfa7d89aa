package import Bytes
package import Crypto

/// The Merkle leaf of one event: a commitment to it that stays valid when the event is erased.
///
/// Leaf entry, 49 bytes: format (1), sequence (8), recorded_at in microseconds (8), and
/// SHA-256(salt ‖ canonical record) (32). Leaf hash: SHA-256(0x00 ‖ leaf entry), RFC 6962 section 2.1.
package struct Leaf {
    package static let format: UInt8 = 1
    package static let entryByteCount = 49

    private let hash: SHA256
    /// The prefix 0x00 of RFC 6962, then the leaf entry.
    private var prefixed: [UInt8] = []

    /// `hash` is used for every leaf.
    package init(hash: SHA256) { self.hash = hash }

    /// The leaf entry of `record`, which is in `bytes`.
    package mutating func entry(
        of record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp
    ) -> [UInt8] {
        fill(record, bytes, sequence, recordedAt)
        return Array(prefixed[1...])
    }

    /// The leaf hash of `record`, which is in `bytes`.
    package mutating func hash(
        of record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp
    ) -> Digest {
        fill(record, bytes, sequence, recordedAt)
        hash.begin()
        hash.update(prefixed)
        return hash.finishDigest()
    }

    /// The leaf hash of a leaf entry.
    package mutating func hash(entry: [UInt8]) -> Digest {
        precondition(entry.count == Self.entryByteCount, "a leaf of \(entry.count) bytes")
        hash.begin()
        hash.update([0] + entry)
        return hash.finishDigest()
    }

    private mutating func fill(
        _ record: RecordView, _ bytes: Span<UInt8>, _ sequence: Sequence, _ recordedAt: Timestamp
    ) {
        hash.begin()
        hash.update(bytes, in: record.salt.lowerBound..<record.canonical.upperBound)
        prefixed.removeAll(keepingCapacity: true)
        Self.appendPrefixedEntry(sequence, recordedAt, hash.finishDigest(), to: &prefixed)
    }

    /// Appends the message whose digest is the leaf hash.
    static func appendPrefixedEntry(
        _ sequence: Sequence, _ recordedAt: Timestamp, _ content: Digest, to output: inout [UInt8]
    ) {
        // The prefix and the format are the last two bytes of the first word.
        let words: InlineArray<3, UInt64> = [
            UInt64(format).bigEndian, sequence.value.littleEndian,
            UInt64(bitPattern: recordedAt.microseconds).littleEndian,
        ]
        unsafe words.span.bytes.extracting(droppingFirst: 6).withUnsafeBytes {
            unsafe output.append(contentsOf: $0)
        }
        content.append(to: &output)
    }
}
