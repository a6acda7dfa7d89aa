import Bytes
import Crypto
import Records

/// The leaf hashes of the events that a compaction writes, which are also those of its input.
struct OutputLeaves {
    private var leaf: Leaf = Leaf(hash: SHA256())
    private(set) var hashes: [Digest] = []

    /// Adds the events of the entry at `start` of `bytes`.
    mutating func append(
        _ header: EntryHeader, in bytes: Span<UInt8>, at start: Int
    ) throws(EntryDefect) {
        var records = StoredRecords(header, at: start)
        while let stored = try records.next(bytes) {
            switch stored {
            case .record(let record):
                hashes.append(
                    leaf.hash(
                        of: record, in: bytes, sequence: records.sequence,
                        recordedAt: records.recordedAt))
            case .stub(let stub): hashes.append(leaf.hash(entry: stub.leafEntry))
            }
        }
    }
}
