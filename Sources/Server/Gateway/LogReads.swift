import ClusterClient
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records

// Hands a connection's `LogReader` its inputs.

extension GatewayServer {
    func beginRead(_ reader: any LogReader, _ connection: ClientConnection, now: Instant) {
        begin(.reader(ReadExchange(reader)), connection)
        step(.start(isHead: connection.http.head.method == .head), connection, now: now)
    }

    /// Hands over a reply of the cluster or of the worker, if the client may still have it.
    func deliver(_ input: ReadInput, toReaderOf connection: ClientConnection, now: Instant) {
        guard reauthorize(connection, now: now) else { return }
        step(input, connection, now: now)
        if connection.stream?.awaitsQuerySent == false { offerRoom(connection, now: now) }
        // Also if nothing was written: `flushQueued` continues a stream, and counts what it holds.
        queue(connection)
    }

    /// Does nothing for other requests.
    func advanceStream(_ input: ReadInput, _ connection: ClientConnection, now: Instant) {
        guard connection.read?.isStream == true else { return }
        step(input, connection, now: now)
        offerRoom(connection, now: now)
    }

    /// Lets a stream write the rows that it held back until its next request was sent.
    func writeHeldRows(_ connection: ClientConnection, now: Instant) {
        if connection.stream?.awaitsQuerySent == true { step(.querySent, connection, now: now) }
    }

    /// Tells a stream if its connection has room for another slice. True if it has asked for one.
    @discardableResult
    func offerRoom(_ connection: ClientConnection, now: Instant) -> Bool {
        connection.read?.isStream == true
            && connection.http.pendingOutput < GatewayLimits.replayOutputBytes
            && step(.outputDrained, connection, now: now)
    }

    /// Has the worker compute, so that the loop goes on with other requests meanwhile.
    func compute(for connection: ClientConnection) {
        // The box holds the reader's only reference, so that the worker changes it in place.
        let box = Locked(connection.read?.reader.take())
        computations.perform(number: 0) { [inbox, exchange = connection.exchangeID] in
            box.withLock { $0?.compute() }
            inbox.put { loop, now in
                guard let connection = loop.connection(exchange) else { return }
                connection.read?.reader = box.withLock { $0.take() }
                loop.deliver(.computed, toReaderOf: connection, now: now)
            }
        }
    }

    func readerContext(now: Instant) -> ReaderContext {
        ReaderContext(
            time: moment(now), wasPaused: standstill.isRecent(now: now),
            leaderEnd: leaderStatus?.nextSequence)
    }

    /// True if the input led to an action.
    @discardableResult
    private func step(_ input: ReadInput, _ connection: ClientConnection, now: Instant) -> Bool {
        guard let read = connection.read else { return false }
        var context = readerContext(now: now)
        context.requestID = connection.requestID
        switch input {
        case .slice, .sliceWhileDrained: context.readerCount = cluster.readerCount
        default: break
        }
        var hasActed = false
        perform(on: connection, now: now) { actions in
            read.reader?.step(input, context, core.state, into: &actions)
            read.heldBytes = read.reader?.heldBytes ?? read.heldBytes
            if !read.isStream { countHeld(connection, now: now) }
            // It may have been the one that had to make room.
            if connection.read !== read { actions.removeAll() }
            hasActed = !actions.isEmpty
        }
        return hasActed
    }
}
