package import Bytes
package import Records
package import SegmentLog

/// Revisions of one unique_id behind the first 16 have a second row, under the key of their content,
/// so that an equal one is found without a look at all of them. The first 16 are looked at, mostly in
/// one block: hardly any unique_id has more, so hardly any table has such rows.
enum ContentRows {
    static let firstRevision = Revision(17)

    /// The second row of `row`; nil when it has none.
    static func row(for row: RevisionRow) -> RevisionRow? {
        guard row.revision >= firstRevision else { return nil }
        switch row.content {
        case .digest(let digest): return row.moved(to: row.key.content(digest), row.content)
        case .prefix(let prefix): return row.moved(to: row.key.content(prefix: prefix), row.content)
        case .fingerprint: preconditionFailure("the row of \(row.sequence) is not from a segment")
        }
    }
}

extension RevisionRow {
    fileprivate func moved(to key: RevisionKey, _ content: RowContent) -> RevisionRow {
        RevisionRow(
            key: key, sequence: sequence, revision: revision, content: content,
            isForeign: isForeign, isLateStart: isLateStart)
    }
}

/// Reads blocks of tables for look-ups, and counts them: the measure of what look-ups cost.
package struct BlockReader<D: Disk> {
    private let disk: D
    package private(set) var count = 0

    package init(_ disk: D) { self.disk = disk }

    mutating func read(_ number: Int, of table: IndexTable) throws(IndexFailure) -> [UInt8] {
        count += 1
        return try table.blocks(number..<(number + 1), disk: disk)
    }
}

extension IndexTables {
    /// Shows the rows of `key` that are of events in `wanted` to `visit` until it returns false. A key
    /// without rows costs the filters only.
    package func visit(
        _ key: RevisionKey, in wanted: Range<Sequence>, _ order: RevisionOrder,
        _ blocks: inout BlockReader<some Disk>, _ visit: (RevisionRow) -> Bool
    ) throws(IndexFailure) {
        guard !hasGap else { throw .incomplete(nextSequence) }
        var wantsMore = true
        for place in tables.indices where wantsMore {
            let table = tables[order == .oldestFirst ? place : tables.count - 1 - place]
            try table.visit(key, in: wanted, order, &blocks) { row in
                wantsMore = expired.contains(row.sequence) || visit(row)
                return wantsMore
            }
        }
    }

    /// The newest row of `key`; nil when there is none.
    package func newest(
        of key: RevisionKey, disk: some Disk
    ) throws(IndexFailure) -> RevisionRow? {
        var blocks = BlockReader(disk)
        var newest: RevisionRow?
        try visit(key, in: .zero..<nextSequence, .newestFirst, &blocks) { row in
            newest = row
            return false
        }
        return newest
    }

    /// The newest row of `key` that may have this content, of the events before `end`.
    package func newest(
        of key: RevisionKey, with digest: Digest, before end: Sequence,
        _ blocks: inout BlockReader<some Disk>
    ) throws(IndexFailure) -> RevisionRow? {
        guard !hasGap else { throw .incomplete(nextSequence) }
        var found: RevisionRow?
        for table in tables.reversed() where found == nil {
            found = try later(of: key, with: digest, before: end, in: table, &blocks)
        }
        guard found == nil else { return found }
        try visit(key, in: .zero..<end, .oldestFirst, &blocks) { row in
            guard row.revision < ContentRows.firstRevision else { return false }
            if row.mayHave(digest) { found = row }
            return true
        }
        return found
    }

    /// The newest of the later revisions in `table` that may have this content.
    private func later(
        of key: RevisionKey, with digest: Digest, before end: Sequence, in table: IndexTable,
        _ blocks: inout BlockReader<some Disk>
    ) throws(IndexFailure) -> RevisionRow? {
        var found: RevisionRow?
        let withContents = table.withContents
        // Records and short stubs give one content different keys.
        for isOfStub in [false, true] {
            let contentKey = isOfStub ? key.content(prefix: digest.prefix) : key.content(digest)
            let newer = withContents.clamped(to: (found?.sequence ?? .zero)..<end)
            try table.visit(contentKey, in: newer, .newestFirst, &blocks) { row in
                guard row.mayHave(digest), !expired.contains(row.sequence) else { return true }
                let short = RowContent.fingerprint(key.fingerprint(prefix: digest.prefix))
                found = row.moved(to: key, table.format == .wide ? row.content : short)
                return false
            }
        }
        guard found == nil else { return found }
        // An earlier release wrote these.
        let others = .zero..<min(end, withContents.lowerBound)
        try table.visit(key, in: others, .newestFirst, &blocks) { row in
            guard !expired.contains(row.sequence) else { return true }
            if row.mayHave(digest), row.revision >= ContentRows.firstRevision { found = row }
            return found == nil && row.revision >= ContentRows.firstRevision
        }
        return found
    }
}
