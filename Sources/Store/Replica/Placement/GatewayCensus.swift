import PeerWire
import Records

// Invariants:
// - a gateway counts once, however many loops and connections it has
// - it counts only while each of its loops is heard here. A loop reports only to nodes that it
//   hears, so the links then work in both directions

/// Counts the gateways that reach this node.
///
/// Nodes compare counts, because a faulty host's own gateway still reaches its node. All loops must be
/// heard, because a large post stalls the link of one loop, whose clients cannot change to another. The
/// reports are under 50 bytes, so they pass a line that loses large packets.
struct GatewayCensus {
    /// A connection that is silent for longer does not count.
    static let silenceNanoseconds: UInt64 = 4 * GatewayPresence.periodNanoseconds
    /// Nor does one that has worked for less: it may stall at its first large frame, each time.
    static let trialNanoseconds: UInt64 = GatewayPresence.periodNanoseconds / 2

    private struct Link {
        let client: ClientID
        let presence: GatewayPresence
        let firstHeard: Instant
        var lastHeard: Instant

        func works(now: Instant) -> Bool {
            lastHeard.nanoseconds(since: firstHeard) >= GatewayCensus.trialNanoseconds
                && now.nanoseconds(since: lastHeard) <= GatewayCensus.silenceNanoseconds
        }
    }

    /// At most one for each open connection.
    private var links: [Link] = []

    mutating func note(_ presence: GatewayPresence, from client: ClientID, now: Instant) {
        guard !links.contains(where: { $0.client == client }) else {
            return heard(client, now: now)
        }
        links.append(Link(client: client, presence: presence, firstHeard: now, lastHeard: now))
    }

    /// Events count as a sign of life too: on a slow line, reports queue up after them.
    mutating func heard(_ client: ClientID, now: Instant) {
        guard let index = links.firstIndex(where: { $0.client == client }) else { return }
        links[index].lastHeard = now
    }

    mutating func forget(_ client: ClientID) { links.removeAll { $0.client == client } }

    func count(now: Instant) -> Int {
        var loops: [Identifier: Set<UInt16>] = [:]
        var complete: Set<Identifier> = []
        for link in links where link.works(now: now) {
            let presence: GatewayPresence = link.presence
            loops[presence.gateway, default: []].insert(presence.loop)
            if loops[presence.gateway]?.count == Int(presence.loopCount) {
                complete.insert(presence.gateway)
            }
        }
        return complete.count
    }
}
