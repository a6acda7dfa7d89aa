import Bytes
import Records

/// The distinct values of one attribute with their groups, in the order in which they first occurred.
package struct ValueGroups: Sendable {
    private struct Row {
        /// The end of the value in `text`. It begins where the previous one ends.
        let end: Int
        let group: Int
    }

    /// Distinct values of one attribute in a count. Further ones count only in the total.
    package static let valueLimit: Int = 100_000
    /// Bytes of the distinct values of one attribute in a count. Further ones count only in the total.
    package static let valueBytes: Int = 16 * 1_024 * 1_024
    private static let seed: RevisionKey.Seed = .init(0)

    /// Row indexes, keyed by the value's hash. A collision takes the next key.
    private var indexes: [UInt64: Int32] = [:]
    private var rows: [Row] = []
    /// All values, so that none needs an allocation.
    private var text: [UInt8] = []
    /// A value was left out because of `valueLimit` or `valueBytes`.
    package private(set) var hasOverflowed: Bool = false

    package var count: Int { rows.count }

    var heldBytes: Int {
        text.capacity + rows.capacity * MemoryLayout<Row>.stride + indexes.capacity * 16
    }

    package func value(at index: Int) -> ArraySlice<UInt8> { text[range(at: index)] }

    package func group(at index: Int) -> Int { rows[index].group }

    private func range(at index: Int) -> Range<Int> {
        (index == 0 ? 0 : rows[index - 1].end)..<rows[index].end
    }

    /// The value's group, which is added to `table` if it is new. nil if `isLimited` and it has no room.
    mutating func group(
        of value: Span<UInt8>, in table: inout SumTable, isLimited: Bool
    ) -> Int? {
        var key: UInt64 = RevisionKey(value, 0..<value.count, seed: Self.seed).low
        while let index = indexes[key] {
            if text.span.equals(value, in: range(at: Int(index))) { return rows[Int(index)].group }
            key &+= 1
        }
        if isLimited,
            rows.count >= Self.valueLimit || text.count + value.count > Self.valueBytes
        {
            hasOverflowed = true
            return nil
        }
        let group: Int = table.addGroup()
        indexes[key] = Int32(rows.count)
        text.append(value)
        rows.append(Row(end: text.count, group: group))
        return group
    }
}
