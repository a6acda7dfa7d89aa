import BugZoo
import Records
package import SegmentLog

/// Several adjacent tables made into one, or one written again without some rows, in steps. The
/// result is short if an input is.
///
/// Nothing changes for a reader until the last step; then the caller adopts the new table and,
/// when nobody uses them any more, removes the inputs. Memory: 256 KiB an input, 3 MiB for the
/// output, whatever the size.
package struct TableMerge {
    package let inputs: [IndexTable]
    /// Whether its purpose is to drop hidden rows. Every other merge drops them too.
    package private(set) var isPurge: Bool = false
    private let level: UInt32
    private let rewrite: UInt32
    private let format: TableFormat
    private var rows: MergedRows
    /// nil while the rows that stay are counted, so that the filter shrinks with them.
    private var writer: TableWriter?
    private var kept: RowCounts = .init()
    private let expired: ExpiredRows

    /// Joins `tables`, which follow each other without gaps, into one of a higher level.
    package init(
        joining tables: [IndexTable], expired: ExpiredRows = ExpiredRows(), disk: some Disk
    ) throws(IndexFailure) {
        let level = tables.map(\.header.level).max() ?? 0
        try self.init(tables, level: level + 1, rewrite: 0, expired: expired, disk: disk)
    }

    /// Writes one or more neighbours as one table of the same level, without hidden rows.
    package init(
        purging tables: [IndexTable], of expired: ExpiredRows, disk: some Disk
    ) throws(IndexFailure) {
        let rewrite: UInt32 = tables.count == 1 ? tables[0].header.rewrite + 1 : 0
        try self.init(
            tables, level: tables.map(\.header.level).max() ?? 0, rewrite: rewrite,
            expired: expired, disk: disk)
        isPurge = true
    }

    /// Writes a wide table again as a short one.
    package init(
        shortening table: IndexTable, expired: ExpiredRows, disk: some Disk
    ) throws(IndexFailure) {
        try self.init(
            [table], level: table.header.level, rewrite: table.header.rewrite + 1, expired: expired,
            shortens: true, disk: disk)
    }

    private init(
        _ tables: [IndexTable], level: UInt32, rewrite: UInt32, expired: ExpiredRows,
        shortens: Bool = false, disk: some Disk
    ) throws(IndexFailure) {
        precondition(!tables.isEmpty, "a merge of nothing")
        for (left, right) in zip(tables, tables.dropFirst()) {
            precondition(
                left.sequences.upperBound == right.sequences.lowerBound,
                "\(left.file) and \(right.file) are no neighbours")
        }
        inputs = tables
        self.level = level
        self.rewrite = rewrite
        self.expired = expired
        format = shortens || tables.contains { $0.format == .short } ? .short : .wide
        rows = try MergedRows(tables, disk: disk)
        // A wide table does not tell the number of its keys, which sizes a short one's filter.
        guard !expired.overlaps(sequences), tables.allSatisfy({ $0.format == format }) else {
            return
        }
        let all = RowCounts(
            rows: tables.reduce(0) { $0 + $1.rowCount },
            keys: tables.reduce(0) { $0 + $1.header.keyCount })
        writer = try makeWriter(capacity: all, disk: disk)
    }

    /// Bytes of the whole new table, and of the part that is not written yet; 0 while rows are counted.
    package var byteCounts: (all: Int, unwritten: Int) { writer?.byteCounts ?? (0, 0) }

    private var sequences: Range<Sequence> {
        inputs[0].sequences.lowerBound..<inputs[inputs.count - 1].sequences.upperBound
    }

    private func makeWriter(capacity: RowCounts, disk: some Disk) throws(IndexFailure)
        -> TableWriter
    {
        var header = TableHeader(
            sequences: sequences, level: level, rewrite: rewrite, seed: inputs[0].header.seed,
            contentsFrom: inputs.last { !$0.withContents.contains($0.sequences.lowerBound) }?
                .withContents.lowerBound ?? sequences.lowerBound,
            capacity: capacity, format: format)
        header.expiryStamp = expired.stamp(of: sequences)
        return try writing { () throws(DiskError) in
            try TableWriter(header, capacity: capacity, disk: disk)
        }
    }

    /// Handles about `byteBudget` bytes of rows, counted as wide ones; the new table when it is whole and durable.
    package mutating func step(
        byteBudget: Int, disk: some Disk
    ) throws(IndexFailure) -> IndexTable? {
        var rowsLeft = max(1, byteBudget / RowLayout.byteCount)
        guard var output = writer.take() else {
            try count(rowLimit: rowsLeft, disk: disk)
            return nil
        }
        defer { writer = output }
        while !rows.isEmpty {
            guard rowsLeft > 0 else { return nil }
            rowsLeft -= 1
            if !isLost(rows.sequence), !expired.contains(rows.sequence) {
                try rows.append(to: &output, disk: disk)
            }
            try rows.advance(disk: disk)
        }
        return try output.finish(disk: disk)
    }

    /// Begins the file when all rows are counted.
    private mutating func count(rowLimit: Int, disk: some Disk) throws(IndexFailure) {
        var rowsLeft: Int = rowLimit
        while !rows.isEmpty {
            guard rowsLeft > 0 else { return }
            rowsLeft -= 1
            if !expired.contains(rows.sequence) { kept.add(rows.key) }
            try rows.advance(disk: disk)
        }
        if kept.rows > 0 { rows = try MergedRows(inputs, disk: disk) }
        writer = try makeWriter(capacity: kept, disk: disk)
    }

    /// Removes what was written so far, when the merge is not to be finished.
    package func abandon(disk: some Disk) throws(DiskError) { try writer?.abandon(disk: disk) }

    private func isLost(_ sequence: Sequence) -> Bool {
        PlantedBug.mergeLosesRow.isPlanted && inputs.last?.sequences.lowerBound == sequence
    }
}
