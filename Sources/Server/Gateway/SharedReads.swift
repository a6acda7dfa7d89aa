import ClusterClient
import Gateway
import Linux
import PeerWire
import Records

// Connects the loop's `TailReader`s to the cluster and to the connections that follow.

extension GatewayServer {
    /// Stands in a tail's `ExchangeID` where that of a request has its slot.
    private static let tailMark: UInt64 = .init(UInt32.max - 2)

    /// One that reads from the leader, and one for readers with `stale=true`.
    static func makeTails() -> [TailReader] {
        [
            TailReader(exchange: ExchangeID(tailMark), isStale: false),
            TailReader(exchange: ExchangeID(1 << 32 | tailMark), isStale: true),
        ]
    }

    private func tailIndex(of exchange: ExchangeID) -> Int? {
        tails.firstIndex { $0.exchange == exchange }
    }

    /// True if a tail takes over the query that the connection's replay has just made.
    func joinTail(_ connection: ClientConnection, now: Instant) -> Bool {
        guard case .replay(let replay) = connection.exchange, let follower = replay.value.follower
        else { return false }
        return tails[follower.isStale ? 1 : 0].join(
            follower, as: connection.exchangeID, replayContext(now: now), core.state)
    }

    /// Nobody waits for the connection's reads any more.
    func abandonReads(of connection: ClientConnection) {
        cluster.abandon(connection.exchangeID)
        for index in tails.indices { tails[index].leave(connection.exchangeID) }
    }

    /// False if the result is not for a tail.
    func deliverToTail(_ result: ClusterResult, now: Instant) -> Bool {
        switch result {
        case .slice(let exchange, let slice):
            guard let index = tailIndex(of: exchange) else { return false }
            tails[index].take(slice, now: now, core.state)
        case .noRows(let exchange):
            guard let index = tailIndex(of: exchange) else { return false }
            let leaderEnd: Sequence? = leaderStatus?.nextSequence
            tails[index].timeOut(leaderEnd: leaderEnd)
        case .readCrashed(let exchange, _), .unspoken(let exchange):
            guard let index = tailIndex(of: exchange) else { return false }
            tails[index].pause(now: now)
        case .receipt, .notAppended, .rows, .command, .cluster, .fetched: return false
        }
        return true
    }

    /// Whether the loop must not sleep.
    func tailsHaveWork(now: Instant) -> Bool {
        tails.contains { $0.hasWork } && !awaitsNewStatus(now: now)
    }

    func advanceTails(now: Instant) {
        for index in tails.indices where !tails[index].isUnused && !awaitsNewStatus(now: now) {
            var actions: [TailReader.Action] = []
            tails[index].advance(
                replayContext(now: now), core.state, erasedThrough: cluster.erasedThrough,
                into: &actions)
            for action in actions { perform(action, now: now) }
        }
    }

    private func perform(_ action: TailReader.Action, now: Instant) {
        switch action {
        case .query(let exchange, let consistency, let request):
            if let connection = connection(exchange) {
                // It reads alone, so the sweep has to look after it again.
                queue(connection)
            } else if tailIndex(of: exchange) == nil {
                return
            }
            cluster.query(consistency, .slice(request), exchange: exchange, now: now)
        case .input(let exchange, let input):
            guard let connection = connection(exchange) else { return }
            advanceReplay(input, connection, now: now)
            queue(connection)
        }
    }
}
