package import Consensus
package import Ledger
package import Maintenance
package import PeerWire
package import Reading
package import Records
package import SegmentLog

/// Whom frames are for.
package enum Destination: Equatable, Sendable {
    case peer(NodeID)
    case client(ClientID)
}

/// Why a node cannot go on; it stops and says so, and is not started again by itself.
package enum ReplicaFailure: Error, Sendable {
    /// An entry does not follow the log that it matches.
    case chain(LogPosition)
    /// An entry cannot be what the log says.
    case ledger(String)
    /// A file of this node cannot be read, or is damaged.
    case unreadable(ReadFailure)
    /// What this node stored is not what it should be, or not there.
    case storage(String)
    /// A table of the index is damaged. It was removed; the next start builds it again.
    case index(String)
    /// A later release wrote what this one does not know.
    case newer(String)
}

extension ReplicaFailure: CustomStringConvertible {
    package var description: String {
        switch self {
        case .chain(let position): "entry \(position) does not follow the log that it matches"
        case .ledger(let text), .storage(let text), .index(let text): text
        case .unreadable(let failure): "\(failure)"
        case .newer(let text):
            text + ": a later release wrote it, and nothing was changed. Start the node with that "
                + "release"
        }
    }
}

/// What happened, for the node's log.
package enum ReplicaNotice: Equatable, Sendable {
    case standing(Standing)
    case serving(Term)
    /// A follower lacks entries that are in the archive only.
    case followerNeedsInstall(NodeID)
    /// This node does, and begins to fetch them.
    case needsInstall(InstallHint)
    case handsOver(to: NodeID)
    /// The handover that has just begun is this leader's own decision.
    case yields(to: NodeID, HandoverReason)
    /// These voters' clocks differ from this leader's, and no majority supports it.
    case leadsWithDisputedClock(by: [NodeID])
    case transferAbandoned(to: NodeID)
    case truncated(from: LogIndex)
    case sealed(LogIndex)
    case archived(through: LogIndex)
    /// This node made its outputs; the text says what became of the events.
    case compacted(LogIndex, String)
    /// This node cannot make what the compaction asks for.
    case compactionFailed(LogIndex, String)
    /// No majority made the same files; everything stays as it was.
    case compactionAbandoned(LogIndex)
    /// No member had the outputs of the compactions after this entry.
    case compactionsUndone(after: LogIndex)
    /// A file of the archive was taken over from peers, or repaired by them.
    case fetched(file: String, byteCount: Int, of: Takeover?)
    /// A file of the archive is not what it should be: peers are asked for it.
    case damaged(file: String)
    /// The disk returned a new segment wrong. The old file stays, and the work is tried again.
    case miswritten(file: String)
    /// What the peer sent is not what was asked for.
    case fetchedWrong(NodeID)
    case peerRefused(NodeID, String)
    /// An entry that sets the members was put into the log.
    case membersChange(LogIndex)
    /// From that entry on the log has these rules.
    case rulesRaised(RulesInForce)
    /// Those rules have changed the permissions of a store of release 0.1.0.
    case ownersIntroduced
    /// A leader says that this node, or its disk, is no member; why.
    case retired(by: NodeID, String)
    /// The newest entry's time is so far ahead of this node's clock.
    case logAhead(microseconds: UInt64)
    /// Less is free than the watermark, or enough again.
    case diskLow(Bool, free: UInt64)
    /// The tree over that many events has another root than this peer says, or than the log (nil).
    case treeDiffers(from: NodeID?, size: UInt64)
    case integrity(IntegrityNotice)
    /// This peer signs checkpoints with another key.
    case logKeyDiffers(from: NodeID)
}

/// One turn of a node: the time that its inputs came at, and what the driver must do after it. In this
/// order: hand the tasks to the log writer, send the frames, run the reads.
package struct Turn {
    /// The driver sets both when a turn begins.
    package var now = Instant.zero
    package var wall = Timestamp.absent

    package struct Frames {
        package let destination: Destination
        package var bytes: [UInt8]
    }

    /// For the log writer, in order; then `written(_:)` with how many are done.
    package var tasks: [LogTask] = []
    package var frames: [Frames] = []
    package var reads: [ReadJob] = []
    /// For the maintainer, in order; then `maintained(_:)` with what came of each.
    package var maintenance: [MaintenanceTask] = []
    /// Answers to peers, for a reader to read.
    package var fetches: [FetchJob] = []
    /// The log on the disk is another one now: the driver opens everything anew.
    package var wantsReopening = false
    package var notices: [ReplicaNotice] = []
    /// There is more to do at once: begin another turn without waiting.
    package var wantsTurn = false
    /// Clients are to hear the status at once.
    var hasNews = false
    package var failure: ReplicaFailure?

    package init() {}

    /// Whether the driver has nothing to do.
    var isEmpty: Bool {
        tasks.isEmpty && frames.isEmpty && reads.isEmpty && maintenance.isEmpty && fetches.isEmpty
            && notices.isEmpty && !wantsReopening && !wantsTurn && !hasNews && failure == nil
    }

    /// Empties it for the next turn, and keeps time and memory.
    package mutating func clear() {
        tasks.removeAll(keepingCapacity: true)
        frames.removeAll(keepingCapacity: true)
        reads.removeAll(keepingCapacity: true)
        maintenance.removeAll(keepingCapacity: true)
        notices.removeAll(keepingCapacity: true)
        fetches.removeAll(keepingCapacity: true)
        wantsTurn = false
        hasNews = false
        wantsReopening = false
        failure = nil
    }

    /// Lets `write` append frames for `destination`.
    mutating func send(to destination: Destination, _ write: (inout [UInt8]) -> Void) {
        if frames.last?.destination == destination {
            write(&frames[frames.count - 1].bytes)
        } else {
            var bytes: [UInt8] = []
            bytes.reserveCapacity(256)
            write(&bytes)
            frames.append(Frames(destination: destination, bytes: bytes))
        }
    }
}
