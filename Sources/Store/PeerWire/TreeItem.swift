import Bytes
package import Records

/// An item that can be requested from the Merkle tree over all events.
package enum TreeItem: Equatable, Sendable {
    /// The newest signed checkpoint.
    case checkpoint
    /// The key that checkpoints are signed with, as others know it.
    case key
    /// The first hashes of a tile.
    case tile(level: UInt32, number: UInt64, width: UInt32)
    /// The leaf entries that the hashes of a tile of the lowest level are made of.
    case leafEntries(number: UInt64, width: UInt32)
    /// The proof that an event is in the newest checkpoint's tree.
    case inclusion(Sequence)
    /// The sequence of the first event that was recorded at that time or later.
    case moment(Timestamp)
    /// The proof that these events are in the newest checkpoint's tree, as far as that reaches.
    case run(from: Sequence, count: UInt32)
    /// The proof that the newest checkpoint continues the tree with so many leaves, and that
    /// checkpoint.
    case consistency(from: UInt64)
    /// The hashes that lead from an event to the root of the tree of this size.
    case inclusionPath(Sequence, size: UInt64)
    /// The size of the newest committed checkpoint, as 8 bytes. Only a leader responds, after a
    /// majority has confirmed that it leads.
    case checkpointSize
    /// Tells the leader that a request waits for the events so far to be signed. There is no response.
    /// Its kind is that of `checkpointSize`, so a leader of protocol 10 only responds in vain.
    case earlyCheckpoint
    /// Whether the log has an anchor of this holder, at this size or a larger one. If not, the leader
    /// proposes one and responds `damaged` until it is committed.
    case anchor(holder: UInt64, size: UInt64)

    /// Kind and numbers as they stand in a `Fetch`; nil for what cannot be.
    init?(kind: UInt8, _ index: UInt64, _ first: UInt32, _ second: UInt32) {
        let isTile = index < LogIndex.limit >> 8 && (1...256).contains(second)
        switch kind {
        case 9: self = .checkpoint
        case 10: self = .key
        case 11 where isTile: self = .tile(level: first, number: index, width: second)
        case 12 where isTile: self = .leafEntries(number: index, width: second)
        case 13 where index < LogIndex.limit: self = .inclusion(Sequence(index))
        case 14 where index < LogIndex.limit: self = .moment(Timestamp(microseconds: Int64(index)))
        case 15 where index < LogIndex.limit: self = .run(from: Sequence(index), count: first)
        case 16 where index < LogIndex.limit: self = .consistency(from: index)
        case 31: self = first == 1 ? .earlyCheckpoint : .checkpointSize
        case 30 where index < LogIndex.limit:
            self = .inclusionPath(Sequence(index), size: UInt64(second) << 32 | UInt64(first))
        case 40 where index < LogIndex.limit:
            self = .anchor(holder: UInt64(second) << 32 | UInt64(first), size: index)
        default: return nil
        }
    }

    var encoded: (kind: UInt8, LogIndex, UInt32, UInt32) {
        switch self {
        case .checkpoint: (9, .zero, 0, 0)
        case .key: (10, .zero, 0, 0)
        case .checkpointSize: (31, .zero, 0, 0)
        case .earlyCheckpoint: (31, .zero, 1, 0)
        case .tile(let level, let number, let width): (11, LogIndex(number), level, width)
        case .leafEntries(let number, let width): (12, LogIndex(number), 0, width)
        case .inclusion(let sequence): (13, LogIndex(sequence.value), 0, 0)
        case .moment(let time): (14, LogIndex(UInt64(max(0, time.microseconds))), 0, 0)
        case .run(let first, let count): (15, LogIndex(first.value), count, 0)
        case .consistency(let old): (16, LogIndex(old), 0, 0)
        case .inclusionPath(let sequence, let size):
            (30, LogIndex(sequence.value), UInt32(truncatingIfNeeded: size), UInt32(size >> 32))
        case .anchor(let holder, let size):
            (40, LogIndex(size), UInt32(truncatingIfNeeded: holder), UInt32(holder >> 32))
        }
    }
}

extension Fetched {
    /// The reply for an item of the tree that needs hashes of expired events. `minimumIndex`: tiles
    /// of level 0 and of entries exist from this leaf on.
    ///
    /// Gateways that do not know expiry ignore the bytes. They would take an absent consistency proof
    /// for a conflict with a witness, so that has the other outcome.
    package init(id: UInt64, expired item: TreeItem, minimumIndex: UInt64) {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: minimumIndex)
        var outcome: Outcome = .absent
        if case .consistency = item { outcome = .damaged }
        self.init(id: id, outcome: outcome, bytes: bytes)
    }

    /// The minimum index in a reply about the tree; nil unless the item has expired.
    package var minimumIndex: UInt64? {
        outcome != .found && bytes.count == 8 ? bytes.span.littleEndian(UInt64.self, at: 0) : nil
    }

    /// Whether a reply about the tree says that the item has expired.
    package var isExpired: Bool { minimumIndex != nil }
}
