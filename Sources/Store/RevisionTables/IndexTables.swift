import BugZoo
import Bytes
package import Records
package import SegmentLog

// Invariants:
// - tables stand by sequence, do not overlap, and share one seed
// - the set answers only while it has no gap from sequence 0 to its end

/// All tables of a node's archive: a value, so that each thread has its own set of shared tables.
///
/// A post costs a few blocks, however many revisions its id has: at most four of a wide table. Tables
/// of release 0.1 lack the rows for that, and their revisions are compared one by one.
///
/// Keys keep all 128 bits, because compaction, erasure and expiry trust them without reading a record.
/// Among a billion ids, two share a key with a chance of about 10⁻²¹.
package struct IndexTables: Sendable {
    /// Neighbours of one level that a merge joins. A node has at most 7 tables of each level, and
    /// of 10⁹ events no more than six levels.
    package static let fanIn = 8
    /// Rows that a purge takes over from tables in front of its own, at most.
    private static let absorbedRows: Int = 16_384

    package let seed: RevisionKey.Seed
    package private(set) var tables: [IndexTable]
    /// Where the tables without a gap from 0 end.
    package private(set) var nextSequence: Sequence = .zero
    private(set) var hasGap = false
    /// The wide table to be made short next. The smallest goes first and makes room for the others.
    package private(set) var nextToShorten: IndexTable?
    package private(set) var expired: ExpiredRows = .init()

    /// The set of a node that has none.
    package init(seed: RevisionKey.Seed) {
        self.seed = seed
        tables = []
    }

    private init(seed: RevisionKey.Seed, tables: [IndexTable]) {
        self.seed = seed
        self.tables = tables
        measure()
    }

    package var rowCount: Int { tables.reduce(0) { $0 + $1.rowCount } }
    /// Bytes that filters and fences need in memory: about 2.1 a key.
    package var memoryByteCount: Int { tables.reduce(0) { $0 + $1.memoryByteCount } }

    /// The parts of 0..<`end` without a table.
    package func missing(through end: Sequence) -> [Range<Sequence>] {
        var missing: [Range<Sequence>] = []
        var next = Sequence.zero
        for table in tables where table.sequences.lowerBound < end {
            if next < table.sequences.lowerBound {
                missing.append(next..<table.sequences.lowerBound)
            }
            next = table.sequences.upperBound
        }
        if next < end { missing.append(next..<end) }
        return missing
    }

    // MARK: Changing the set

    /// Takes in a table; those it covers leave the set and are returned. Their files are to be
    /// removed (`remove`) once no thread's set has them.
    package mutating func adopt(_ table: IndexTable) -> [IndexTable] {
        precondition(table.header.seed == seed, "\(table.file) has another seed")
        let range = table.sequences
        let covered = tables.filter {
            range.lowerBound <= $0.sequences.lowerBound
                && $0.sequences.upperBound <= range.upperBound
        }
        tables.removeAll { table in covered.contains { $0 === table } }
        let place =
            tables.firstIndex { range.lowerBound < $0.sequences.lowerBound } ?? tables.count
        precondition(
            (place == 0 || tables[place - 1].sequences.upperBound <= range.lowerBound)
                && (place == tables.count
                    || range.upperBound <= tables[place].sequences.lowerBound),
            "\(table.file) overlaps another table")
        tables.insert(table, at: place)
        measure()
        expired.release(range, unusedBy: tables)
        // The same table read again keeps its file.
        return covered.filter { $0.file != table.file }
    }

    /// Takes in what `ExpiredRows.following` returned for the same tables.
    package mutating func adopt(_ expired: ExpiredRows) { self.expired = expired }

    /// Hides the rows of erased events until a purge. No merge may be under way.
    package mutating func hide(erased sequences: [Sequence]) {
        expired.insert(erased: sequences.filter { table(holding: $0) != nil })
    }

    /// Takes the damaged table with this file out of the set, which has a gap then.
    package mutating func drop(_ file: String) {
        tables.removeAll { $0.file == file }
        measure()
    }

    /// Removes all tables: the next start builds them from the segments.
    package static func removeAll(on disk: some Disk) throws(DiskError) {
        try disk.remove(try disk.list().filter { TableName($0) != nil })
    }

    /// The neighbours to be merged next: eight of one level, or what is left of a level in front
    /// of a higher one, where a rebuilt gap was. Nil when there are none, or there is a gap.
    package func nextMerge() -> [IndexTable]? {
        guard !hasGap else { return nil }
        var start = 0
        while start < tables.count {
            let level = tables[start].level
            var end = start + 1
            while end < tables.count, end - start < Self.fanIn, tables[end].level == level {
                end += 1
            }
            let isEnclosed = end < tables.count && tables[end].level > level
            if end - start == Self.fanIn || (isEnclosed && end - start > 1) {
                return Array(tables[start..<end])
            }
            start = end
        }
        return nil
    }

    /// The first table that may have hidden rows, after what earlier expiries left in front of it,
    /// so that nearly empty tables do not pile up. Nil when there is none, or there is a gap.
    package func nextPurge() -> [IndexTable]? {
        guard !hasGap, let last = tables.firstIndex(where: expired.needsPurge) else { return nil }
        var first: Int = last
        var rowCount: Int = 0
        while first > 0, last - first + 1 < Self.fanIn, tables[first - 1].header.expiryStamp != 0 {
            rowCount += tables[first - 1].rowCount
            guard rowCount <= Self.absorbedRows else { break }
            first -= 1
        }
        return Array(tables[first...last])
    }

    /// The table that has the rows of this event, if it has any.
    private func table(holding sequence: Sequence) -> IndexTable? {
        tables.first { $0.sequences.contains(sequence) }
    }

    private mutating func measure() {
        nextSequence = .zero
        hasGap = false
        nextToShorten = tables.filter { $0.format == .wide }.min { $0.rowCount < $1.rowCount }
        for table in tables {
            guard table.sequences.lowerBound == nextSequence else {
                hasGap = true
                return
            }
            nextSequence = table.sequences.upperBound
        }
    }
}

// MARK: Opening

extension IndexTables {
    /// What a directory held.
    package struct Opened: Sendable {
        package let tables: IndexTables
        /// Parts without a sound table, to be rebuilt from their segments.
        package let missing: [Range<Sequence>]
        /// What was wrong with the tables that were removed.
        package let damaged: [IndexFailure]
    }

    /// Chooses the tables that cover 0..<`end`, the widest first, and removes the others: those
    /// that a merge replaced, those beyond `end`, damaged, void and unfinished ones. `seed` is for
    /// a directory without sound tables; otherwise it is theirs.
    package static func open(
        disk: some Disk, through end: Sequence, seed: RevisionKey.Seed
    ) throws(DiskError) -> Opened {
        var candidates: [TableName] = []
        for name in try disk.list() {
            if name.hasSuffix(TableName.newSuffix) {
                try disk.remove(name)
            } else if let table = TableName(name) {
                candidates.append(table)
            }
        }
        candidates.sort(by: isTriedBefore)
        var chosen: [IndexTable] = []
        var damaged: [IndexFailure] = []
        // A rewrite that cannot be used: what is left of its range is older, and has rows too many. It
        // goes last, so that a crash leaves nothing older without it.
        var spoiled: TableName?
        var spoiledFiles: [String] = []
        for candidate in candidates {
            let begin = chosen.last?.sequences.upperBound ?? .zero
            guard candidate.sequences.lowerBound >= begin, candidate.sequences.upperBound <= end,
                !(spoiled?.sequences.contains(candidate.sequences.lowerBound) ?? false)
            else {
                try disk.remove(candidate.text)
                continue
            }
            if try disk.byteCount(of: candidate.text) == 0 {
                spoiled = candidate
                spoiledFiles.append(candidate.text)
                continue
            }
            do throws(IndexFailure) {
                let table = try IndexTable.load(candidate.text, disk: disk)
                guard chosen.isEmpty || chosen[0].header.seed == table.header.seed else {
                    throw .damaged(file: candidate.text, .seed)
                }
                chosen.append(table)
            } catch {
                damaged.append(error)
                if candidate.rewrite > 0 {
                    spoiled = candidate
                    spoiledFiles.append(candidate.text)
                } else {
                    try disk.remove(candidate.text)
                }
            }
        }
        try disk.remove(spoiledFiles)
        let tables = IndexTables(seed: chosen.first?.header.seed ?? seed, tables: chosen)
        return Opened(tables: tables, missing: tables.missing(through: end), damaged: damaged)
    }

    /// Has the next start build the ranges of `tables` anew from their segments, and use nothing older of
    /// them: each gets a rewrite without a byte. Until then they answer as before. Durable on return.
    package static func void(_ tables: [IndexTable], disk: some Disk) throws(DiskError) {
        for table in tables {
            let name = TableName(table.sequences, rewrite: table.header.rewrite + 1).text
            if try disk.byteCount(of: name) == nil { try disk.create(name, byteCount: 0) }
        }
    }

    /// The order of trying: by first sequence, wider before narrower, later rewrites first.
    private static func isTriedBefore(_ left: TableName, _ right: TableName) -> Bool {
        let (first, second) = (left.sequences, right.sequences)
        if first.lowerBound != second.lowerBound { return first.lowerBound < second.lowerBound }
        if first.upperBound != second.upperBound { return first.upperBound > second.upperBound }
        if PlantedBug.rewrittenTableLoses.isPlanted { return left.rewrite < right.rewrite }
        return left.rewrite > right.rewrite
    }
}
