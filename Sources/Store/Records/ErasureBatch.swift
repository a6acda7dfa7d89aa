import Bytes

/// An order to erase many unique_ids, from `LogRules.v4` on. It goes from a gateway to the leader,
/// who proposes an ERASE entry with its own record for each of them.
///
/// So verifiers, sinks and restores know nothing of batches. The price is about 400 bytes of log for
/// each id, which outweighs small events. A batch is not atomic. Its entries keep no result for
/// retries, because ten batches would displace those of all other commands.
package struct ErasureBatch: Equatable, Sendable {
    /// Ids in a batch of erasures. More are refused.
    package static let limit: Int = 1_000
    /// Marks of one order, which the leader closes in one step.
    package static let markLimit: Int = 100
    /// Bytes of its reason, which every entry repeats. A longer one is malformed.
    package static let reasonBytes: Int = 1_000
    /// The request that its entries name. It stands for none, and so they take no room among the
    /// results that are kept for retries: erasing a unique_id again changes nothing anyway.
    package static let request: Identifier = .init(high: 0, low: 0)

    package let uniqueIDs: [[UInt8]]
    package let reason: String
    /// If set, `uniqueIDs` holds marks, and the sender has found no event with one of them before
    /// this sequence. The leader cannot look up a mark, so it closes them only while its log ends there.
    package let checkedEnd: Sequence?

    package init(uniqueIDs: [[UInt8]], reason: String, checkedEnd: Sequence? = nil) {
        self.checkedEnd = checkedEnd
        self.uniqueIDs = uniqueIDs
        self.reason = reason
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>, hasMarks: Bool) throws(ByteDefect) {
        checkedEnd = hasMarks ? Sequence(try cursor.integer(bytes)) : nil
        let lengths = hasMarks ? Digest.byteCount...Digest.byteCount : 1...Limits.shortStringBytes
        let count: UInt32 = try cursor.integer(bytes)
        guard count > 0, count <= (hasMarks ? Self.markLimit : Self.limit) else {
            throw ByteDefect(offset: cursor.offset - 4)
        }
        var uniqueIDs: [[UInt8]] = []
        for _ in 0..<count {
            let range: Range<Int> = try cursor.counted(bytes)
            guard lengths.contains(range.count) else {
                throw ByteDefect(offset: range.lowerBound)
            }
            uniqueIDs.append(bytes.copy(range))
        }
        self.uniqueIDs = uniqueIDs
        reason = try cursor.text(bytes)
        guard reason.utf8.count <= Self.reasonBytes else { throw ByteDefect(offset: cursor.offset) }
    }

    func append(to bytes: inout [UInt8]) {
        if let checkedEnd { bytes.append(littleEndian: checkedEnd.value) }
        bytes.append(littleEndian: UInt32(uniqueIDs.count))
        for uniqueID in uniqueIDs { bytes.append(counted: uniqueID) }
        bytes.append(counted: reason)
    }
}
