import ClusterClient
import Compression
import Gateway
import HTTPWire
import Linux
import Records

// Writing responses, whole or as streams, and going on to a connection's next request.

extension GatewayServer {
    func respond(_ response: Response, on connection: ClientConnection, now: Instant) {
        connection.exchange = .none
        forgetHeld(connection)
        if let reason = response.lossReason { countRefusedPost(reason, of: connection) }
        if response.status == 503, connection.http.canStream,
            let retry = EventStream.retryActions(
                connection.http.head, connection.http.bytes.span, core.state.router)
        {
            return perform(on: connection, now: now) { $0 += retry }
        }
        if !connection.isFromHost { metrics.answered(status: response.status) }
        connection.access?.status = response.status
        connection.http.date = date.text
        var headers: [(StaticString, String)] = response.headersWithCaching
        if response.isCompressible, response.body.count >= GatewayLimits.compressedResponseBytes {
            connection.compressor = compressor(for: connection)
            headers += codingHeaders(connection.compressor)
        }
        let isHead: Bool = connection.http.head.method == .head
        let isLong: Bool =
            response.body.count > GatewayLimits.readBytesPerTurn && connection.http.canStream
        if isLong || connection.compressor != nil {
            if !isHead { connection.unsentBody = response.body[...] }
            connection.http.beginStream(
                status: response.status, contentType: response.contentType, extraHeaders: headers,
                length: connection.compressor == nil ? response.body.count : nil,
                now: now.nanoseconds)
            return sendPiece(connection, now: now)
        }
        connection.http.respond(
            status: response.status, contentType: response.contentType, extraHeaders: headers,
            body: response.body.span, now: now.nanoseconds)
        connection.access?.answerBytes = isHead ? 0 : response.body.count
        finishResponse(connection, now: now)
    }

    /// Sends the next piece of a long or compressed response. Posts wait for one piece at most.
    func sendPiece(_ connection: ClientConnection, now: Instant) {
        let length: Int =
            connection.compressor == nil
            ? GatewayLimits.readBytesPerTurn : GatewayLimits.shortRequestBytes
        let piece = connection.unsentBody.prefix(length)
        connection.unsentBody = connection.unsentBody.dropFirst(length)
        writeChunk(pack(piece, connection, flush: .none), connection, now: now)
        if connection.unsentBody.isEmpty {
            // An empty slice would keep the whole body in memory.
            connection.unsentBody = []
            forgetHeld(connection)
            endStream(connection, now: now)
        }
        queue(connection)
    }

    func refuse(
        _ refusal: Refusal, on surface: Route.Surface, _ connection: ClientConnection, now: Instant
    ) {
        let response: Response = core.state.refuse(
            refusal, on: surface, requestID: connection.requestID)
        respond(response, on: connection, now: now)
    }

    /// Counts a refusal if its request was meant to record events.
    func countRefusedPost(
        _ reason: String, of connection: ClientConnection, isPartial: Bool = false
    ) {
        let state = core.state
        guard let id = connection.credentialID else {
            return core.features.refusedPosts.count(
                reason, ofUnidentified: connection.http, from: connection.source.address,
                at: Self.wall, state)
        }
        guard connection.recordsEvents else { return }
        core.features.refusedPosts.count(
            reason, of: id, isPartial: isPartial, at: Self.wall, state)
    }

    /// Ends a request that may wait for the cluster: with `refusal`, or by aborting its stream.
    func breakOff(
        _ connection: ClientConnection, _ refusal: Refusal, on surface: Route.Surface = .native,
        hasBegun: Bool, now: Instant
    ) {
        cluster.abandon(connection.exchangeID)
        // Under a new id, so that no late reply finds it.
        begin(.none, connection)
        if hasBegun {
            abortStream(connection, now: now)
        } else {
            refuse(refusal, on: surface, connection, now: now)
        }
    }

    // MARK: Streams

    func beginStream(
        _ connection: ClientConnection, as type: StaticString = "application/x-ndjson",
        _ headers: [(StaticString, String)] = [], now: Instant
    ) {
        metrics.answered(status: 200)
        connection.access?.status = 200
        connection.http.date = date.text
        connection.http.beginStream(
            status: 200, contentType: type, extraHeaders: headers, now: now.nanoseconds)
    }

    /// Sends a chunk as it is.
    func writeChunk(_ chunk: [UInt8], _ connection: ClientConnection, now: Instant) {
        connection.access?.answerBytes += chunk.count
        connection.http.writeChunk(chunk, now: now.nanoseconds)
    }

    func endStream(_ connection: ClientConnection, now: Instant) {
        if connection.compressor != nil {
            writeChunk(endPacking(connection), connection, now: now)
        }
        connection.http.endStream(now: now.nanoseconds)
        finishResponse(connection, now: now)
    }

    /// Ends the stream, and the connection, so that the client sees that it is incomplete.
    func abortStream(_ connection: ClientConnection, now: Instant) {
        connection.http.abortStream(now: now.nanoseconds)
        writeAccess(connection, isWhole: false, now: now)
        queue(connection)
    }

    // MARK: The next request

    /// Every complete response ends here.
    private func finishResponse(_ connection: ClientConnection, now: Instant) {
        writeAccess(connection, isWhole: true, now: now)
        queue(connection)
        guard !connection.hasResponded else { return }
        connection.hasResponded = true
        responded.append(connection)
    }

    /// Starts the pipelined requests of the connections whose responses were completed.
    func startNextRequests(now: Instant) {
        var index: Int = 0
        // The list grows meanwhile.
        while index < responded.count {
            let connection: ClientConnection = responded[index]
            index += 1
            guard connection.hasResponded else { continue }
            drive(connection, now: now)
            queue(connection)
        }
        responded.removeAll(keepingCapacity: true)
    }
}
