package import Bytes
package import Ledger
package import Records
package import RevisionTables
package import SegmentLog

/// The event loop's view of the archive's index tables. A lookup may cost a system call.
package protocol ArchiveIndex: ArchivedRevisions {
    var seed: RevisionKey.Seed { get }
    /// A snapshot of the tables that another thread may read.
    var tables: IndexTables { get }
    /// Whether adjacent tables are due to be merged.
    var isMergeDue: Bool { get }
    var hasWideTables: Bool { get }
    /// Adds a durable table. Returns the tables that it replaces, which this index no longer uses.
    func adopt(_ table: IndexTable) -> [IndexTable]
    /// Makes future lookups skip the given expired rows.
    func adopt(_ expired: ExpiredRows)
    /// The number of index blocks that lookups have read so far.
    var blockCount: Int { get }
}

/// The archive's index tables on disk. Owned by one thread.
package final class DiskArchiveIndex<D: Disk>: ArchiveIndex {
    private let disk: D
    package private(set) var tables: IndexTables
    private var blocks: BlockReader<D>

    package init(_ tables: IndexTables, disk: D) {
        self.tables = tables
        self.disk = disk
        blocks = BlockReader(disk)
    }

    package var seed: RevisionKey.Seed { tables.seed }
    package var isMergeDue: Bool { tables.nextMerge() != nil }
    package var hasWideTables: Bool { tables.nextToShorten != nil }

    package private(set) var blockCount: Int = 0

    package func adopt(_ table: IndexTable) -> [IndexTable] { tables.adopt(table) }

    package func adopt(_ expired: ExpiredRows) { tables.adopt(expired) }

    package func visit(
        _ key: RevisionKey, in sequences: Range<Sequence>, _ order: RevisionOrder,
        _ visit: (RevisionRow) -> Bool
    ) throws(IndexDamage) {
        try removingDamagedTable { () throws(IndexFailure) in
            try tables.visit(key, in: sequences, order, &blocks, visit)
        }
    }

    package func newest(
        of key: RevisionKey, with digest: Digest, before end: Sequence
    ) throws(IndexDamage) -> RevisionRow? {
        try removingDamagedTable { () throws(IndexFailure) in
            try tables.newest(of: key, with: digest, before: end, &blocks)
        }
    }

    /// Runs a lookup. A damaged table is removed, so that the next start builds it again from its
    /// segments.
    private func removingDamagedTable<Found>(
        _ look: () throws(IndexFailure) -> Found
    ) throws(IndexDamage) -> Found {
        defer { blockCount = blocks.count }
        do throws(IndexFailure) {
            return try look()
        } catch {
            if let file = error.file { try? disk.remove(file) }
            throw IndexDamage("\(error)")
        }
    }
}
