import Consensus
package import PeerWire
package import Records
package import SegmentLog
package import Transparency

/// What a node does in the place of running while it lacks something that its start needs: it asks its
/// peers, and answers what they ask. See `StartTailRepair`, `StartSegmentRepair` and `StartLogReplacement`.
package protocol StartRepair {
    /// When `endTurn` has something to do.
    var deadline: Instant { get }
    /// The first entry that is not whole here.
    var firstLacking: LogIndex { get }

    /// A frame from another node, which introduced itself with `hello`.
    mutating func receive(
        _ kind: FrameKind, _ payload: Range<Int>, in bytes: Span<UInt8>, from hello: Handshake,
        now: Instant, into outcome: inout RepairOutcome)

    /// Some bytes of an answer have arrived from `peer`, which therefore gets more time.
    mutating func receiving(from peer: NodeID, now: Instant)

    mutating func endTurn(now: Instant, into outcome: inout RepairOutcome)
}

/// What happened, for the node's log.
package enum RepairNotice: Equatable, Sendable {
    /// Nobody gave the entry, and it may have been committed.
    case lacking(LogIndex, of: FaultyTail)
    /// The entry and all behind it were never committed.
    case discarded(from: LogIndex)
    /// Nobody gave a piece of the segment in this file.
    case segmentLacking(String)
    /// The first event of this log that is not the majority's.
    case differs(DifferenceSearch.Difference)
    /// All that differed in the log that is given up.
    case replaced(Alterations)
    case fetchedWrong(NodeID)
    case peerRefused(NodeID, String)
}

/// What the driver of a repair must do after a turn.
package struct RepairOutcome {
    package var frames: [Turn.Frames] = []
    package var notices: [RepairNotice] = []
    /// Entries that came from peers.
    package var fetchedCount = 0
    /// Chunks of segments that did.
    package var fetchedChunkCount = 0
    /// Nothing is lacking any more: the node starts again.
    package var isMended = false
    /// The repair would drop committed entries. The driver sets the log aside, removes the
    /// `CommitMark`, and starts again.
    package var needsSetAside: Bool = false
    package var failure: RecoveryFailure?

    package init() {}

    /// Empties it but for the counts.
    package mutating func clear() {
        frames.removeAll(keepingCapacity: true)
        notices.removeAll(keepingCapacity: true)
        isMended = false
        needsSetAside = false
        failure = nil
    }

    mutating func send(_ kind: FrameKind, to peer: NodeID, _ write: (inout [UInt8]) -> Void) {
        append(to: peer) { Frame.append(kind, to: &$0, write) }
    }

    mutating func append(to peer: NodeID, _ write: (inout [UInt8]) -> Void) {
        var bytes: [UInt8] = []
        write(&bytes)
        frames.append(Turn.Frames(destination: .peer(peer), bytes: bytes))
    }
}
