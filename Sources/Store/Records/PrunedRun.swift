package import Bytes

/// A complete subtree of the tree over all events: 2^`height` leaves, from a multiple of that on.
package struct Subtree: Equatable, Sendable {
    /// A whole tile. Runs keep no higher subtree, so that the tree's upper levels can be rebuilt.
    package static let heightLimit: Int = 8

    package let first: Sequence
    package let height: Int
    package let hash: Digest

    package init(first: Sequence, height: Int, hash: Digest) {
        self.first = first
        self.height = height
        self.hash = hash
    }

    package var count: Int { 1 << height }
    package var sequences: Range<Sequence> { first..<first.advanced(by: count) }
}

/// One stored record that stands for consecutive expired events
/// (docs/reference/record-format.md#pruned-runs).
package struct PrunedRun: Equatable, Sendable {
    /// Subtrees of one run, so that it is no longer than a stored record may be.
    package static let subtreeLimit: Int = 2_048
    static let countOffset: Int = 16
    static let headByteCount: Int = 28
    private static let subtreeByteCount: Int = 1 + Digest.byteCount

    package let sequences: Range<Sequence>
    /// None of its events was recorded later.
    package let lastRecordedAt: Timestamp
    /// They cover `sequences` exactly, in order.
    package let subtrees: [Subtree]

    package init(subtrees: [Subtree], lastRecordedAt: Timestamp) {
        guard let first = subtrees.first, let last = subtrees.last,
            subtrees.count <= Self.subtreeLimit
        else { preconditionFailure("a run of \(subtrees.count) subtrees") }
        sequences = first.first..<last.sequences.upperBound
        self.lastRecordedAt = lastRecordedAt
        self.subtrees = subtrees
    }

    package var count: Int { Int(sequences.upperBound.value - sequences.lowerBound.value) }
    package var byteCount: Int { Self.headByteCount + subtrees.count * Self.subtreeByteCount }

    /// Reads the run that is exactly the bytes in `range`.
    package init(decoding bytes: Span<UInt8>, in range: Range<Int>) throws(EntryDefect) {
        do throws(ByteDefect) {
            var cursor = ByteCursor(range)
            let length: UInt32 = try cursor.integer(bytes)
            let resource: UInt32 = try cursor.integer(bytes)
            let first: UInt64 = try cursor.counter(bytes)
            let count: UInt32 = try cursor.integer(bytes)
            let time: Int64 = try cursor.integer(bytes)
            var subtrees: [Subtree] = []
            var next: UInt64 = first
            while cursor.remaining > 0, subtrees.count < Self.subtreeLimit {
                let height = Int(try cursor.integer(bytes, as: UInt8.self))
                guard height <= Subtree.heightLimit, next.trailingZeroBitCount >= height else {
                    throw ByteDefect(offset: cursor.offset - 1)
                }
                subtrees.append(
                    Subtree(first: Sequence(next), height: height, hash: try Digest(&cursor, bytes))
                )
                next += 1 << UInt64(height)
            }
            try cursor.finish()
            guard Int(length) == range.count, resource == UInt32(Resource.pruned.rawValue),
                count > 0, next - first == UInt64(count), time.magnitude < LogIndex.limit
            else { throw ByteDefect(offset: range.lowerBound) }
            self.init(subtrees: subtrees, lastRecordedAt: Timestamp(microseconds: time))
        } catch {
            throw .record(offset: error.offset)
        }
    }

    package func append(to output: inout [UInt8]) {
        output.append(littleEndian: UInt32(byteCount))
        output.append(littleEndian: UInt32(Resource.pruned.rawValue))
        output.append(littleEndian: sequences.lowerBound.value)
        output.append(littleEndian: UInt32(count))
        output.append(littleEndian: lastRecordedAt.microseconds)
        for subtree in subtrees {
            output.append(UInt8(subtree.height))
            subtree.hash.append(to: &output)
        }
    }
}
