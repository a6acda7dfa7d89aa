package import ClusterClient
import PeerWire
package import Records

/// The connectivity between nodes, and the losses that the cluster survives, from the statuses that
/// a gateway has.
///
/// nil always means unknown: the node is not heard, or has just started.
package struct ClusterTopology {
    /// Peers send a frame every second. After this long without one, a link counts as down.
    static let silenceMilliseconds: UInt32 = 3_000
    /// A lagging node that acknowledges nothing for this long is stalled.
    static let stallMilliseconds: UInt32 = 5_000
    /// The same for an archive transfer, which pauses to verify what it has fetched.
    static let transferStallMilliseconds: UInt32 = 30_000

    private let statuses: [NodeStatus]
    /// The leader of the highest term among the nodes that the gateway hears.
    let leader: NodeStatus?
    /// The leader's members; without one, the newest that a node has applied.
    let members: [NodeStatus.Member]

    package init(_ nodes: [ClusterClient.Node]) {
        statuses = nodes.compactMap(\.status)
        leader = statuses.filter { $0.role == .leader }.max { $0.term < $1.term }
        members = (leader ?? statuses.max { $0.membersIndex < $1.membersIndex })?.members ?? []
    }

    private func status(_ id: NodeID) -> NodeStatus? { statuses.first { $0.node == id } }

    // MARK: Leader

    /// A leader that other nodes hear and this gateway does not.
    package var unreachedLeader: NodeID? {
        let following = statuses.filter {
            $0.leader != nil && $0.heardMilliseconds < Self.silenceMilliseconds
        }
        guard let id = following.max(by: { $0.term < $1.term })?.leader, status(id) == nil
        else { return nil }
        return id
    }

    /// Whether the leader gets responses from the member.
    func answersLeader(_ id: NodeID) -> Bool? {
        leader?.members.first { $0.id == id }?.isReachable
    }

    // MARK: Links

    /// Whether frames of `sender` arrive at `receiver`.
    func hears(_ receiver: NodeID, _ sender: NodeID) -> Bool? {
        guard let peer = status(receiver)?.connectivity?.peers.first(where: { $0.id == sender })
        else { return inferredHearing(receiver, sender) }
        if peer.silentMilliseconds < Self.silenceMilliseconds { return true }
        return hasJustStarted(receiver) || hasJustStarted(sender) ? nil : false
    }

    /// Infers a link to or from the leader from replication, if the receiver does not report its
    /// links.
    private func inferredHearing(_ receiver: NodeID, _ sender: NodeID) -> Bool? {
        if receiver == leader?.node {
            if answersLeader(sender) == true { return true }
            return hears(sender, receiver) == true ? false : nil
        }
        guard sender == (leader?.node ?? unreachedLeader) else { return nil }
        if answersLeader(receiver) == true { return true }
        return status(receiver).map {
            $0.leader == sender && $0.heardMilliseconds < Self.silenceMilliseconds
        }
    }

    /// The milliseconds since the gateway or any node that it reaches last heard this node.
    func silence(of node: ClusterClient.Node, now: Instant) -> UInt64? {
        let peers = statuses.flatMap { $0.connectivity?.peers ?? [] }
        let heard = peers.filter { $0.id == node.id && $0.silentMilliseconds < .max }
        let own = node.heardAt.map { now.nanoseconds(since: $0) / 1_000_000 }
        return (heard.map { UInt64($0.silentMilliseconds) } + [own].compactMap(\.self)).min()
    }

    private func hasJustStarted(_ id: NodeID) -> Bool {
        status(id)?.connectivity.map { $0.uptimeMilliseconds < Self.silenceMilliseconds } ?? false
    }

    /// Whether the link works in both directions.
    private func isLinked(_ first: NodeID, _ second: NodeID) -> Bool? {
        if first == leader?.node { return answersLeader(second) }
        if second == leader?.node { return answersLeader(first) }
        let directions = [hears(first, second), hears(second, first)]
        if directions.contains(false) { return false }
        return directions.contains(nil) ? nil : true
    }

    // MARK: Progress

    /// How long the node has lagged without progress; 0 if it does not lag.
    func stalledMilliseconds(_ id: NodeID) -> UInt32? {
        if let own = status(id), own.storage.takeover != nil {
            return own.connectivity?.transferStalledMilliseconds
        }
        guard let report = leader?.connectivity else { return nil }
        return report.peers.first { $0.id == id }?.stalledMilliseconds ?? 0
    }

    func isStalled(_ id: NodeID) -> Bool? {
        let isTransferring = status(id)?.storage.takeover != nil
        let limit = isTransferring ? Self.transferStallMilliseconds : Self.stallMilliseconds
        return stalledMilliseconds(id).map { $0 >= limit }
    }

    // MARK: Losses

    private var voters: [NodeID] { members.filter { $0.role == .voter }.map(\.id) }

    /// Voters whose loss is known to stop the cluster, and whether it survives the loss of any one.
    var tolerance: (critical: [NodeID], survives: Bool?) {
        guard leader != nil else { return ([], nil) }
        let able = voters.filter(canStoreEvents)
        let critical = voters.filter { lost in
            !hasMajority(among: able.filter { $0 != lost }, unknownLinksWork: true)
        }
        guard critical.isEmpty else { return (critical, false) }
        let isChecked = voters.allSatisfy { lost in
            let known = able.filter { $0 != lost && status($0) != nil }
            return hasMajority(among: known, unknownLinksWork: false)
        }
        return ([], isChecked ? true : nil)
    }

    /// False if something is known to keep the voter from acknowledging new events.
    private func canStoreEvents(_ id: NodeID) -> Bool {
        if members.contains(where: { $0.id == id && $0.isDistrusted }) { return false }
        guard answersLeader(id) != true || isStalled(id) != true else { return false }
        guard let storage = status(id)?.storage else {
            return statuses.contains { hears($0.node, id) == true }
        }
        return !storage.disk.isLow && storage.takeover == nil
    }

    /// Whether one of these voters has links to enough of the others to lead. One that does not
    /// answer the leader may lack entries, and then gets no majority of votes.
    private func hasMajority(among remaining: [NodeID], unknownLinksWork: Bool) -> Bool {
        let needed = voters.count / 2 + 1
        let candidates = remaining.filter { $0 == leader?.node || answersLeader($0) != false }
        return candidates.contains { candidate in
            remaining.count { $0 == candidate || isLinked(candidate, $0) ?? unknownLinksWork }
                >= needed
        }
    }
}
