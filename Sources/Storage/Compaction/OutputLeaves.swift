import Bytes
import Crypto
import Records

/// The leaves and pruned subtrees that a compaction writes. The tree must have the same.
struct OutputLeaves {
    private var leaf: Leaf = .init(hash: SHA256())
    /// A leaf has height 0.
    private(set) var hashes: [Subtree] = []

    /// Adds the events of the entry at `start` of `bytes`.
    mutating func append(
        _ header: EntryHeader, in bytes: Span<UInt8>, at start: Int
    ) throws(EntryDefect) {
        var records = StoredRecords(header, at: start)
        while let stored = try records.next(bytes) {
            let hash: Digest
            switch stored {
            case .record(let record):
                hash = leaf.hash(
                    of: record, in: bytes, sequence: records.sequence,
                    recordedAt: records.recordedAt)
            case .stub(let stub): hash = leaf.hash(entry: stub.leafEntry)
            case .pruned(let run):
                hashes += run.subtrees
                continue
            }
            hashes.append(Subtree(first: records.sequence, height: 0, hash: hash))
        }
    }
}
