package import Records

/// A set of sequences as a bitmap, which takes memory only for the stretches that have members.
package struct SequenceSet: Sendable {
    private static let blockBits: UInt64 = 32_768
    private static let blockBytes: Int = .init(blockBits / 8)

    /// Bitmap blocks, keyed by `sequence / blockBits`. No block is all zero.
    private var blocks: [UInt64: Block] = [:]

    private struct Block: Sendable {
        var bytes: [UInt8] = Array(repeating: 0, count: SequenceSet.blockBytes)
        var count: Int = 0
    }

    package init() {}

    package var heldBytes: Int { blocks.count * Self.blockBytes }

    package var first: Sequence? {
        guard let number = blocks.keys.min(), let bytes = blocks[number]?.bytes,
            let offset = bytes.firstIndex(where: { $0 != 0 })
        else { return nil }
        let bit: Int = offset * 8 + bytes[offset].trailingZeroBitCount
        return Sequence(number * Self.blockBits + UInt64(bit))
    }

    /// The first `limit` members at or after `start`, in order.
    package func members(from start: Sequence, limit: Int) -> [Sequence] {
        let (firstBlock, firstOffset, _) = Self.position(start.value)
        var members: [Sequence] = []
        for number in blocks.keys.filter({ $0 >= firstBlock }).sorted() {
            let bytes: [UInt8] = blocks[number]?.bytes ?? []
            for offset in (number == firstBlock ? firstOffset : 0)..<bytes.count
            where bytes[offset] != 0 {
                for bit in 0..<8 where bytes[offset] >> bit & 1 == 1 {
                    guard members.count < limit else { return members }
                    let member = Sequence(number * Self.blockBits + UInt64(offset * 8 + bit))
                    if member >= start { members.append(member) }
                }
            }
        }
        return members
    }

    package func contains(_ sequence: Sequence) -> Bool {
        let (number, offset, mask) = Self.position(sequence.value)
        return blocks[number].map { $0.bytes[offset] & mask != 0 } ?? false
    }

    package mutating func insert(_ sequence: Sequence) {
        guard !contains(sequence) else { return }
        let (number, offset, mask) = Self.position(sequence.value)
        blocks[number, default: Block()].bytes[offset] |= mask
        blocks[number]?.count += 1
    }

    package mutating func insert(_ range: Range<Sequence>) {
        for (number, bits) in Self.parts(of: range) {
            var block: Block = blocks.removeValue(forKey: number) ?? Block()
            for offset in Self.offsets(of: bits) {
                let mask: UInt8 = Self.mask(of: bits, at: offset)
                block.count += (mask & ~block.bytes[offset]).nonzeroBitCount
                block.bytes[offset] |= mask
            }
            blocks[number] = block
        }
    }

    package mutating func remove(_ range: Range<Sequence>) {
        for (number, bits) in Self.parts(of: range) {
            guard var block = blocks.removeValue(forKey: number) else { continue }
            for offset in Self.offsets(of: bits) {
                let mask: UInt8 = Self.mask(of: bits, at: offset)
                block.count -= (mask & block.bytes[offset]).nonzeroBitCount
                block.bytes[offset] &= ~mask
            }
            if block.count > 0 { blocks[number] = block }
        }
    }

    package func intersects(_ range: Range<Sequence>) -> Bool {
        Self.parts(of: range).contains { number, bits in
            guard let bytes = blocks[number]?.bytes else { return false }
            return Self.offsets(of: bits).contains { bytes[$0] & Self.mask(of: bits, at: $0) != 0 }
        }
    }

    package func containsAll(_ range: Range<Sequence>) -> Bool {
        Self.parts(of: range).allSatisfy { number, bits in
            guard let bytes = blocks[number]?.bytes else { return false }
            return Self.offsets(of: bits).allSatisfy {
                ~bytes[$0] & Self.mask(of: bits, at: $0) == 0
            }
        }
    }

    /// The members in `range` as the bitmap of a removal record: lowest bit first.
    package func bitmap(of range: Range<Sequence>) -> [UInt8] {
        let first: UInt64 = range.lowerBound.value
        var bitmap: [UInt8] = Array(
            repeating: 0, count: Int((range.upperBound.value - first + 7) / 8))
        let shift = Int(first % 8)
        for (number, bits) in Self.parts(of: range) {
            guard let bytes = blocks[number]?.bytes else { continue }
            for offset in Self.offsets(of: bits) {
                let byte: UInt8 = bytes[offset] & Self.mask(of: bits, at: offset)
                let index = Int(number * UInt64(Self.blockBytes) + UInt64(offset) - first / 8)
                if byte >> shift != 0 { bitmap[index] |= byte >> shift }
                if byte << (8 - shift) != 0 { bitmap[index - 1] |= byte << (8 - shift) }
            }
        }
        return bitmap
    }

    private static func offsets(of bits: Range<Int>) -> ClosedRange<Int> {
        (bits.lowerBound / 8)...((bits.upperBound - 1) / 8)
    }

    /// Those of `bits` that are in the byte at `offset`.
    private static func mask(of bits: Range<Int>, at offset: Int) -> UInt8 {
        let low: UInt8 = 0xFF << max(bits.lowerBound - offset * 8, 0)
        let high: UInt8 = 0xFF >> max(offset * 8 + 8 - bits.upperBound, 0)
        return low & high
    }

    private static func position(_ value: UInt64) -> (block: UInt64, offset: Int, mask: UInt8) {
        (value / blockBits, Int(value % blockBits / 8), 1 << (value % 8))
    }

    /// The blocks that `range` touches, each with the bits that it covers.
    private static func parts(of range: Range<Sequence>) -> [(block: UInt64, bits: Range<Int>)] {
        guard !range.isEmpty else { return [] }
        let (first, end): (UInt64, UInt64) = (range.lowerBound.value, range.upperBound.value)
        return (first / blockBits...(end - 1) / blockBits).map { number in
            let start: UInt64 = number * blockBits
            return (number, Int(max(first, start) - start)..<Int(min(end - start, blockBits)))
        }
    }
}
