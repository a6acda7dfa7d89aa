import Records
import RevisionTables
import SegmentLog

// The index follows the segments that an expiry has changed.
//
// A step only hides rows. After the run a purge rewrites each affected table once, and only then is the
// node settled. Without room the rows stay hidden, and runs go on. Erased rows are hidden in the same
// way, but their purge does not wait for a run.

extension IndexTables {
    /// Hides the rows of the events that `archive` shows as expired. Writes nothing, and reads only
    /// segments that are new to the tables.
    mutating func hideExpiredRows(of archive: Manifest, disk: some Disk) throws(ReadFailure) {
        let seed: RevisionKey.Seed = seed
        let next: ExpiredRows = try expired.following(
            ExpiredRows.Segment.all(in: archive), tables: tables
        ) { (segment: ExpiredRows.Segment) throws(ReadFailure) -> SequenceBits in
            guard let offset = archive.place(holding: segment.sequences.lowerBound) else {
                preconditionFailure("event \(segment.sequences.lowerBound) is not archived")
            }
            return try Self.rows(of: offset, in: archive, segment.sequences, seed, disk).sequences
        }
        adopt(next)
    }
}

extension Maintainer {
    /// The report of a new manifest, with the rows that look-ups have to skip from now on.
    mutating func swapped(_ compaction: LogIndex) throws(ReadFailure) -> CompactionTaskReport {
        let before: ExpiredRows = tables.expired
        try tables.hideExpiredRows(of: manifest, disk: disk)
        if tables.expired != before {
            if superseded?.outlastsExpiry != true { superseded = nil }
            estimated = nil
            try removeTables()
        }
        return .swapped(compaction: compaction, manifest, tables.expired)
    }

    /// Voids the tables that may lack rows of `fetched`, whose events this node has expired in a
    /// compaction that was undone. If there are some, only the next start makes the index whole.
    mutating func voidTables(lackingRowsOf fetched: [SegmentDescriptor]) throws(ReadFailure) {
        let restored: [Range<Sequence>] = fetched.compactMap { segment in
            let replaced: Range<Int> = manifest.places(
                overlapping: segment.firstIndex...segment.lastIndex)
            let isOlder: Bool = manifest.segments[replaced].contains {
                $0.hasExpiry && (!segment.hasExpiry || $0.generation >= segment.generation)
            }
            return isOlder ? segment.firstSequence..<segment.nextSequence : nil
        }
        let lacking: [IndexTable] = tables.tables.filter {
            restored.contains(where: $0.sequences.overlaps)
        }
        guard !lacking.isEmpty else { return }
        try voidColumns()
        try onDisk { disk throws(DiskError) in try IndexTables.void(lacking, disk: disk) }
        hasVoidTables = true
    }
}
