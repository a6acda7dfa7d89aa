import Bytes

/// An order to erase many unique_ids, from `LogRules.v4` on. It goes from a gateway to the leader,
/// who proposes an ERASE entry with its own record for each of them.
package struct ErasureBatch: Equatable, Sendable {
    /// Unique_ids of one order. More are refused.
    package static let limit: Int = 1_000
    /// Bytes of its reason, which every entry repeats. A longer one is malformed.
    package static let reasonBytes: Int = 1_000
    /// The request that its entries name. It stands for none, and so they take no room among the
    /// results that are kept for retries: erasing a unique_id again changes nothing anyway.
    package static let request: Identifier = .init(high: 0, low: 0)

    package let uniqueIDs: [[UInt8]]
    package let reason: String

    package init(uniqueIDs: [[UInt8]], reason: String) {
        self.uniqueIDs = uniqueIDs
        self.reason = reason
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let count: UInt32 = try cursor.integer(bytes)
        guard count > 0, count <= Self.limit else { throw ByteDefect(offset: cursor.offset - 4) }
        var uniqueIDs: [[UInt8]] = []
        for _ in 0..<count {
            let range: Range<Int> = try cursor.counted(bytes)
            guard (1...Limits.shortStringBytes).contains(range.count) else {
                throw ByteDefect(offset: range.lowerBound)
            }
            uniqueIDs.append(bytes.copy(range))
        }
        self.uniqueIDs = uniqueIDs
        reason = try cursor.text(bytes)
        guard reason.utf8.count <= Self.reasonBytes else { throw ByteDefect(offset: cursor.offset) }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(uniqueIDs.count))
        for uniqueID in uniqueIDs { bytes.append(counted: uniqueID) }
        bytes.append(counted: reason)
    }
}
