import Bytes
import Compression
import SegmentLog

/// Loads the sections of blocks for one reader, and counts that reader's work.
final class SectionLoader {
    let disk: any Disk
    let cache: any ReaderLock<SectionCache>
    /// The work of the current slice, in the units of `ColumnSettings.sliceWork`.
    var work: Int = 0
    var statistics: ColumnStatistics = .init()
    private let zstd: Zstandard = .init()

    init(disk: any Disk, cache: any ReaderLock<SectionCache>) {
        self.disk = disk
        self.cache = cache
    }

    /// Makes a block whose sections the cache may keep until `release`.
    func register(_ header: BlockHeader, in storage: StoredBlock.Storage) -> StoredBlock {
        let id = cache.withLock { $0.addBlock(sectionCount: header.sections.count) }
        return StoredBlock(id: id, header: header, storage: storage)
    }

    /// The verified and decompressed bytes.
    func load(_ section: Section, from storage: StoredBlock.Storage) throws(ByteDefect) -> [UInt8] {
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

    func release(_ blocks: [StoredBlock]) { cache.withLock { $0.release(blocks.map(\.id)) } }
}

/// Counters of a reader's column work since it started.
package struct ColumnStatistics: Equatable, Sendable {
    /// Blocks in which a filter was evaluated.
    package internal(set) var filteredBlocks: Int = 0
    package internal(set) var loadedSections: Int = 0
    package internal(set) var searchedPages: Int = 0
    /// Entries that went into columns in memory.
    package internal(set) var encodedEntries: Int = 0
}
