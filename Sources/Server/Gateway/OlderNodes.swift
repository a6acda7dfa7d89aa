import ClusterClient
import Gateway
import PeerWire
import Records

// Reads while the leader runs the last release. Goes with the nodes that know no slices.

extension GatewayServer {
    /// The node that is to answer has no words for what is asked.
    func deliverUnspoken(_ connection: ClientConnection, now: Instant) {
        let node: String =
            cluster.leader == nil
            ? "No node leads, and the one with the newest events" : "The node that leads"
        var unknown: String = "this query or these filters"
        if case .index(let search) = connection.exchange, !search.newerParameters.isEmpty {
            unknown = search.newerParameters.joined(separator: ", ")
        }
        let refusal = Refusal(
            .notReady, "\(node) runs an older release, which does not know \(unknown): upgrade it.")
        switch connection.exchange {
        case .index(var search):
            guard search.fallBack() else { return failIndex(connection, refusal, now: now) }
            beginIndex(search, connection, now: now)
        case .replay: advanceReplay(.sliceUnsupported(refusal), connection, now: now)
        case .period: breakOff(connection, refusal, hasBegun: false, now: now)
        case .quotes: refuse(refusal, on: .native, connection, now: now)
        case .none, .directory, .thread, .event, .read, .command, .cluster, .bulk, .position,
            .proof:
            log.write(.error, "an older node for a request that reads no slice")
        }
    }
}
