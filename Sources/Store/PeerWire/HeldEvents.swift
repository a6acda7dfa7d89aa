import Bytes
import Records

/// The leader's answer to which of some events are under a legal hold. Free events are left out.
package struct HeldEvents: Equatable, Sendable {
    package struct Row: Equatable, Sendable {
        package let uniqueID: [UInt8]
        /// Empty for a hold on the event itself, and for a case beyond the reader's reach.
        package let caseName: [UInt8]

        package init(uniqueID: [UInt8], caseName: [UInt8] = []) {
            self.uniqueID = uniqueID
            self.caseName = caseName
        }
    }

    package var held: [Row]
    /// Events that cannot be read, or that the reader does not reach.
    package var unchecked: [[UInt8]]

    package init(held: [Row] = [], unchecked: [[UInt8]] = []) {
        self.held = held
        self.unchecked = unchecked
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        held = []
        for id in try Self.readIDs(&cursor, bytes) {
            held.append(Row(uniqueID: id, caseName: try CaseHold.readName(&cursor, bytes)))
        }
        unchecked = try Self.readIDs(&cursor, bytes)
    }

    func append(to payload: inout [UInt8]) {
        Self.append(held.map(\.uniqueID), to: &payload)
        for row in held { payload.append(counted: row.caseName) }
        Self.append(unchecked, to: &payload)
    }

    /// A list has at most as many unique_ids as a batch of erasures.
    static func readIDs(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [[UInt8]] {
        let count: UInt32 = try cursor.integer(bytes)
        guard count <= ErasureBatch.limit else { throw ByteDefect(offset: cursor.offset - 4) }
        var ids: [[UInt8]] = []
        for _ in 0..<count {
            let range = try cursor.counted(bytes)
            guard (1...Limits.shortStringBytes).contains(range.count) else {
                throw ByteDefect(offset: range.lowerBound)
            }
            ids.append(bytes.copy(range))
        }
        return ids
    }

    static func append(_ ids: [[UInt8]], to payload: inout [UInt8]) {
        payload.append(littleEndian: UInt32(ids.count))
        for id in ids { payload.append(counted: id) }
    }
}
