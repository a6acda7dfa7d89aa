import ClusterClient
import Gateway
import PeerWire
import Records

/// Connects the loop's `TailReader`s to the cluster and to the connections that follow.
final class SharedReads: BackgroundWork {
    /// One that reads from the leader, and one for readers with `stale=true`.
    private var tails: [TailReader] = [
        TailReader(exchange: ExchangeID(0, of: .tail), isStale: false),
        TailReader(exchange: ExchangeID(1, of: .tail), isStale: true),
    ]

    var owner: ExchangeID.Owner? { .tail }

    func has(_ exchange: ExchangeID) -> Bool { tails.contains { $0.has(exchange) } }

    func progress(of exchange: ExchangeID) -> ReadInput? {
        tails[0].progress(of: exchange) ?? tails[1].progress(of: exchange)
    }

    /// True if a tail takes over the query that the connection's reader has just made.
    func join(_ connection: ClientConnection, _ loop: GatewayServer, now: Instant) -> Bool {
        guard let follower = connection.read?.reader?.follower else { return false }
        loop.features.schedule.wake()
        return tails[follower.isStale ? 1 : 0].join(
            follower, as: connection.exchangeID, loop.readerContext(now: now), loop.core.state)
    }

    func leave(_ exchange: ExchangeID) {
        for index in tails.indices { tails[index].leave(exchange) }
    }

    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant) {
        let index = Int(result.exchange.value)
        switch result {
        case .slice(_, let slice): tails[index].take(slice, now: now, loop.core.state)
        case .noRows: tails[index].timeOut(leaderEnd: loop.leaderStatus?.nextSequence)
        default: tails[index].pause(now: now)
        }
    }

    func deadline(_ loop: GatewayServer, now: Instant) -> Instant? {
        tails.contains { $0.hasWork } && !loop.awaitsNewStatus(now: now) ? now : nil
    }

    func idleUntil(_ loop: GatewayServer) -> Instant {
        tails[0].isUnused && tails[1].isUnused ? .never : .zero
    }

    func advance(_ loop: GatewayServer, now: Instant) {
        for index in tails.indices where !tails[index].isUnused && !loop.awaitsNewStatus(now: now) {
            var actions: [TailReader.Action] = []
            tails[index].advance(
                loop.readerContext(now: now), loop.core.state,
                erasedThrough: loop.cluster.erasedThrough,
                into: &actions)
            for action in actions { perform(action, loop, now: now) }
        }
    }

    private func perform(_ action: TailReader.Action, _ loop: GatewayServer, now: Instant) {
        switch action {
        case .query(let exchange, let consistency, let request):
            if let connection = loop.connection(exchange) {
                // It reads alone, so the sweep has to look after it again.
                loop.queue(connection)
            } else if exchange.owner != .tail {
                return
            }
            loop.cluster.query(consistency, .slice(request), exchange: exchange, now: now)
        case .input(let exchange, let input):
            guard let connection = loop.connection(exchange) else { return }
            loop.advanceStream(input, connection, now: now)
            loop.queue(connection)
        }
    }
}
