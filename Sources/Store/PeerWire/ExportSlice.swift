import Bytes
package import Records

/// The options of a slice in the form `export`.
package struct ExportOptions: Equatable, Sendable {
    /// Compacted and erased revisions that may match get rows instead of being counted.
    package var includesRemoved: Bool = false
    /// The response has no rows, but the places of all revisions of each match.
    package var listsRevisions: Bool = false
    /// The response has a `ParquetPart` instead of rows in JSON.
    package var isParquet: Bool = false
    /// Revisions before this sequence get no row and no place. Removed ones are still counted.
    package var rowsFrom: Sequence = .zero
    /// `ExportSlice.revisionsFrom` of the previous response.
    package var revisionsFrom: Sequence = .zero

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let flags: UInt8 = try cursor.integer(bytes)
        (includesRemoved, isParquet) = (flags & 1 != 0, flags & 2 != 0)
        listsRevisions = try cursor.integer(bytes, as: UInt8.self) != 0
        rowsFrom = Sequence(try cursor.integer(bytes))
        revisionsFrom = Sequence(try cursor.integer(bytes))
    }

    func append(to payload: inout [UInt8]) {
        payload.append((includesRemoved ? 1 : 0) | (isParquet ? 2 : 0))
        payload.append(listsRevisions ? 1 : 0)
        payload.append(littleEndian: rowsFrom.value)
        payload.append(littleEndian: revisionsFrom.value)
    }
}

/// The contents of `Slice.rows` in the form `export`.
package struct ExportSlice: Equatable, Sendable {
    private static let headerBytes: Int = 16

    /// Removed revisions that may match and have no row.
    package var compactedCount: UInt32 = 0
    package var erasedCount: UInt32 = 0
    /// If the slice ends within the revisions of the match at `head.next`: the first one that is not
    /// listed yet. Otherwise zero.
    package var revisionsFrom: Sequence = .zero
    package var rows: [UInt8] = []

    package init() {}

    package init?(_ slice: Slice) {
        guard slice.rows.count >= Self.headerBytes else { return nil }
        compactedCount = slice.rows.span.littleEndian(at: 0)
        erasedCount = slice.rows.span.littleEndian(at: 4)
        revisionsFrom = Sequence(slice.rows.span.littleEndian(at: 8))
        rows = Array(slice.rows[Self.headerBytes...])
    }

    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.headerBytes + rows.count)
        bytes.append(littleEndian: compactedCount)
        bytes.append(littleEndian: erasedCount)
        bytes.append(littleEndian: revisionsFrom.value)
        bytes.append(contentsOf: rows)
        return bytes
    }
}
