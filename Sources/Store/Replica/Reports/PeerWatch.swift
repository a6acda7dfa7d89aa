import Consensus
import PeerWire
import Records

/// When each peer was last heard, and since when nothing has advanced. It is only reported;
/// nothing is decided by it.
///
/// Every release sends `nodeHealth` to all peers once a second, so followers hear each other too.
struct PeerWatch {
    /// A counter that should rise, and since when it has had this value.
    private struct Mark {
        let value: UInt64
        let since: Instant

        /// The mark of a counter that is at `value` now.
        static func at(_ value: UInt64, after earlier: Mark?, now: Instant) -> Mark {
            if let earlier, earlier.value == value {
                earlier
            } else {
                Mark(value: value, since: now)
            }
        }
    }

    private let startedAt: Instant
    private var heard: [(id: NodeID, at: Instant)] = []
    /// Followers that lack entries, while this node leads.
    private var lagging: [(id: NodeID, match: Mark)] = []
    private var transfer: Mark?

    init(now: Instant) { startedAt = now }

    /// A frame came from the peer.
    mutating func note(_ peer: NodeID, now: Instant) {
        if let index = heard.firstIndex(where: { $0.id == peer }) {
            heard[index].at = now
        } else {
            heard.append((peer, now))
        }
    }

    /// Samples progress, and forgets nodes that are no members. Called at least once a second.
    mutating func sample(_ log: ReplicatedLog, transfer progress: Takeover?, now: Instant) {
        heard.removeAll { log.memberRow($0.id) == nil }
        transfer = progress.map { .at($0.fetchedBytes, after: transfer, now: now) }
        let last = log.consensus.lastPosition.index
        let followers = log.consensus.role == .leader ? log.consensus.progress : []
        lagging = followers.filter { $0.matchIndex < last }.map { follower in
            let earlier = lagging.first { $0.id == follower.id }?.match
            return (follower.id, .at(follower.matchIndex.value, after: earlier, now: now))
        }
    }

    func report(_ log: ReplicatedLog, now: Instant) -> Connectivity {
        func milliseconds(since time: Instant) -> UInt32 {
            UInt32(clamping: now.nanoseconds(since: time) / 1_000_000)
        }
        let peers = log.peers.map { id in
            let match = log.consensus.progress.first { $0.id == id }?.matchIndex.value
            let stall = lagging.first { $0.id == id && $0.match.value == match }
            return Connectivity.Peer(
                id: id,
                silentMilliseconds: heard.first { $0.id == id }.map { milliseconds(since: $0.at) }
                    ?? .max,
                stalledMilliseconds: stall.map { milliseconds(since: $0.match.since) } ?? 0)
        }
        var report = Connectivity(
            uptimeMilliseconds: now.nanoseconds(since: startedAt) / 1_000_000, peers: peers)
        report.isChangingMembers = !log.changes.unapplied.isEmpty
        report.transferStalledMilliseconds = transfer.map { milliseconds(since: $0.since) } ?? 0
        return report
    }
}
