import ClusterClient
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records

// Performs the actions of `GatewayReader`, `ProofWait` and `CosignatureWait`.

extension GatewayServer {
    /// Collects actions from `step`, then performs them.
    func perform(
        on connection: ClientConnection, now: Instant, step: (inout [ExchangeAction]) -> Void
    ) {
        // Take the shared buffer, because an action may call this function again.
        var actions: [ExchangeAction] = []
        swap(&actions, &spareActions)
        step(&actions)
        for action in actions { perform(action, on: connection, now: now) }
        actions.removeAll(keepingCapacity: true)
        spareActions = actions
    }

    func perform(_ action: ExchangeAction, on connection: ClientConnection, now: Instant) {
        if packsLater(action, connection) { return }
        switch action {
        case .query(let consistency, let request, let anywhere):
            if features.tails.join(connection, self, now: now) { return }
            cluster.query(
                consistency, .slice(request), anywhere: anywhere, readsAhead: connection.readsAhead,
                exchange: connection.exchangeID,
                now: now)
        case .ask(let consistency, let subject):
            cluster.query(
                consistency, subject, readsAhead: connection.readsAhead,
                exchange: connection.exchangeID, now: now)
        case .askUntil(let limit, let consistency, let request):
            cluster.query(
                consistency, .slice(request), until: limit, exchange: connection.exchangeID,
                now: now)
        case .append(let record, let expected):
            guard hasRoomForEvent(on: .native, connection, now: now) else { return }
            cluster.append(
                record, 0..<record.count, expected: expected, exchange: connection.exchangeID,
                item: 0, now: now)
        case .compute: compute(for: connection)
        case .fetch(let item):
            cluster.fetch(item, from: nil, exchange: connection.exchangeID, now: now)
        case .cancelReads:
            abandonReads(of: connection)
            begin(connection.exchange, connection)
        case .respond(let response):
            // Cancel pending reads: a count that finishes early may still have some in flight.
            cluster.abandon(connection.exchangeID)
            begin(.none, connection)
            respond(response, on: connection, now: now)
        case .refuse(let refusal):
            begin(.none, connection)
            refuse(refusal, on: .native, connection, now: now)
        case .begin(let head): beginStream(head, connection, now: now)
        case .write(let bytes):
            let chunk: [UInt8] = connection.compressor == nil ? bytes : pack(bytes[...], connection)
            writeChunk(chunk, connection, now: now)
            queue(connection)
        case .end:
            begin(.none, connection)
            endStream(connection, now: now)
        case .abort:
            begin(.none, connection)
            abortStream(connection, now: now)
        case .forward(let item):
            begin(.cluster, connection)
            cluster.fetch(item, from: nil, exchange: connection.exchangeID, now: now)
        case .carryOut(let plan): carryOut(plan, connection, now: now)
        case .planAgain: admit(connection, isOversized: false, now: now)
        case .remember(let memo): connection.memo = memo
        case .noteUnread(let marks): core.state.noteUnread(marks)
        case .awaitSignature(let sequence, let plan, let response):
            if awaitsProof(of: sequence, for: .resume(plan), connection, now: now) { return }
            perform(.respond(response), on: connection, now: now)
        case .releaseHeldProof: advanceHeldProof(.release, of: connection, now: now)
        case .deliverProof(let proof, let item):
            // Take a new exchange id, so that a late reply to a retried fetch is dropped.
            begin(connection.exchange, connection)
            deliver(Fetched(id: 0, outcome: .found, bytes: proof), of: item, connection, now: now)
        case .noteLogEnd(let end): core.state.logEnd = max(core.state.logEnd, end)
        case .countReplayed(let bytes): metrics.replayedBytes += UInt64(bytes)
        case .log(let isError, let message, let fields):
            log.write(isError ? .error : .warning, message, fields)
        }
    }

    /// Cancels the connection's pending reads.
    func abandonReads(of connection: ClientConnection) {
        cluster.abandon(connection.exchangeID)
        features.tails.leave(connection.exchangeID)
    }

    private func beginStream(_ head: StreamHead, _ connection: ClientConnection, now: Instant) {
        var headers: [(StaticString, String)] = head.headers
        if let index = head.codingIndex {
            connection.compressor = compressor(for: connection, waitsForEvents: head.waitsForEvents)
            headers.insert(contentsOf: codingHeaders(connection.compressor), at: index)
        }
        beginStream(connection, as: head.contentType, headers, now: now)
    }
}

extension ClientConnection {
    fileprivate var readsAhead: Bool { read?.reader?.readsAhead ?? false }
}
