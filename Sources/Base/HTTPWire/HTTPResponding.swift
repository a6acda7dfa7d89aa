import Bytes

// From an answer to bytes.
extension HTTPConnection {
    // MARK: Whole responses

    /// Queues the whole response and goes on to the next request.
    ///
    /// Offsets of the request are void on return. `contentType` is left out when nil. The values of
    /// `extraHeaders` have no control characters. A body is counted but not sent when `headOnly`
    /// and to a HEAD request.
    package mutating func respond(
        status: Int, contentType: StaticString?, extraHeaders: [(StaticString, String)] = [],
        body: Span<UInt8>, headOnly: Bool = false, now: Nanoseconds
    ) {
        let isLast = beginResponse(status, contentType, extraHeaders, now: now)
        if !HTTPStatus.isBodiless(status) { appendLength(body.count, now: now) }
        append("\r\n", now: now)
        if !headOnly, head.method != .head, !HTTPStatus.isBodiless(status) {
            output.tail.append(body)
        }
        let drainLimit = status == 503 ? HTTPLimits.retryDrainBytes : HTTPLimits.drainBytes
        finishResponse(isLast: isLast, unread: unreadBody, drainLimit: drainLimit, now: now)
    }

    /// Queues the status line and all headers but the body's length; says whether this response is
    /// the connection's last.
    private mutating func beginResponse(
        _ status: Int, _ contentType: StaticString?, _ extraHeaders: [(StaticString, String)],
        mustClose: Bool = false, now: Nanoseconds
    ) -> Bool {
        precondition(
            phase == .admission || phase == .refused || phase == .response,
            "a response in \(phase)")
        let isLast =
            mustClose || closesAfterResponse || !head.keepAlive || unreadBody != 0
            || (hasInputEnded && position == bytes.count)
        appendStatusLine(status, now: now)
        if let contentType { appendHeader("Content-Type", contentType, now: now) }
        for (name, value) in extraHeaders { appendHeader(name, value, now: now) }
        appendNames(after: extraHeaders, now: now)
        if isLast {
            append("Connection: close\r\n", now: now)
        } else if head.minorVersion == 0 {
            append("Connection: keep-alive\r\n", now: now)
        }
        return isLast
    }

    /// How much of the request's body was not read; nil when that is not known.
    private var unreadBody: Int? {
        switch phase {
        case .refused, .admission: head.isChunked ? nil : head.contentLength ?? 0
        default: 0
        }
    }

    /// Answers what is no request, and lets the connection end.
    mutating func respondToDefect(_ defect: HTTPDefect, now: Nanoseconds) {
        respondAndDrain(status: defect.status, detail: defect.detail, now: now)
    }

    /// Queues a problem (RFC 9457) as the connection's last response.
    mutating func respondAndDrain(status: Int, detail: StaticString, now: Nanoseconds) {
        var problem: [UInt8] = []
        problem.append("{\"type\":\"about:blank\",\"title\":\"")
        problem.append(HTTPStatus.reason(status))
        problem.append("\",\"status\":")
        problem.appendDecimal(status)
        problem.append(",\"detail\":\"")
        problem.append(detail)
        if !requestID.isEmpty {
            problem.append("\",\"request_id\":\"")
            problem.append(requestID.utf8Span.span)
        }
        problem.append("\"}")
        appendStatusLine(status, now: now)
        append("Content-Type: application/problem+json\r\nConnection: close\r\n", now: now)
        appendNames(now: now)
        appendLength(problem.count, now: now)
        append("\r\n", now: now)
        if !hasRequestLine || head.method != .head { output.tail.append(problem.span) }
        forgetNames()
        drain(HTTPLimits.drainBytes, now: now)
    }

    // MARK: Streams

    /// Queues the head of a response whose body follows in pieces. Without `length` it is chunked, or for
    /// HTTP/1.0 it ends with the connection. Offsets of the request stay good until `endStream`.
    package mutating func beginStream(
        status: Int, contentType: StaticString?, extraHeaders: [(StaticString, String)] = [],
        length: Int? = nil, now: Nanoseconds
    ) {
        precondition(!HTTPStatus.isBodiless(status), "a stream of status \(status)")
        precondition(phase == .response, "a stream in \(phase)")
        isStreamBodiless = head.method == .head
        isStreamChunked = head.minorVersion == 1 && length == nil
        let endsWithConnection = !isStreamChunked && length == nil
        if endsWithConnection { unframedStream = .open }
        isLastResponse = beginResponse(
            status, contentType, extraHeaders, mustClose: endsWithConnection, now: now)
        if let length { appendLength(length, now: now) }
        if isStreamChunked { append("Transfer-Encoding: chunked\r\n", now: now) }
        append("\r\n", now: now)
        phase = .stream
    }

    /// Queues the next bytes of the stream; none is allowed and sends nothing.
    package mutating func writeChunk(_ content: [UInt8], now: Nanoseconds) {
        precondition(phase == .stream, "a chunk in \(phase)")
        guard content.count > 0, !isStreamBodiless else { return }
        willAppend(now: now)
        // With the size and both line breaks, or the last two bytes would move all the others.
        if output.tail.isEmpty, content.count < OutputQueue.largeBytes {
            output.tail.reserveCapacity(content.count + 32)
        }
        if isStreamChunked {
            output.tail.appendHexadecimal(content.count)
            output.tail.append("\r\n")
        }
        output.append(content)
        if isStreamChunked { output.tail.append("\r\n") }
    }

    /// Ends the stream and goes on to the next request.
    package mutating func endStream(now: Nanoseconds) {
        precondition(phase == .stream, "the end of a stream in \(phase)")
        if isStreamChunked, !isStreamBodiless { append("0\r\n\r\n", now: now) }
        if unframedStream == .open { unframedStream = pendingOutput > 0 ? .ended : nil }
        finishResponse(isLast: isLastResponse || closesAfterResponse, unread: 0, now: now)
    }

    /// Ends the connection without the last chunk, or with a reset, so that the client knows that it has
    /// not all.
    package mutating func abortStream(now: Nanoseconds) {
        precondition(phase == .stream, "the abortion of a stream in \(phase)")
        drain(0, now: now)
    }

    // MARK: Output

    private mutating func appendStatusLine(_ status: Int, now: Nanoseconds) {
        precondition((200...599).contains(status), "status \(status)")
        append("HTTP/1.1 ", now: now)
        output.tail.appendDecimal(status)
        output.tail.append(UInt8(ascii: " "))
        output.tail.append(HTTPStatus.reason(status))
        output.tail.append("\r\n")
    }

    private mutating func appendLength(_ length: Int, now: Nanoseconds) {
        append("Content-Length: ", now: now)
        output.tail.appendDecimal(length)
        append("\r\n", now: now)
    }

    /// The headers of `appendNames` that a page may want to read.
    private static let connectionHeaders: String =
        "Date, Daybook-Log, X-Request-Id, traceparent, Preference-Applied, Daybook-Ignored-Parameters, Daybook-Times-Read"

    /// When it was made, the headers by which it is found again in logs, and whose pages may read it.
    private mutating func appendNames(
        after extraHeaders: [(StaticString, String)] = [], now: Nanoseconds
    ) {
        if !date.isEmpty { appendHeader("Date", date, now: now) }
        if !logName.isEmpty { appendHeader("Daybook-Log", logName, now: now) }
        if !requestID.isEmpty { appendHeader("X-Request-Id", requestID, now: now) }
        if let traceParent { appendHeader("traceparent", traceParent, now: now) }
        if handling.isStrict {
            appendHeader("Preference-Applied", "handling=strict" as StaticString, now: now)
        }
        if !handling.ignoredParameters.isEmpty {
            appendHeader("Daybook-Ignored-Parameters", handling.ignoredParameters, now: now)
        }
        if !handling.timesRead.isEmpty {
            appendHeader("Daybook-Times-Read", handling.timesRead, now: now)
        }
        if let allowedOrigin {
            appendHeader("Access-Control-Allow-Origin", allowedOrigin, now: now)
            appendHeader("Access-Control-Allow-Credentials", "true" as StaticString, now: now)
            appendHeader("Access-Control-Expose-Headers", "*" as StaticString, now: now)
            // Browsers do not expand the `*` for a page that sends credentials.
            let names = extraHeaders.map { "\($0.0), " }.joined() + Self.connectionHeaders
            appendHeader("Access-Control-Expose-Headers", names, now: now)
            appendHeader("Vary", "Origin" as StaticString, now: now)
        }
    }

    mutating func forgetNames() {
        requestID = ""
        traceParent = nil
        allowedOrigin = nil
        handling = RequestHandling()
    }

    private mutating func appendHeader(
        _ name: StaticString, _ value: StaticString, now: Nanoseconds
    ) {
        output.tail.append(name)
        output.tail.append(": ")
        output.tail.append(value)
        output.tail.append("\r\n")
    }

    private mutating func appendHeader(_ name: StaticString, _ value: String, now: Nanoseconds) {
        output.tail.append(name)
        output.tail.append(": ")
        let bytes = value.utf8Span.span
        for offset in 0..<bytes.count {
            precondition(HTTPCharacters.isValue(bytes[offset]), "\(name): byte \(bytes[offset])")
        }
        output.tail.append(bytes)
        output.tail.append("\r\n")
    }

    mutating func append(_ text: StaticString, now: Nanoseconds) {
        willAppend(now: now)
        output.tail.append(text)
    }

    private mutating func willAppend(now: Nanoseconds) {
        if pendingOutput == 0 { outputSince = now }
    }
}

extension [UInt8] {
    fileprivate mutating func append(_ text: StaticString) {
        precondition(text.hasPointerRepresentation, "a character is no text")
        unsafe append(
            contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    fileprivate mutating func appendDecimal(_ number: Int) {
        append(number, base: 10)
    }

    fileprivate mutating func appendHexadecimal(_ number: Int) {
        append(number, base: 16)
    }

    private mutating func append(_ number: Int, base: Int) {
        precondition(number >= 0, "\(number)")
        var divisor = 1
        while number / divisor >= base { divisor *= base }
        while divisor > 0 {
            let digit = UInt8(truncatingIfNeeded: number / divisor % base)
            append(digit < 10 ? 48 + digit : 87 + digit)
            divisor /= base
        }
    }
}
