package import Bytes
import Crypto

/// Which events of one segment are gone: one bitmap each for compacted, erased and expired events.
///
/// Bit `i % 8` of byte `i / 8`, lowest bit first, stands for sequence `first + i`. Spare bits are 0.
package struct RemovalBitmaps: Equatable, Sendable {
    package let first: Sequence
    package let count: Int
    package private(set) var compacted: [UInt8]
    package private(set) var erased: [UInt8]
    /// Expired stubs and the events of pruned runs; nil if there are none.
    package private(set) var expired: [UInt8]?

    /// Empty bitmaps for the sequences of a segment.
    package init(_ sequences: Range<Sequence>) {
        first = sequences.lowerBound
        count = Int(sequences.upperBound.value - sequences.lowerBound.value)
        compacted = [UInt8](repeating: 0, count: (count + 7) / 8)
        erased = compacted
    }

    /// Bitmaps from an untrusted source; nil unless they are those that `range` commits to.
    package init?(
        compacted: [UInt8], erased: [UInt8], expired: [UInt8]? = nil, matching range: RemovalRange
    ) {
        guard UInt64(compacted.count) == (range.count + 7) / 8, erased.count == compacted.count,
            expired?.count ?? erased.count == erased.count
        else { return nil }
        first = range.first
        count = Int(range.count)
        self.compacted = compacted
        self.erased = erased
        self.expired = expired
        guard self.range == range else { return nil }
    }

    package var hasStubs: Bool {
        expired != nil || compacted.contains { $0 != 0 } || erased.contains { $0 != 0 }
    }

    /// The digests, as a removal record has them.
    package var range: RemovalRange {
        let hash = SHA256()
        return RemovalRange(
            first: first, count: UInt64(count), compacted: Digest(hash.hash(compacted)),
            erased: Digest(hash.hash(erased)), expired: expired.map { Digest(hash.hash($0)) })
    }

    /// Marks a stub. Other resources, and sequences outside the range, change nothing.
    package mutating func insert(_ resource: Resource, at sequence: Sequence) {
        if resource == .expired { return insert(expired: sequence..<sequence.advanced(by: 1)) }
        guard resource == .stub || resource == .erased, let (byte, mask) = bit(of: sequence) else {
            return
        }
        if resource == .stub { compacted[byte] |= mask } else { erased[byte] |= mask }
    }

    package mutating func insert(_ stub: RecordStub, at sequence: Sequence) {
        insert(stub.resource, at: sequence)
    }

    /// Marks the events of a pruned run, a byte at a time where it can.
    package mutating func insert(expired sequences: Range<Sequence>) {
        let inside: Range<Sequence> = sequences.clamped(to: first..<first.advanced(by: count))
        guard !inside.isEmpty else { return }
        var bits: [UInt8] = expired.take() ?? [UInt8](repeating: 0, count: compacted.count)
        var offset = Int(inside.lowerBound.value - first.value)
        let end = Int(inside.upperBound.value - first.value)
        while offset < end {
            let isWholeByte: Bool = offset % 8 == 0 && end - offset >= 8
            bits[offset / 8] |= isWholeByte ? 0xff : 1 << UInt8(offset % 8)
            offset += isWholeByte ? 8 : 1
        }
        expired = bits
    }

    package func isExpired(_ sequence: Sequence) -> Bool {
        guard let expired, let (byte, mask) = bit(of: sequence) else { return false }
        return expired[byte] & mask != 0
    }

    package func isCompacted(_ sequence: Sequence) -> Bool {
        bit(of: sequence).map { compacted[$0.byte] & $0.mask != 0 } ?? false
    }

    package func isErased(_ sequence: Sequence) -> Bool {
        bit(of: sequence).map { erased[$0.byte] & $0.mask != 0 } ?? false
    }

    private func bit(of sequence: Sequence) -> (byte: Int, mask: UInt8)? {
        guard sequence >= first, sequence.value - first.value < UInt64(count) else { return nil }
        let offset = Int(sequence.value - first.value)
        return (offset / 8, 1 << UInt8(offset % 8))
    }
}

/// The sequences of one segment, and the SHA-256 of its `RemovalBitmaps`.
package struct RemovalRange: Hashable, Sendable {
    package let first: Sequence
    /// Like `first`, below 2^62.
    package let count: UInt64
    package let compacted: Digest
    package let erased: Digest
    /// nil if no event of the segment has expired.
    package let expired: Digest?

    /// On the wire, this bit of the count says that `expired` follows.
    private static let expiredBit: UInt64 = 1 << 63

    package init(
        first: Sequence, count: UInt64, compacted: Digest, erased: Digest, expired: Digest? = nil
    ) {
        self.expired = expired
        self.first = first
        self.count = count
        self.compacted = compacted
        self.erased = erased
    }

    package var sequences: Range<Sequence> { first..<Sequence(first.value + count) }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        first = Sequence(try cursor.counter(bytes))
        let marked: UInt64 = try cursor.integer(bytes)
        count = marked & ~Self.expiredBit
        guard count < LogIndex.limit else { throw ByteDefect(offset: cursor.offset - 8) }
        compacted = try Digest(&cursor, bytes)
        erased = try Digest(&cursor, bytes)
        expired = marked == count ? nil : try Digest(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: first.value)
        bytes.append(littleEndian: expired == nil ? count : count | Self.expiredBit)
        compacted.append(to: &bytes)
        erased.append(to: &bytes)
        expired?.append(to: &bytes)
    }
}
