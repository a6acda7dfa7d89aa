/// A set of sequences in ascending order. An insertion anywhere moves only its close neighbours.
package struct SortedSequences: Equatable, Sendable {
    /// Sequences that differ only in so many low bits share a block.
    private static let blockBits: UInt64 = 10

    /// None is empty.
    private var blocks: [[Sequence]] = []

    package init() {}

    package mutating func insert(_ sequence: Sequence) {
        let block: Int = firstBlock(from: sequence)
        guard block < blocks.count, Self.key(blocks[block][0]) == Self.key(sequence) else {
            return blocks.insert([sequence], at: block)
        }
        let offset: Int = blocks[block].partitionPoint { $0 < sequence }
        guard offset == blocks[block].count || blocks[block][offset] != sequence else { return }
        blocks[block].insert(sequence, at: offset)
    }

    package func contains(_ sequence: Sequence) -> Bool {
        let block: Int = firstBlock(from: sequence)
        guard block < blocks.count else { return false }
        let offset: Int = blocks[block].partitionPoint { $0 < sequence }
        return offset < blocks[block].count && blocks[block][offset] == sequence
    }

    package func elements(in range: Range<Sequence>) -> [Sequence] {
        var found: [Sequence] = []
        for block in blocks[firstBlock(from: range.lowerBound)...] {
            guard block[0] < range.upperBound else { break }
            let start: Int = block.partitionPoint { $0 < range.lowerBound }
            found += block[start..<block.partitionPoint { $0 < range.upperBound }]
        }
        return found
    }

    /// The offset of the block for `sequence`, or else of the next one.
    private func firstBlock(from sequence: Sequence) -> Int {
        blocks.partitionPoint { Self.key($0[0]) < Self.key(sequence) }
    }

    private static func key(_ sequence: Sequence) -> UInt64 { sequence.value >> blockBits }
}

extension Array {
    /// The number of leading elements that satisfy `isBefore`, if no later one does.
    package func partitionPoint(_ isBefore: (Element) -> Bool) -> Int {
        var low: Int = 0
        var high: Int = count
        while low < high {
            let middle: Int = low + (high - low) / 2
            if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
