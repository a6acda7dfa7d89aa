import ClusterClient
import Compression
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records

// Drives a connection's `GatewayReader`: passes it inputs and performs the resulting actions.

extension GatewayServer {
    func beginRead(_ reader: any GatewayReader, _ connection: ClientConnection, now: Instant) {
        begin(.reader(ReadExchange(reader)), connection)
        step(.start(isHead: connection.http.head.method == .head), connection, now: now)
    }

    /// Passes a reply from the cluster or the worker to the reader, if the client is still
    /// authorized.
    func deliver(_ input: ReadInput, toReaderOf connection: ClientConnection, now: Instant) {
        guard reauthorize(connection, now: now) else { return }
        step(input, connection, now: now)
        if connection.stream?.awaitsQuerySent == false { offerRoom(connection, now: now) }
        // Queue the connection for flushing even if nothing was written, because `flushQueued` also
        // advances streams and accounts for their memory.
        queue(connection)
    }

    /// Passes an input to the connection's stream. Does nothing if the request is not a stream.
    func advanceStream(_ input: ReadInput, _ connection: ClientConnection, now: Instant) {
        guard connection.read?.isStream == true else { return }
        step(input, connection, now: now)
        offerRoom(connection, now: now)
    }

    /// Tells a waiting stream that its next query was sent, so that it writes its buffered rows.
    func writeHeldRows(_ connection: ClientConnection, now: Instant) {
        if connection.stream?.awaitsQuerySent == true { step(.querySent, connection, now: now) }
    }

    /// Lets a stream continue if the connection's output buffer has space. Returns true if the
    /// stream acted on that, for example by requesting more rows.
    @discardableResult
    func offerRoom(_ connection: ClientConnection, now: Instant) -> Bool {
        connection.read?.isStream == true
            && connection.pendingOutput < GatewayLimits.replayOutputBytes
            && step(.outputDrained, connection, now: now)
    }

    /// Runs the reader's `compute` on a worker thread, so that the loop can serve other requests.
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

    /// Passes an input to the reader and performs its actions. Returns true if there were any.
    @discardableResult
    private func step(_ input: ReadInput, _ connection: ClientConnection, now: Instant) -> Bool {
        guard let read = connection.read else { return false }
        var context = readerContext(now: now)
        context.requestID = connection.requestID
        context.isGzip = connection.compressor is Deflation
        var hasActed = false
        perform(on: connection, now: now) { actions in
            read.reader?.step(input, context, core.state, into: &actions)
            read.heldBytes = read.reader?.heldBytes ?? read.heldBytes
            if !read.isStream { countHeld(connection, now: now) }
            // `countHeld` may have ended this very read to free memory.
            if connection.read !== read { actions.removeAll() }
            hasActed = !actions.isEmpty
        }
        return hasActed
    }
}
