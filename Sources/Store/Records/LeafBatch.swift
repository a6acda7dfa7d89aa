import Bytes
import Crypto

/// Computes the same hashes as `Leaf`, for many events at once.
package struct LeafBatch: Sendable {
    /// Pending records are hashed once they take this many bytes, while they are still in the cache.
    private static let pendingByteLimit: Int = 32 * 1_024

    /// The salted records that are not hashed yet.
    private var contents: SHA256Batch = .init()
    /// For each of them, its index in `subtrees` and its recording time.
    private var records: [(index: Int, recordedAt: Timestamp)] = []
    /// The prefixed leaf entries that are not hashed yet, and their indexes in `subtrees`.
    private var entries: SHA256Batch = .init()
    private var entryIndexes: [Int] = []
    private var subtrees: [Subtree] = []

    package init() {}

    /// Adds the events of the entry at `start` of `bytes`.
    package mutating func add(_ header: EntryHeader, in bytes: Span<UInt8>, at start: Int)
        throws(EntryDefect)
    {
        var records = StoredRecords(header, at: start)
        while let stored = try records.next(bytes) { add(stored, of: records, in: bytes) }
    }

    /// `stored` is what `records` gave last.
    package mutating func add(
        _ stored: StoredRecords.Stored, of records: StoredRecords, in bytes: Span<UInt8>
    ) {
        switch stored {
        case .record(let record):
            add(record, in: bytes, sequence: records.sequence, recordedAt: records.recordedAt)
        case .stub(let stub):
            entries.bytes.append(0)
            entries.bytes += stub.leafEntry
            entries.endMessage()
            entryIndexes.append(subtrees.count)
            addPending(records.sequence)
        case .pruned(let run): subtrees += run.subtrees
        }
    }

    package mutating func add(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, recordedAt: Timestamp
    ) {
        // Growing in steps would copy the records again and again.
        if records.count == SHA256Batch.laneCount {
            contents.bytes.reserveCapacity(Self.pendingByteLimit + 4_096)
        }
        contents.bytes.append(
            bytes.extracting(record.salt.lowerBound..<record.canonical.upperBound))
        contents.endMessage()
        records.append((subtrees.count, recordedAt))
        addPending(sequence)
    }

    /// Returns all that was added, in its order, and empties the batch. A leaf has height 0.
    package mutating func takeSubtrees() -> [Subtree] {
        hashPending()
        defer { subtrees = [] }
        return subtrees
    }

    private mutating func addPending(_ sequence: Sequence) {
        subtrees.append(Subtree(first: sequence, height: 0, hash: .zero))
        if contents.bytes.count + entries.bytes.count >= Self.pendingByteLimit { hashPending() }
    }

    private mutating func hashPending() {
        for (record, digest) in zip(records, contents.takeDigests()) {
            Leaf.appendPrefixedEntry(
                subtrees[record.index].first, record.recordedAt, digest, to: &entries.bytes)
            entries.endMessage()
            entryIndexes.append(record.index)
        }
        for (index, hash) in zip(entryIndexes, entries.takeDigests()) {
            subtrees[index] = Subtree(first: subtrees[index].first, height: 0, hash: hash)
        }
        records.removeAll(keepingCapacity: true)
        entryIndexes.removeAll(keepingCapacity: true)
    }
}
