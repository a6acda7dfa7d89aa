import Bytes
import Records

// Nodes drop the index rows of expired events at different moments. Once that can happen, no result of
// an entry depends on which rows this node has: the leader has decided, and the entry says it.
//
// - A revision is accepted even if it does not follow this node's newest row.
// - The leader lists an id's events in the ERASE entry. Beyond 100,000 the rest comes from the index,
//   so it waits for a moment between steps.
// - While the leader lacks a finished compaction, a duplicate from before the time bound gets
//   `not-ready`.
//
// If lost outputs undo an expiry, an id that was posted again meanwhile has two revisions 1.
//
// Expiry does not change the state tables. They name a unique_id only while it is held or an alert
// needs it, and it leaves the disk with the second SEAL after that. They grow for good with each erased
// id, and by 40 bytes for adding or removing a hold.

extension Ledger {
    private static let expiryTag: UInt8 = StateSection.expiry.rawValue

    /// Whether this node's index, or that of a leader, may lack expired rows.
    package var mayLackRows: Bool { expiryBound != nil || startedAfterExpiry }

    mutating func raiseExpiryBound(for order: CompactionOrder, at time: Timestamp) {
        if order.policy == .dropDamaged { expiryBound = time }
        guard order.policy == .expire else { return }
        let bounds: [Timestamp] = order.applications.map { $0.bound(at: time).timeBound }
        expiryBound = (bounds + [order.timeBound(at: time), expiryBound].compactMap { $0 }).max()
    }

    /// Adds nothing to the state of a log that had no expiry.
    func appendExpirySection(to bytes: inout [UInt8]) {
        guard let expiryBound else { return }
        bytes.append(Self.expiryTag)
        bytes.append(littleEndian: expiryBound.microseconds)
    }

    mutating func readExpirySection(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.expiryTag else { return }
        _ = try cursor.take(1)
        expiryBound = Timestamp(microseconds: try cursor.integer(bytes))
    }
}
