import Bytes
import Gateway
import HTTPWire
import Linux
import Records

// Assigns each request its id and client address, runs the first checks, and writes the access log.

extension GatewayServer {
    /// Sets the request's id and source once its head has arrived, and checks the rate limit,
    /// HTTPS, origin and `Daybook-Log`. Returns false if it has already sent the response.
    func beginRequest(_ connection: ClientConnection, now: Instant) -> Bool {
        let (head, bytes) = (connection.http.head, connection.http.bytes)
        connection.credentialID = nil
        if let chosen = RequestID.read(head, bytes.span) { connection.http.requestID = chosen }
        connection.http.traceParent = TraceParent.read(head, bytes.span)
        connection.source = RequestSource.of(
            head, in: bytes.span, peer: connection.peer,
            trusted: configuration.settings.trustedProxies)
        let isProbe = Self.isProbe(head, bytes.span)
        connection.isFromHost = isProbe || standing?.isEnrolment(connection) == true
        // The hosts' probes of each other would fill the log.
        if accessLog != nil, !isProbe {
            connection.access = AccessRecord(
                requestID: connection.requestID, time: Self.wall, startedAt: now,
                source: connection.source, head: head, in: bytes.span, router: core.state.router)
        }
        let refusal = core.refusalOfAddress(
            head, in: bytes.span, from: connection.source, requestID: connection.requestID,
            at: now)
        let origin = CrossOrigin.allowed(
            head, bytes.span, by: configuration.settings.allowedOrigins)
        connection.http.allowedOrigin = origin
        let preflight =
            origin == nil
            ? refusalOfOrigin(connection, now: now)
            : CrossOrigin.preflight(head, bytes.span)
        let answer =
            refusal ?? standing?.refusal(of: connection, self) ?? refusalOfPlainHTTP(connection)
            ?? preflight
            ?? core.refusalOfOtherLog(head, in: bytes.span, requestID: connection.requestID)
        guard let answer else { return true }
        respond(answer, on: connection, now: now)
        return false
    }

    private static func isProbe(_ head: HTTPHead, _ bytes: Span<UInt8>) -> Bool {
        let path = PortProbe.path
        return bytes.equals(path.utf8Span.span, in: head.path)
    }

    /// Refuses a preflight from a disallowed origin. Browsers hide every response from such a page,
    /// so its requests are logged, once a minute.
    private func refusalOfOrigin(_ connection: ClientConnection, now: Instant) -> Response? {
        let (head, bytes) = (connection.http.head, connection.http.bytes)
        guard let advice = CrossOrigin.advice(head, bytes.span) else { return nil }
        if nextOriginWarning.map({ $0 <= now }) ?? true {
            nextOriginWarning = now.advanced(byNanoseconds: 60_000_000_000)
            log.write(.warning, "a request's origin is not allowed", [("why", advice)])
        }
        guard CrossOrigin.preflight(head, bytes.span) != nil else { return nil }
        return core.state.refuse(
            Refusal(.permissionDenied, advice),
            on: Route.Surface(ofPath: head.path, in: bytes.span),
            requestID: connection.requestID)
    }

    /// Refuses plain HTTP on an HTTPS port. The status is 503, because clients keep their events
    /// for a retry after a 503, but drop them after a 400.
    private func refusalOfPlainHTTP(_ connection: ClientConnection) -> Response? {
        guard web != nil, !connection.socket.isEncrypted else { return nil }
        switch configuration.plainClients {
        case .all: return nil
        case .loopback where connection.peer.isLoopback: return nil
        case .loopback, .nobody: break
        }
        let bytes = connection.http.bytes
        return core.state.refuse(
            Refusal(.notReady, "This port expects HTTPS. Change http:// to https:// in the URL."),
            on: Route.Surface(ofPath: connection.http.head.path, in: bytes.span),
            requestID: connection.requestID)
    }

    /// Counts and logs a request that was malformed or timed out before it was complete.
    func noteMalformed(
        _ connection: ClientConnection, _ requestID: String, status: Int, now: Instant
    ) {
        metrics.answered(status: status)
        guard accessLog != nil else { return }
        if connection.access == nil {
            let bytes: [UInt8] = []
            connection.access = AccessRecord(
                requestID: requestID, time: Self.wall, startedAt: now,
                source: RequestSource(address: connection.peer, isForwarded: false), head: nil,
                in: bytes.span, router: core.state.router)
        }
        connection.access?.status = status
        writeAccess(connection, isWhole: true, now: now)
    }

    /// Writes the current request's line to the access log, if there is one, at most once.
    func writeAccess(_ connection: ClientConnection, isWhole: Bool, now: Instant) {
        guard let record = connection.access else { return }
        connection.access = nil
        guard let accessLog else { return }
        var line: [UInt8] = []
        record.append(endedAt: now, isWhole: isWhole, to: &line)
        accessLog.write(line)
    }
}
