package import Records

/// A set of sequences as a bitmap, which takes memory only for the stretches that have members.
package struct SequenceSet: Sendable {
    private static let blockBits: UInt64 = 32_768
    private static let blockBytes: Int = Int(blockBits / 8)

    /// By `sequence / blockBits`. No block is all zero.
    private var blocks: [UInt64: Block] = [:]

    private struct Block: Sendable {
        var bytes: [UInt8] = Array(repeating: 0, count: SequenceSet.blockBytes)
        var count: Int = 0
    }

    package init() {}

    var heldBytes: Int { blocks.count * Self.blockBytes }

    var first: Sequence? {
        guard let number = blocks.keys.min(), let bytes = blocks[number]?.bytes,
            let offset = bytes.firstIndex(where: { $0 != 0 })
        else { return nil }
        let bit: Int = offset * 8 + bytes[offset].trailingZeroBitCount
        return Sequence(number * Self.blockBits + UInt64(bit))
    }

    /// The first `limit` members at or after `start`, in order.
    func members(from start: Sequence, limit: Int) -> [Sequence] {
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

    mutating func remove(_ range: Range<Sequence>) {
        for (number, bits) in overlaps(range) {
            guard var block = blocks.removeValue(forKey: number) else { continue }
            for bit in bits where block.bytes[bit / 8] >> (bit % 8) & 1 == 1 {
                block.bytes[bit / 8] &= ~(1 << (bit % 8))
                block.count -= 1
            }
            if block.count > 0 { blocks[number] = block }
        }
    }

    func intersects(_ range: Range<Sequence>) -> Bool {
        overlaps(range).contains { number, bits in
            let bytes: [UInt8] = blocks[number]?.bytes ?? []
            return bits.contains { bytes[$0 / 8] >> ($0 % 8) & 1 == 1 }
        }
    }

    /// The members in `range` as the bitmap of a removal record: lowest bit first.
    func bitmap(of range: Range<Sequence>) -> [UInt8] {
        let first: UInt64 = range.lowerBound.value
        var bitmap: [UInt8] = Array(
            repeating: 0, count: Int((range.upperBound.value - first + 7) / 8))
        for (number, bits) in overlaps(range) {
            let bytes: [UInt8] = blocks[number]?.bytes ?? []
            for bit in bits where bytes[bit / 8] >> (bit % 8) & 1 == 1 {
                let index: Int = Int(number * Self.blockBits + UInt64(bit) - first)
                bitmap[index / 8] |= 1 << (index % 8)
            }
        }
        return bitmap
    }

    private static func position(_ value: UInt64) -> (block: UInt64, offset: Int, mask: UInt8) {
        (value / blockBits, Int(value % blockBits / 8), 1 << (value % 8))
    }

    /// The existing blocks that `range` touches, each with the bits that it covers.
    private func overlaps(_ range: Range<Sequence>) -> [(block: UInt64, bits: Range<Int>)] {
        guard !range.isEmpty else { return [] }
        let (first, end): (UInt64, UInt64) = (range.lowerBound.value, range.upperBound.value)
        return (first / Self.blockBits...(end - 1) / Self.blockBits).compactMap { number in
            guard blocks[number] != nil else { return nil }
            let start: UInt64 = number * Self.blockBits
            return (number, Int(max(first, start) - start)..<Int(min(end - start, Self.blockBits)))
        }
    }
}
