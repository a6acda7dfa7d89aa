package import Bytes

// Invariants: start <= position <= bytes.count; in front of `position` all is read, behind it
// nothing is, and `scanned` says how far a line break was looked for. Between a `.head` event and
// the end of its response only bytes behind `bodyEnd` move, so offsets stay good.

/// The server's side of one HTTP/1.1 connection (RFC 9112), without socket and clock.
///
/// The driver feeds `receive` and `receiveEnd`, calls `advance` until it says `.needsBytes`, and
/// again after each of `receive`, `receiveEnd`, `didWrite`, `admitBody` and the end of a response;
/// it writes out `output`. What comes out does not depend on how the input
/// was split. One request is handled at a time; later ones wait.
package struct HTTPConnection: ~Copyable, Sendable {
    package enum Event: Equatable, Sendable {
        /// Nothing to do until bytes arrive, output is written, or the caller acts.
        case needsBytes
        /// `head` is there. The caller calls `admitBody`, or answers without the body.
        case head
        /// The body is longer than admitted. The caller answers, and the connection ends.
        case bodyTooLarge
        /// The request is whole, its body in `body`. The caller answers.
        case request
        /// The answer is queued already, and the connection ends.
        case malformed(HTTPDefect)
        /// Nothing more will be read or answered. Close when `shouldClose`.
        case closed
    }

    enum Phase: Sendable {
        case head
        /// The head was handed out; the caller decides about the body.
        case admission
        case body, chunkSize, chunkContent, chunkEnd, trailers
        /// The body turned out too long; `advance` has yet to say so.
        case oversize
        /// The caller answers a request whose body is not read to its end.
        case refused
        /// The caller answers a whole request.
        case response
        case stream
        /// The last answer is queued; input is read and dropped.
        case drain
        case closed
    }

    /// The progress of a stream whose end the client learns only from the end of the connection.
    enum UnframedStream: Sendable {
        case open
        /// Its last bytes wait in the output.
        case ended
    }

    /// What was received; ranges of the head and of the body count in it.
    package internal(set) var bytes: [UInt8] = []
    /// The current request, from `.head` to the end of its response.
    package internal(set) var head = HTTPHead()
    package internal(set) var output: OutputQueue = .init()

    /// Told as `X-Request-Id` with the next answer, whoever makes it; empty for none. The driver sets it
    /// before the request comes, and may replace it until the answer. Gone with the answer.
    package var requestID = ""
    /// Told as `Date` with each answer (RFC 9110 section 6.6.1); empty for none. The driver keeps it up
    /// to date.
    package var date = ""
    /// Sent as `Daybook-Log` with every response; empty for none.
    package var logName = ""
    /// Told as `traceparent` with the next answer; gone with it.
    package var traceParent: String?
    /// Whose pages may read the next answer (`Access-Control-Allow-Origin`); gone with it.
    package var allowedOrigin: String?
    /// Sent in headers of the next response; gone with it.
    package var handling: RequestHandling = .init()
    /// Makes the current or next response the connection's last.
    package var closesAfterResponse: Bool = false

    var phase = Phase.head
    /// The current request's first byte.
    var start = 0
    var position = 0
    var scanned = 0
    var hasRequestLine = false
    var hasSkippedBlankLine = false
    var headersStart = 0
    var bodyStart = 0
    var bodyEnd = 0
    var bodyLimit = 0
    var bodyDeadline: BodyDeadline = .init(now: 0)
    var chunkRemaining = 0
    var extensionBytes = 0
    var trailerBytes = 0
    /// Bytes that are still to be dropped before the connection closes.
    var drainRemaining = 0
    /// Whether a request is there that was not begun, because too much output waited.
    var isHeldBack = false
    var hasInputEnded = false
    var hasProbed = false
    /// Whether the response that is being streamed is the connection's last one.
    var isLastResponse = false
    /// nil unless a stream without chunks or length has bytes that are not written yet.
    var unframedStream: UnframedStream?
    /// Whether the stream's bytes are sent as chunks, and whether they are sent at all.
    var isStreamChunked = false
    var isStreamBodiless = false
    /// When the current phase's time began.
    var since: Nanoseconds
    /// When the peer last took a byte while output was waiting.
    var outputSince: Nanoseconds = 0

    package init(now: Nanoseconds) { since = now }

    /// The body of the request, de-chunked.
    package var body: Range<Int> { bodyStart..<bodyEnd }
    /// Bytes of output that wait.
    package var pendingOutput: Int { output.count }
    /// Whether the driver should read: false when enough waits already.
    package var wantsBytes: Bool {
        if hasInputEnded { return false }
        switch phase {
        case .closed: return false
        case .body, .chunkSize, .chunkContent, .chunkEnd, .trailers, .drain: return true
        case .head, .admission, .oversize, .refused, .response, .stream:
            return bytes.count - position < HTTPLimits.pipelinedBytes
        }
    }

    /// Whether all output is written and none will follow: the driver shuts its side down, so that
    /// the peer sees the end while what it still sends is dropped. Never while `resetsAtClose`.
    package var shouldEndOutput: Bool {
        pendingOutput == 0 && (phase == .drain || phase == .closed) && !resetsAtClose
    }

    /// Whether closing the socket must reset the connection, even if the process dies. An orderly end
    /// would tell the client that it has the whole response (RFC 9112 sections 8 and 9.8).
    package var resetsAtClose: Bool { unframedStream != nil }

    /// Whether `advance` has something to do now that output was written.
    package var canGoOn: Bool { isHeldBack && pendingOutput <= HTTPLimits.pendingOutputBytes }

    /// Whether the request was read to its end and awaits its response. Only then can a stream begin.
    package var canStream: Bool { phase == .response }

    /// Whether the driver should close the socket.
    package var shouldClose: Bool { pendingOutput == 0 && phase == .closed }

    /// Whether no request is begun and no answer is owed.
    package var isIdle: Bool { phase == .head && bytes.count == start && pendingOutput == 0 }

    /// Since when a request is awaited or is coming in; nil while an answer is owed or not taken.
    package var awaitsSince: Nanoseconds? {
        guard pendingOutput == 0 else { return nil }
        switch phase {
        case .head, .body, .chunkSize, .chunkContent, .chunkEnd, .trailers: return since
        case .admission, .oversize, .refused, .response, .stream, .drain, .closed: return nil
        }
    }

    /// Bytes that the connection keeps in memory, those of empty buffers among them.
    package var heldBytes: Int { bytes.capacity + output.heldBytes }

    // MARK: Input

    /// Takes what the socket gave.
    package mutating func receive(_ input: Span<UInt8>, now: Nanoseconds) {
        precondition(!hasInputEnded, "\(input.count) bytes behind the end")
        switch phase {
        case .closed: return
        case .drain: drainRemaining -= min(drainRemaining, input.count)
        case .head where bytes.count == start:
            if input.count > 0 { since = now }
            bytes.append(input)
        case .body:
            // Growing by doubling would hold twice as much, and copy all of it each time.
            let end = bodyStart + (head.contentLength ?? 0)
            if bytes.count >= HTTPLimits.pipelinedBytes, bytes.capacity < end {
                bytes.reserveCapacity(end)
            }
            bytes.append(input)
        default: bytes.append(input)
        }
    }

    /// The peer will send no more. What it sent completely is still answered.
    package mutating func receiveEnd() { hasInputEnded = true }

    /// For an answer that takes long: a client that has sent its end may wait for it, or be gone. An interim
    /// response, which any client passes over (RFC 9110 section 15.2), tells: the kernel of one that is gone
    /// resets the connection. It is sent once, and not to HTTP/1.0, which has none. True when it is queued.
    package mutating func probeEnd(now: Nanoseconds) -> Bool {
        guard hasInputEnded, !hasProbed, phase == .response, pendingOutput == 0,
            head.minorVersion == 1
        else { return false }
        hasProbed = true
        append("HTTP/1.1 100 Continue\r\n\r\n", now: now)
        return true
    }

    /// `count` bytes of `output.first` were written.
    package mutating func didWrite(_ count: Int, now: Nanoseconds) {
        if count > 0 { outputSince = now }
        output.removeFirst(count, keptCapacity: HTTPLimits.keptCapacity)
        if unframedStream == .ended, pendingOutput == 0 { unframedStream = nil }
    }

    /// Hands over the buffer with the body of the request that is there, and where in it that is: a long
    /// body is neither copied nor moved. All offsets are void from then on.
    package mutating func takeBody() -> (bytes: [UInt8], body: Range<Int>) {
        precondition(phase == .response, "a body in \(phase)")
        let body = body
        var taken = bytes.span.copy(position..<bytes.count)
        swap(&taken, &bytes)
        (start, position, scanned, bodyStart, bodyEnd) = (0, 0, 0, 0, 0)
        return (taken, body)
    }

    /// What stands in front of the body, to begin a buffer for `replaceBody` with.
    package var bytesBeforeBody: [UInt8] { bytes.span.copy(0..<bodyStart) }

    /// Takes over a buffer in which the body of the request that is there stands unpacked, behind
    /// `bytesBeforeBody`. Offsets of the head stay good.
    package mutating func replaceBody(_ buffer: consuming [UInt8]) {
        precondition(phase == .response && buffer.count >= bodyStart, "a body in \(phase)")
        let end = buffer.count
        buffer.append(bytes.span.extracting(bodyEnd..<bytes.count))
        bytes = buffer
        position += end - bodyEnd
        bodyEnd = end
    }

    // MARK: Progress

    /// Goes on until something is to be told.
    package mutating func advance(now: Nanoseconds) -> Event {
        isHeldBack = false
        do throws(HTTPDefect) {
            while true {
                if let event = try step(now: now) { return event }
            }
        } catch {
            respondToDefect(error, now: now)
            return .malformed(error)
        }
    }

    private mutating func step(now: Nanoseconds) throws(HTTPDefect) -> Event? {
        switch phase {
        case .head: return try readHead()
        case .body: return readBody(now: now)
        case .chunkSize: return try readChunkSize()
        case .chunkContent: return readChunkContent(now: now)
        case .chunkEnd: return try readChunkEnd()
        case .trailers: return try readTrailer()
        case .oversize:
            phase = .refused
            return .bodyTooLarge
        case .admission, .refused, .response, .stream: return .needsBytes
        case .drain:
            guard hasInputEnded || drainRemaining == 0 else { return .needsBytes }
            phase = .closed
            return nil
        case .closed: return .closed
        }
    }

    // MARK: Between requests

    /// Goes to the next request, or towards the end, once a response is complete.
    ///
    /// `unread` is how much of the body is left, nil when that is not known.
    mutating func finishResponse(
        isLast: Bool, unread: Int?, drainLimit: Int = HTTPLimits.drainBytes, now: Nanoseconds
    ) {
        forgetNames()
        guard !isLast else { return drain(min(unread ?? .max, drainLimit), now: now) }
        start = position
        discardRead()
        head.reset()
        hasRequestLine = false
        hasSkippedBlankLine = false
        since = now
        phase = .head
    }

    /// Drops up to `count` further bytes, and then closes.
    mutating func drain(_ count: Int, now: Nanoseconds) {
        drainRemaining = count
        drainRemaining -= min(drainRemaining, bytes.count - position)
        bytes = []
        (start, position, scanned, bodyStart, bodyEnd) = (0, 0, 0, 0, 0)
        since = now
        phase = drainRemaining == 0 ? .closed : .drain
    }

    /// Removes what was read, once that moves fewer bytes than it removes.
    private mutating func discardRead() {
        if start == bytes.count {
            Self.empty(&bytes)
            start = 0
        } else if start > bytes.count - start {
            bytes.removeSubrange(0..<start)
            if bytes.capacity > HTTPLimits.keptCapacity { bytes = bytes.span.copy(0..<bytes.count) }
            start = 0
        }
        position = start
        scanned = start
        bodyStart = start
        bodyEnd = start
    }

    static func empty(_ buffer: inout [UInt8]) {
        if buffer.capacity > HTTPLimits.keptCapacity {
            buffer = []
        } else {
            buffer.removeAll(keepingCapacity: true)
        }
    }
}
