package import Bytes
import Crypto

/// Which events of one segment are stubs: one bitmap for compacted events, one for erased ones.
///
/// Bit `i % 8` of byte `i / 8`, lowest bit first, stands for sequence `first + i`. Spare bits are 0.
package struct RemovalBitmaps: Equatable, Sendable {
    package let first: Sequence
    package let count: Int
    package private(set) var compacted: [UInt8]
    package private(set) var erased: [UInt8]

    /// Empty bitmaps for the sequences of a segment.
    package init(_ sequences: Range<Sequence>) {
        first = sequences.lowerBound
        count = Int(sequences.upperBound.value - sequences.lowerBound.value)
        compacted = [UInt8](repeating: 0, count: (count + 7) / 8)
        erased = compacted
    }

    /// Bitmaps from an untrusted source; nil unless they are those that `range` commits to.
    package init?(compacted: [UInt8], erased: [UInt8], matching range: RemovalRange) {
        guard UInt64(compacted.count) == (range.count + 7) / 8, erased.count == compacted.count
        else { return nil }
        first = range.first
        count = Int(range.count)
        self.compacted = compacted
        self.erased = erased
        guard self.range == range else { return nil }
    }

    package var hasStubs: Bool { compacted.contains { $0 != 0 } || erased.contains { $0 != 0 } }

    /// The digests, as a removal record has them.
    package var range: RemovalRange {
        let hash: SHA256 = SHA256()
        return RemovalRange(
            first: first, count: UInt64(count), compacted: Digest(hash.hash(compacted)),
            erased: Digest(hash.hash(erased)))
    }

    /// Marks a stub. Other resources, and sequences outside the range, change nothing.
    package mutating func insert(_ resource: Resource, at sequence: Sequence) {
        guard resource == .stub || resource == .erased, let (byte, mask) = bit(of: sequence) else {
            return
        }
        if resource == .stub { compacted[byte] |= mask } else { erased[byte] |= mask }
    }

    package mutating func insert(_ stub: RecordStub, at sequence: Sequence) {
        switch stub {
        case .compacted: insert(Resource.stub, at: sequence)
        case .erased: insert(Resource.erased, at: sequence)
        }
    }

    package func isCompacted(_ sequence: Sequence) -> Bool {
        bit(of: sequence).map { compacted[$0.byte] & $0.mask != 0 } ?? false
    }

    package func isErased(_ sequence: Sequence) -> Bool {
        bit(of: sequence).map { erased[$0.byte] & $0.mask != 0 } ?? false
    }

    private func bit(of sequence: Sequence) -> (byte: Int, mask: UInt8)? {
        guard sequence >= first, sequence.value - first.value < UInt64(count) else { return nil }
        let offset: Int = Int(sequence.value - first.value)
        return (offset / 8, 1 << UInt8(offset % 8))
    }
}

/// The sequences of one segment, and the SHA-256 of its two `RemovalBitmaps`.
package struct RemovalRange: Hashable, Sendable {
    package let first: Sequence
    /// Like `first`, below 2^62.
    package let count: UInt64
    package let compacted: Digest
    package let erased: Digest

    package init(first: Sequence, count: UInt64, compacted: Digest, erased: Digest) {
        self.first = first
        self.count = count
        self.compacted = compacted
        self.erased = erased
    }

    package var sequences: Range<Sequence> { first..<Sequence(first.value + count) }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        first = Sequence(try cursor.counter(bytes))
        count = try cursor.counter(bytes)
        compacted = try Digest(&cursor, bytes)
        erased = try Digest(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: first.value)
        bytes.append(littleEndian: count)
        compacted.append(to: &bytes)
        erased.append(to: &bytes)
    }
}
