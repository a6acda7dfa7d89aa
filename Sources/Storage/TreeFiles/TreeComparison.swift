import Bytes
import Crypto
import Records
package import SegmentLog
import Transparency

/// Finds the events of a log that are not those of which a tree was made.
///
/// Checksums and digests are not looked at: whoever changes an event can make them right again.
package struct TreeComparison {
    /// Events that were changed, left out or put in between; they rise, and neighbours are joined.
    package private(set) var changed: [Range<UInt64>] = []
    /// The next event that is expected.
    private var next: UInt64 = 0
    private let size: UInt64
    private let hashes: StoredHashes
    /// Leaves from `known.first` on.
    private var known: (first: UInt64, hashes: [Digest]) = (0, [])
    private var leaf = Leaf(hash: SHA256())

    /// Of the first `size` events; `hashes` are those of a tree with as many.
    package init(size: UInt64, hashes: StoredHashes) {
        self.size = size
        self.hashes = hashes
    }

    /// Looks at the next segment, whose entries begin at `start` of its bytes.
    package mutating func compare(
        _ bytes: Span<UInt8>, from start: Int
    ) throws(ReadFailure) {
        var offset = start
        while next < size, let header = try? EntryHeader(decoding: bytes, at: offset) {
            try compare(header, at: offset, in: bytes)
            offset += header.byteCount
        }
    }

    private mutating func compare(
        _ header: EntryHeader, at offset: Int, in bytes: Span<UInt8>
    ) throws(ReadFailure) {
        var walk = StoredRecords(header, at: offset)
        for ordinal in 0..<header.recordCount where next < size {
            guard let stored = try? walk.next(bytes) else { return }
            let sequence = header.firstSequence.advanced(by: ordinal)
            guard sequence.value >= next, sequence.value < size else { continue }
            note(through: sequence.value)
            let found =
                switch stored {
                case .record(let record):
                    leaf.hash(
                        of: record, in: bytes, sequence: sequence,
                        recordedAt: header.timestamp.advanced(byMicroseconds: ordinal))
                case .stub(let stub): leaf.hash(entry: stub.leafEntry)
                }
            if found == (try expected()) { next += 1 } else { note(through: next + 1) }
        }
    }

    /// No more segments follow.
    package mutating func finish() { note(through: size) }

    /// Events before `end` that did not come, or are others.
    private mutating func note(through end: UInt64) {
        guard next < end else { return }
        if let last = changed.last, last.upperBound == next {
            changed[changed.count - 1] = last.lowerBound..<end
        } else {
            changed.append(next..<end)
        }
        next = end
    }

    /// The leaf hash of the next event.
    private mutating func expected() throws(ReadFailure) -> Digest {
        if next < known.first || next >= known.first + UInt64(known.hashes.count) {
            let end = min(size, next + 4_096)
            known = (next, try hashes.hashes(level: 0, next..<end))
        }
        return known.hashes[Int(next - known.first)]
    }
}
