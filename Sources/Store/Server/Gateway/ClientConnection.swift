import Bytes
import ClusterClient
import Compression
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records

/// Lets a value in an enum's payload be changed in place. Copied out, its buffers would be copied too.
final class Box<Value> {
    var value: Value

    init(_ value: Value) { self.value = value }
}

/// One client's connection and the request on it that waits for the cluster.
final class ClientConnection {
    /// What the current request waits for.
    indirect enum Exchange {
        case none
        /// The directory, without which no token can be judged, or that it shows a session's use.
        case directory(isOversized: Bool)
        /// A password's hash.
        case thread
        case event(EventPlan)
        case read(ReadPlan)
        case command(CommandPlan)
        case cluster
        case bulk(BulkExchange)
        case reader(ReadExchange)
        case proof(Box<ProofWait>)
    }

    let socket: StreamSocket
    let slot: Int
    /// Told to the poller; never used twice.
    let token: UInt64
    var http: HTTPConnection
    var exchange = Exchange.none
    /// Names the current exchange; an answer to an earlier one is dropped.
    var exchangeNumber: UInt32 = 0
    /// Unpacks the body of the current request; nil once that is done, and where it came as it is.
    var unpacking: BodyDecompression?
    /// Packs the answer that is under way; nil where that goes out as it is.
    var compressor: (any StreamCompressor)?
    /// Set while a worker has the compressor.
    var backlog: PackingBacklog?
    /// The rest of a whole response that is sent in pieces.
    var unsentBody: ArraySlice<UInt8> = []
    /// Of the request that is there, or comes next.
    var requestID: String { http.requestID }
    /// Whom the current request is counted against.
    var source: RequestSource
    /// The other end.
    let peer: ClientAddress
    /// The current request's line of the access log; nil without a log, and once it is written.
    var access: AccessRecord?
    /// What it held when that was counted last.
    var heldBytes = 0
    /// The part of it that a search or a count held.
    var queryBytes: Int = 0
    var admittedAt = Instant.zero
    /// What the current request was admitted with; nil without a good credential.
    var credentialID: TokenID?
    var memo: RequestMemo = .init()
    /// Whether the route that it was admitted to records events.
    var recordsEvents: Bool = false
    /// Whether the request is a host's probe or enrolment, which the metrics of clients leave out.
    var isFromHost: Bool = false
    /// Whether its last request read or acknowledged a subscription, as its next one probably does.
    var givesWay: Bool = false
    /// The bytes that its bulk request counts as, unless it holds more; nil for any other request.
    var bulkReservation: Int?
    /// Has shown a good token, so that it does not wait for those that have not.
    var isIdentified = false
    var isQueued = false
    /// Its response is complete, and its next request was not looked for yet.
    var hasResponded: Bool = false
    /// In the queue of long requests; nothing is read from it until its turn.
    var isWaiting = false
    var isClosed = false
    private var poller: Poller
    private var interest = Interest.read
    private var hasEndedOutput = false
    /// The socket's setting, which follows `HTTPConnection.resetsAtClose`.
    private var resetsAtClose: Bool = false

    /// Is watched by `poller` from now on.
    init(
        socket: consuming StreamSocket, slot: Int, token: UInt64, poller: Poller, now: Instant
    ) throws(SystemError) {
        // Without a name it is an end inside this machine.
        peer =
            (try? socket.peerName()).flatMap { ClientAddress(endpoint: $0) }
            ?? RequestSource.local.address
        source = RequestSource(address: peer, isForwarded: false)
        self.socket = socket
        self.slot = slot
        self.token = token
        self.poller = poller
        http = HTTPConnection(now: now.nanoseconds)
        try poller.register(self.socket.descriptor, token: token, interest: interest)
    }

    var read: ReadExchange? {
        if case .reader(let read) = exchange { read } else { nil }
    }

    var stream: StreamState? { read?.reader?.stream }

    /// Bytes that wait for the socket, or for the compressor.
    var pendingOutput: Int { http.pendingOutput + (backlog?.byteCount ?? 0) }

    /// Bytes that are kept for this client.
    var memoryBytes: Int {
        let held =
            http.heldBytes + (unpacking?.heldBytes ?? 0) + (compressor?.heldBytes ?? 0)
            + unsentBody.endIndex + (backlog.map { $0.heldBytes + $0.byteCount } ?? 0)
        if case .bulk(let bulk) = exchange { return held + bulk.heldBytes }
        return held + (read?.heldBytes ?? 0)
    }

    /// Asks a client that has sent its end whether it is there, where the answer costs much; true when there is
    /// something to write.
    func probeEnd(now: Instant) -> Bool {
        switch exchange {
        case .reader, .bulk, .proof: http.probeEnd(now: now.nanoseconds)
        case .none, .directory, .thread, .event, .read, .command, .cluster: false
        }
    }

    /// Whether the time for a handshake, a request or an answer is over.
    func isOverdue(now: Instant) -> Bool {
        if !socket.isReady, let since = http.awaitsSince {
            return since + HTTPLimits.headerTime <= now.nanoseconds
        }
        return http.deadline().map { $0 <= now.nanoseconds } ?? false
    }

    /// The name under which the cluster's client knows the current exchange.
    var exchangeID: ExchangeID {
        ExchangeID(UInt64(exchangeNumber), of: .request(slot: UInt32(slot)))
    }

    /// Writes what the kernel takes, and lets `poller` watch for what can happen next. False when the
    /// connection is over.
    func flush(_ poller: Poller, now: Instant) throws(SystemError) -> Bool {
        var isBlocked = false
        try updateReset()
        while http.pendingOutput > 0, !isBlocked {
            switch try socket.write(http.output.first, from: http.output.start) {
            case .count(let count): http.didWrite(count, now: now.nanoseconds)
            case .wouldBlock: isBlocked = true
            case .closed: return false
            }
        }
        try updateReset()
        // Before it is closed, too: TLS tells the peer that this is the end (RFC 8446 section 6.1).
        if http.shouldEndOutput, !hasEndedOutput {
            hasEndedOutput = true
            try socket.shutdownWrite()
        }
        if http.shouldClose { return false }
        var wanted: Interest = http.wantsBytes && !isWaiting ? .read : Interest(rawValue: 0)
        if isBlocked { wanted.insert(socket.writeAwaitsPeer ? .read : .write) }
        if poller !== self.poller {
            try self.poller.remove(socket.descriptor)
            try poller.register(socket.descriptor, token: token, interest: wanted)
            self.poller = poller
        } else if wanted != interest {
            try poller.modify(socket.descriptor, token: token, interest: wanted)
        }
        interest = wanted
        return true
    }

    private func updateReset() throws(SystemError) {
        guard resetsAtClose != http.resetsAtClose else { return }
        resetsAtClose.toggle()
        try socket.resetAtClose(resetsAtClose)
    }

    /// Is watched no more.
    func leave() { try? poller.remove(socket.descriptor) }
}
