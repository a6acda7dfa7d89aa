import Bytes

/// The decoded sections of blocks, within a limit of memory. All readers share it.
///
/// Queries pass over the blocks in the same order again and again, so evicting the least recently used
/// section would keep none that is needed next. It evicts at random. Pages of notes and unique_ids
/// are the largest and the cheapest to load, and never evict anything else.
package struct SectionCache: Sendable {
    private struct Held {
        let block: StoredBlock.ID
        let number: Int
        let byteCount: Int
    }

    /// The memory of an array beside its bytes, and of its row here.
    private static let overheadBytes: Int = 96

    private(set) var byteCount: Int = 0
    var byteLimit: Int { didSet { _ = makeRoom(for: 0, isPage: false) } }
    /// The sections of each block that is in use, by their numbers.
    private var decoded: [StoredBlock.ID: [[UInt8]?]] = [:]
    private var lastID: StoredBlock.ID = 0
    private var columns: [Held] = []
    private var pages: [Held] = []
    private var random: RandomSource = .init(seed: 1)

    package init(byteLimit: Int) { self.byteLimit = byteLimit }

    mutating func addBlock(sectionCount: Int) -> StoredBlock.ID {
        lastID += 1
        decoded[lastID] = Array(repeating: nil, count: sectionCount)
        return lastID
    }

    func section(_ number: Int, of block: StoredBlock.ID) -> [UInt8]? { decoded[block]?[number] }

    /// Keeps the section if there is room, unless another reader has meanwhile offered it or released
    /// its block.
    mutating func offer(_ bytes: [UInt8], number: Int, of block: StoredBlock.ID) {
        guard decoded[block] != nil, section(number, of: block) == nil else { return }
        let held = Held(
            block: block, number: number, byteCount: bytes.capacity + Self.overheadBytes)
        let isPage: Bool = number >= SectionNumber.ids
        guard held.byteCount <= byteLimit, makeRoom(for: held.byteCount, isPage: isPage) else {
            return
        }
        decoded[block]?[number] = bytes
        byteCount += held.byteCount
        if isPage { pages.append(held) } else { columns.append(held) }
    }

    private mutating func makeRoom(for needed: Int, isPage: Bool) -> Bool {
        while byteCount + needed > byteLimit {
            if !pages.isEmpty {
                pages.swapAt(random.below(pages.count), pages.count - 1)
                evict(pages.removeLast())
            } else if !isPage, !columns.isEmpty {
                columns.swapAt(random.below(columns.count), columns.count - 1)
                evict(columns.removeLast())
            } else {
                return false
            }
        }
        return true
    }

    private mutating func evict(_ held: Held) {
        decoded[held.block]?[held.number] = nil
        byteCount -= held.byteCount
    }

    /// Frees the sections of blocks that are no longer used.
    mutating func release(_ blocks: [StoredBlock.ID]) {
        guard let lowest = blocks.min() else { return }
        for block in blocks { decoded[block] = nil }
        // Most calls release only the tail's newest block, so few rows need a look-up.
        let isReleased = { [decoded] (held: Held) in
            held.block >= lowest && decoded[held.block] == nil
        }
        columns.removeAll(where: isReleased)
        pages.removeAll(where: isReleased)
        byteCount = [columns, pages].joined().reduce(0) { $0 + $1.byteCount }
    }
}
