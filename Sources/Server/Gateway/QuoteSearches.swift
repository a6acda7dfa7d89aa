import ClusterClient
import Gateway
import Linux
import PeerWire
import Records

// Requests that search the cluster's own records for a text, and erase them.

extension GatewayServer {
    func begin(_ search: QuoteSearch, _ connection: ClientConnection, now: Instant) {
        begin(.quotes(search), connection)
        cluster.query(
            .linearizable, .slice(search.question), exchange: connection.exchangeID, now: now)
    }

    func finish(
        _ search: QuoteSearch, _ slice: Slice, _ connection: ClientConnection, now: Instant
    ) {
        guard reauthorize(connection, now: now) else { return }
        guard slice.head.outcome == .found else {
            let damage = String(decoding: slice.rows, as: UTF8.self)
            let refusal = Refusal(
                .applicationCrash, "What is stored there is damaged: \(damage)")
            return refuse(refusal, on: .native, connection, now: now)
        }
        carryOut(search.plan(after: slice, core.state), connection, now: now)
    }
}
