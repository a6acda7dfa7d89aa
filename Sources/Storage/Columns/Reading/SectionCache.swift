import Bytes
import Compression
import SegmentLog

/// Loads the sections of blocks, and limits the memory of those that stay decoded. For one thread.
///
/// Queries pass over the blocks in the same order again and again, so evicting the least recently used
/// section would keep none that is needed next. It evicts at random. Pages of notes are the largest
/// and the cheapest to load, and never evict anything else.
final class SectionCache {
    private struct Held {
        let sections: DecodedSections
        let number: Int
        let byteCount: Int
    }

    /// The memory of an array beside its bytes, and of its row here.
    private static let overheadBytes: Int = 96

    let disk: any Disk
    let zstd: Zstandard = .init()
    private(set) var byteCount: Int = 0
    /// Of the current slice, in the units of `ColumnSettings.sliceWork`.
    var work: Int = 0
    var statistics: ColumnStatistics = .init()
    var byteLimit: Int { didSet { _ = makeRoom(for: 0, isPage: false) } }
    private var columns: [Held] = []
    private var pages: [Held] = []
    private var random: RandomSource = .init(seed: 1)

    init(disk: any Disk, byteLimit: Int) {
        self.disk = disk
        self.byteLimit = byteLimit
    }

    /// The verified and decompressed bytes.
    func load(_ section: Section, from storage: ColumnBlock.Storage) throws(ByteDefect) -> [UInt8] {
        guard section.byteCount > 0 else { return [] }
        let stored: [UInt8]? =
            switch storage {
            case .memory(let bytes): Array(bytes[section.stored])
            case .file(let name):
                try? disk.read(name, at: section.stored.lowerBound, count: section.stored.count)
            }
        work += 5_000 + section.stored.count + section.byteCount
        statistics.loadedSections += 1
        guard let stored, CRC32C.checksum(stored.span) == section.checksum,
            let bytes = zstd.decompress(stored, byteCount: section.byteCount)
        else { throw ByteDefect(offset: section.stored.lowerBound) }
        return bytes
    }

    /// Keeps the section if there is room.
    func offer(_ bytes: [UInt8], number: Int, of sections: DecodedSections) {
        let held = Held(
            sections: sections, number: number, byteCount: bytes.capacity + Self.overheadBytes)
        let isPage: Bool = number >= SectionNumber.page(0)
        guard held.byteCount <= byteLimit, makeRoom(for: held.byteCount, isPage: isPage) else {
            return
        }
        sections.bytes[number] = bytes
        byteCount += held.byteCount
        if isPage { pages.append(held) } else { columns.append(held) }
    }

    private func makeRoom(for needed: Int, isPage: Bool) -> Bool {
        while byteCount + needed > byteLimit {
            if !pages.isEmpty {
                evict(from: &pages)
            } else if !isPage, !columns.isEmpty {
                evict(from: &columns)
            } else {
                return false
            }
        }
        return true
    }

    private func evict(from list: inout [Held]) {
        list.swapAt(random.below(list.count), list.count - 1)
        let held: Held = list.removeLast()
        held.sections.bytes[held.number] = nil
        byteCount -= held.byteCount
    }

    /// Frees the sections of blocks that are no longer used.
    func release(_ blocks: [ColumnBlock]) {
        guard !blocks.isEmpty else { return }
        for block in blocks { block.decoded.isReleased = true }
        columns.removeAll { $0.sections.isReleased }
        pages.removeAll { $0.sections.isReleased }
        byteCount = [columns, pages].joined().reduce(0) { $0 + $1.byteCount }
    }
}

/// The sections of one block that the cache holds, by their numbers.
final class DecodedSections {
    var bytes: [[UInt8]?]
    var isReleased: Bool = false

    init(count: Int) { bytes = [[UInt8]?](repeating: nil, count: count) }
}

/// What a reader has done with columns since its start.
package struct ColumnStatistics: Equatable, Sendable {
    /// Blocks in which a filter was evaluated.
    package internal(set) var filteredBlocks: Int = 0
    package internal(set) var loadedSections: Int = 0
    package internal(set) var searchedPages: Int = 0
    /// Entries that went into columns in memory.
    package internal(set) var encodedEntries: Int = 0
}
