package import Bytes
package import Records

// Invariants:
// - the rows are in log order, and everything else here is derived from them
// - adding or looking up an erasure visits no other row

/// A unique_id that was erased, or the records of a `RecordErasure`, by what is left of it.
package struct Erased: Equatable, Sendable {
    package let mark: Digest
    /// The ERASE entry.
    package let index: LogIndex
    package let author: TokenID
    package let erasedAt: Timestamp
    /// All its events, in ascending order.
    package let sequences: [Sequence]
    /// The compaction that took its bytes out of the segments, once a majority has swapped.
    package internal(set) var removedBy: LogIndex?
    /// `Erasure.owner`.
    package internal(set) var owner: String?
}

/// All erasures of a log. An erasure is *pending* until a compaction has removed its bytes.
package struct ErasureTable: Equatable, Sendable {
    package private(set) var rows: [Erased] = []
    /// The events that nobody may see any more.
    package private(set) var hidden: SortedSequences = .init()
    package private(set) var pendingCount: Int = 0
    /// The offset of each mark in `rows`.
    private var offsets: [Digest: Int] = [:]
    /// The offset of the oldest pending row; the number of rows if there is none.
    private var firstPending: Int = 0

    package subscript(mark: Digest) -> Erased? { offsets[mark].map { rows[$0] } }

    func contains(_ mark: Digest) -> Bool { offsets[mark] != nil }

    package var pending: [Erased] { rows[firstPending...].filter { $0.removedBy == nil } }

    var oldestPending: LogIndex? { pendingCount > 0 ? rows[firstPending].index : nil }

    var newestPending: LogIndex? { rows[firstPending...].last { $0.removedBy == nil }?.index }

    /// The erasures whose entries come before `index`.
    package func rows(before index: LogIndex) -> ArraySlice<Erased> {
        rows[..<rows.partitionPoint { $0.index < index }]
    }

    mutating func append(_ row: Erased) {
        if offsets[row.mark] == nil { offsets[row.mark] = rows.count }
        rows.append(row)
        for sequence in row.sequences { hidden.insert(sequence) }
        if row.removedBy == nil { pendingCount += 1 }
        if pendingCount == 0 { firstPending = rows.count }
    }

    /// Notes that `compaction` has removed the bytes of all erasures before `bound`.
    mutating func finish(before bound: LogIndex, by compaction: LogIndex) {
        while firstPending < rows.count {
            if rows[firstPending].removedBy == nil {
                guard rows[firstPending].index < bound else { return }
                rows[firstPending].removedBy = compaction
                pendingCount -= 1
            }
            firstPending += 1
        }
    }

    /// Makes finished erasures pending again, and returns them.
    mutating func reopen(where hasBytes: (Erased) -> Bool) -> [Erased] {
        let found: [Int] = rows.indices.filter { rows[$0].removedBy != nil && hasBytes(rows[$0]) }
        for offset in found { rows[offset].removedBy = nil }
        pendingCount += found.count
        firstPending = min(firstPending, found.first ?? firstPending)
        return found.map { rows[$0] }
    }
}

// The owners in the state table. The section exists only while an erasure has one, so older logs keep
// their digests.
extension ErasureTable {
    private static let ownerTag: UInt8 = StateSection.erasureOwners.rawValue

    func appendOwners(to bytes: inout [UInt8]) {
        let count = rows.count { $0.owner != nil }
        guard count > 0 else { return }
        bytes.append(Self.ownerTag)
        bytes.append(littleEndian: UInt32(count))
        for (offset, row) in rows.enumerated() {
            guard let owner = row.owner else { continue }
            bytes.append(littleEndian: UInt32(offset))
            bytes.append(counted: owner)
        }
    }

    mutating func readOwners(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.ownerTag else { return }
        _ = try cursor.take(1)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let offset = Int(try cursor.integer(bytes, as: UInt32.self))
            guard offset < rows.count else { throw ByteDefect(offset: cursor.offset - 4) }
            rows[offset].owner = try cursor.text(bytes)
        }
    }
}
