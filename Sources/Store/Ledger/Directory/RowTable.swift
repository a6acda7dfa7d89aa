import Bytes
import Records

// Invariants:
// - no chunk is empty, and none has more than `chunkLimit` rows
// - ids ascend within each chunk, and from each chunk to the next

/// Rows in ascending order of their ids, each id once.
///
/// The rows are stored in chunks, so a change moves the rows of one chunk only. If a copy of the
/// table exists, a change copies that chunk and the list of chunks.
package struct RowTable<Row: Identifiable & Equatable & Sendable>: Sendable
where Row.ID: Comparable {
    /// A chunk with this many rows is split before it takes another.
    private static var chunkLimit: Int { 128 }

    private var chunks: [[Row]] = []
    package private(set) var count: Int = 0

    package init() {}

    /// The row with `id`.
    package subscript(id: Row.ID) -> Row? { find(id).map { chunks[$0.chunk][$0.offset] } }

    /// Traps when the id is there already.
    mutating func insert(_ row: Row) {
        var target: Index = partitionPoint { $0 < row.id }
        guard target != endIndex else { return appendLast(row) }
        precondition(chunks[target.chunk][target.offset].id != row.id, "an id twice")
        if chunks[target.chunk].count == Self.chunkLimit {
            let half: Int = Self.chunkLimit / 2
            let upper: [Row] = Array(chunks[target.chunk][half...])
            chunks[target.chunk].removeLast(upper.count)
            chunks.insert(upper, at: target.chunk + 1)
            if target.offset >= half {
                target = Index(chunk: target.chunk + 1, offset: target.offset - half)
            }
        }
        chunks[target.chunk].insert(row, at: target.offset)
        count += 1
    }

    private mutating func appendLast(_ row: Row) {
        if chunks.last?.count ?? Self.chunkLimit == Self.chunkLimit { chunks.append([]) }
        chunks[chunks.count - 1].append(row)
        count += 1
    }

    /// Changes the row with `id`, if there is one. The id must stay.
    mutating func update(_ id: Row.ID, _ change: (inout Row) -> Void) {
        guard let found = find(id) else { return }
        change(&chunks[found.chunk][found.offset])
    }

    /// Changes all rows, in their order.
    mutating func updateAll<Failure: Error>(
        _ change: (inout Row) throws(Failure) -> Void
    ) throws(Failure) {
        for chunk in chunks.indices {
            for offset in chunks[chunk].indices { try change(&chunks[chunk][offset]) }
        }
    }

    @discardableResult
    mutating func remove(_ id: Row.ID) -> Row? {
        guard let found = find(id) else { return nil }
        let row: Row = chunks[found.chunk].remove(at: found.offset)
        if chunks[found.chunk].isEmpty { chunks.remove(at: found.chunk) }
        count -= 1
        return row
    }

    private func find(_ id: Row.ID) -> Index? {
        let found: Index = partitionPoint { $0 < id }
        return found != endIndex && chunks[found.chunk][found.offset].id == id ? found : nil
    }

    /// The first row for which `isBefore` is false. It must be false for all later rows too.
    func partitionPoint(_ isBefore: (Row.ID) -> Bool) -> Index {
        let chunk: Int = chunks.partitionPoint { isBefore($0[$0.count - 1].id) }
        guard chunk < chunks.count else { return endIndex }
        return Index(chunk: chunk, offset: chunks[chunk].partitionPoint { isBefore($0.id) })
    }

    /// Reads the rows that `append` wrote; a defect where they are not in order.
    init(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>,
        _ read: (inout ByteCursor, Span<UInt8>) throws(ByteDefect) -> Row
    ) throws(ByteDefect) {
        var previous: Row.ID?
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let row: Row = try read(&cursor, bytes)
            if let previous, row.id <= previous { throw ByteDefect(offset: cursor.offset) }
            previous = row.id
            appendLast(row)
        }
    }

    func append(to bytes: inout [UInt8], _ write: (Row, inout [UInt8]) -> Void) {
        bytes.append(littleEndian: UInt32(count))
        for row in self { write(row, &bytes) }
    }
}

extension RowTable: BidirectionalCollection {
    package typealias Element = Row

    package struct Index: Comparable, Sendable {
        fileprivate let chunk: Int
        fileprivate let offset: Int

        package static func < (left: Index, right: Index) -> Bool {
            (left.chunk, left.offset) < (right.chunk, right.offset)
        }
    }

    package var startIndex: Index { Index(chunk: 0, offset: 0) }
    package var endIndex: Index { Index(chunk: chunks.count, offset: 0) }

    package subscript(position: Index) -> Row { chunks[position.chunk][position.offset] }

    package func index(after position: Index) -> Index {
        position.offset + 1 < chunks[position.chunk].count
            ? Index(chunk: position.chunk, offset: position.offset + 1)
            : Index(chunk: position.chunk + 1, offset: 0)
    }

    package func index(before position: Index) -> Index {
        position.offset > 0
            ? Index(chunk: position.chunk, offset: position.offset - 1)
            : Index(chunk: position.chunk - 1, offset: chunks[position.chunk - 1].count - 1)
    }

    /// Counts whole chunks without visiting their rows.
    package func distance(from start: Index, to end: Index) -> Int {
        guard start <= end else { return -distance(from: end, to: start) }
        return chunks[start.chunk..<end.chunk].reduce(end.offset - start.offset) { $0 + $1.count }
    }
}

extension RowTable: Equatable, ExpressibleByArrayLiteral {
    /// Tables with the same rows are equal, wherever their chunks end.
    package static func == (left: RowTable, right: RowTable) -> Bool {
        left.count == right.count && left.elementsEqual(right)
    }

    package init(arrayLiteral rows: Row...) {
        self.init()
        for row in rows { insert(row) }
    }
}
