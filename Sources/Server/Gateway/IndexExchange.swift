import ClusterClient
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records

// The index of events: one slice of the log after the other, until the search has enough.

extension GatewayServer {
    func beginIndex(_ search: SearchRun, _ connection: ClientConnection, now: Instant) {
        begin(.index(search), connection)
        // A cursor at the end of its stretch leaves nothing to read.
        goOn(search, connection, now: now)
    }

    private func goOn(_ search: SearchRun, _ connection: ClientConnection, now: Instant) {
        guard search.isOver else {
            return cluster.query(
                search.known.map { .after($0) } ?? .linearizable, search.question,
                exchange: connection.exchangeID, now: now)
        }
        metrics.indexPages += UInt64(search.sliceCount)
        respond(
            SearchResponse.response(search, requestID: connection.requestID, now: now, core.state),
            on: connection, now: now)
    }

    func continueIndex(
        _ head: RowsHead, _ rows: [UInt8], _ connection: ClientConnection, now: Instant,
        take: (inout SearchRun) -> Bool
    ) {
        guard var search = connection.takeSearch() else { return }
        if head.outcome != .found {
            let text = String(decoding: rows, as: UTF8.self)
            refuse(
                Refusal(.applicationCrash, "What is stored there is damaged: \(text)"),
                on: search.surface, connection, now: now)
        } else if take(&search) {
            search.end(by: now)
            connection.exchange = .index(search)
            let exchange = connection.exchangeID
            countHeld(connection, now: now)
            // It may have been the one that had to make room.
            guard connection.exchangeID == exchange, case .index = connection.exchange else {
                return
            }
            goOn(search, connection, now: now)
        } else {
            respond(
                SearchResponse.foreignCursor(requestID: connection.requestID, core.state),
                on: connection, now: now)
        }
    }

    func failIndex(
        _ connection: ClientConnection, _ refusal: Refusal = Refusal(.notReady), now: Instant
    ) {
        var surface = Route.Surface.compatible
        if case .index(let search) = connection.exchange { surface = search.surface }
        refuse(refusal, on: surface, connection, now: now)
    }
}
