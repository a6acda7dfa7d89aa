import Linux
import PeerWire
import Records
import Replica

/// What speaks on the connections of a node: the running node, or the repair before its start.
protocol NodeSpeaker: AnyObject {
    /// What this node says of itself.
    var handshake: Handshake { get }
    /// The same, for a peer that it connects to.
    func hello(to peer: NodeID) -> Handshake

    /// Lets a node in, or a gateway as `client`, that opened a connection; or says why not.
    func admit(_ hello: Handshake, as client: ClientID, now: Instant) -> HandshakeRefusal?
    /// Whether the hello of another cluster is that of one from which this cluster was restored.
    func recognizesParent(_ hello: Handshake, from address: String, now: Instant) -> Bool
    /// Whether this node connects to the sender of a knock.
    func callsBack(_ knock: Knock) -> Bool
    /// Accepts the peer at the other end of a link, or says why not.
    func meet(_ welcome: Handshake) -> HandshakeRefusal?
    /// A peer does not let this node in.
    func refused(by peer: NodeID, _ refusal: HandshakeRefusal)
    /// Takes a frame from a node, or from a gateway as `client`.
    func take(
        _ kind: FrameKind, _ payload: Range<Int>, _ bytes: Span<UInt8>, from other: Handshake,
        as client: ClientID, now: Instant) throws
    /// Bytes of a frame have come from a node, and more are missing.
    func arriving(_ kind: FrameKind, from peer: NodeID)
    /// The gateway's connection is closed.
    func gone(_ client: ClientID)
}

/// All connections of a node: those that others opened to it, and its links to its peers.
final class NodeConnections {
    /// A connection that a node or a gateway opened.
    private struct Accepted {
        let connection: FrameConnection
        /// The other end is in this process.
        let isInside: Bool
        /// What the other end said of itself; nil until then.
        var hello: Handshake?
    }

    static let listenToken: UInt64 = 0
    /// Bytes of a node's responses that wait for one gateway. Beyond it the connection is closed, and the
    /// gateway asks again.
    static let clientQueueBytes = 256 * 1_024 * 1_024
    static let refusalLimit = 64

    let poller: Poller
    /// By peer.
    private(set) var links: [OutboundLink] = []
    /// Whether another node has connected, and has taken this one for the member that it wanted.
    /// A gateway does not count: it may have been copied along with this node.
    private(set) var wasReached: Bool = false
    private let listener: Listener?
    let security: PeerSecurity
    private let names: AddressBook
    private let log: ServerLog
    /// By token.
    private var accepted: [UInt64: Accepted] = [:]
    private var unidentified = UnidentifiedConnections()
    private var nextToken: UInt64 = 16
    /// With output to write at the end of the turn.
    private var queued: [FrameConnection] = []
    /// Whom this node has refused with what, so that the log says it once.
    private var refusals: [String] = []

    /// Listens at `address`; nil for connections inside this process only.
    init(
        _ address: String?, by names: AddressBook, _ security: PeerSecurity, log: ServerLog
    ) throws {
        self.security = security
        self.names = names
        self.log = log
        poller = try Poller()
        listener = try address.map {
            try Listener($0, by: names, hasTLS: !security.certificates.isEmpty, security)
        }
        guard let listener else { return }
        try poller.register(
            listener.socket.descriptor, token: Self.listenToken, interest: .read)
    }

    /// When something is due that the poller does not report.
    var deadline: Instant { links.reduce(unidentified.deadline) { min($0, $1.nextAttempt) } }

    // MARK: Opening and closing

    /// Takes over one end of a connection inside this process.
    func adopt(_ socket: consuming StreamSocket) throws(SystemError) {
        try take(socket, isInside: true)
    }

    private func acceptAll(for speaker: some NodeSpeaker, now: Instant) {
        guard let listener else { return }
        for _ in 0..<UnidentifiedConnections.acceptsPerTurn {
            do {
                guard let socket = try listener.socket.accept() else { return }
                let connection = try take(try security.accepting(socket), isInside: false)
                unidentified.insert(connection.token, from: connection.address, now: now)
                dropOverdue(for: speaker, now: now)
            } catch {
                log.write(.warning, "accept failed", [("why", "\(error)")])
                return listener.pause(poller, token: Self.listenToken, now: now)
            }
        }
    }

    @discardableResult
    private func take(
        _ socket: consuming StreamSocket, isInside: Bool
    ) throws(SystemError) -> FrameConnection {
        let connection = try FrameConnection(
            socket: socket, token: takeToken(), isConnecting: false, poller: poller)
        accepted[connection.token] = Accepted(connection: connection, isInside: isInside)
        return connection
    }

    private func takeToken() -> UInt64 {
        defer { nextToken += 1 }
        return nextToken
    }

    /// Keeps links to these members, and to no others.
    func link(to members: [Member]) {
        let isGone = { (link: OutboundLink) in
            !members.contains { $0.id == link.peer && $0.address == link.address }
        }
        for link in links where isGone(link) {
            link.anyConnection?.close(poller)
            log.write(.info, "unlinked", [("peer", "\(link.peer)"), ("address", link.address)])
        }
        links.removeAll(where: isGone)
        for member in members where !links.contains(where: { $0.peer == member.id }) {
            links.append(OutboundLink(peer: member.id, address: member.address, security: security))
        }
        links.sort { $0.peer < $1.peer }
    }

    /// Closes all links, and forgets their failures.
    func forgetLinks() {
        for link in links { link.anyConnection?.close(poller) }
        links = []
    }

    private func dropOverdue(for speaker: some NodeSpeaker, now: Instant) {
        while let token = unidentified.takeOverdue(now: now) { drop(token, for: speaker, now: now) }
    }

    /// Accepts again after a pause, closes what is overdue, and connects to peers where it is time.
    func advance(for speaker: some NodeSpeaker, now: Instant) {
        listener?.resume(poller, token: Self.listenToken, now: now)
        dropOverdue(for: speaker, now: now)
        for link in links {
            if let overdue = link.overdueToken(now: now) { drop(overdue, for: speaker, now: now) }
            guard link.isDue(now: now) else { continue }
            link.reportAbsence(to: log, now: now)
            link.connect(by: names, token: takeToken(), poller: poller, now: now)
        }
    }

    /// Closes the connections of others that are not let in any more.
    func drop(
        for speaker: some NodeSpeaker, now: Instant, where refusal: (Handshake) -> HandshakeRefusal?
    ) {
        for (token, found) in accepted {
            guard let hello = found.hello, let refusal = refusal(hello) else { continue }
            say(refusal, on: found.connection)
            drop(token, for: speaker, now: now)
        }
    }

    private func drop(_ token: UInt64, for speaker: some NodeSpeaker, now: Instant) {
        if let found = accepted.removeValue(forKey: token) {
            found.connection.close(poller)
            unidentified.remove(token)
            if found.hello?.role == .gateway { speaker.gone(ClientID(token)) }
        } else if let link = links.first(where: { $0.anyConnection?.token == token }) {
            link.anyConnection?.close(poller)
            link.backOff(now: now)
        }
    }

    // MARK: Reading

    /// Accepts, reads or writes where that is possible now.
    func take(_ event: Readiness, for speaker: some NodeSpeaker, now: Instant) {
        if event.token == Self.listenToken { return acceptAll(for: speaker, now: now) }
        let link = links.first { $0.anyConnection?.token == event.token }
        guard let connection = accepted[event.token]?.connection ?? link?.anyConnection else {
            return
        }
        var isOpen = true
        if let link, case .connecting = link.state {
            isOpen = link.greet(connection, speaker.hello(to: link.peer), poller)
        } else {
            if event.isWritable { isOpen = connection.flush(poller) }
            if isOpen, event.isReadable {
                isOpen = connection.read(poller)
                let isSound = takeFrames(of: connection, link, for: speaker, now: now)
                isOpen = isOpen && isSound
                if let failure = connection.socket.tlsFailure, link == nil,
                    accepted[event.token]?.hello == nil
                {
                    noteRefused(connection, PeerSecurity.explained(failure))
                }
            }
        }
        if !isOpen { drop(event.token, for: speaker, now: now) }
    }

    /// Takes the whole frames that were read, of a link or an accepted connection. False when the
    /// connection is to be closed.
    private func takeFrames(
        of connection: FrameConnection, _ link: OutboundLink?, for speaker: some NodeSpeaker,
        now: Instant
    ) -> Bool {
        let client = ClientID(connection.token)
        do {
            while let (kind, payload) = try connection.frames.next() {
                let bytes = connection.frames.bytes
                let other = link.map(\.welcome) ?? accepted[connection.token]?.hello
                if kind == .refusal, let peer = link?.peer ?? other?.node {
                    let refusal = HandshakeRefusal(payload, bytes.span)
                    if let link { note(refusal, of: link) }
                    speaker.refused(by: peer, refusal)
                    return false
                } else if let other {
                    if link == nil, other.role == .node { wasReached = true }
                    try speaker.take(
                        kind, payload, bytes.span, from: other, as: client, now: now)
                } else {
                    let said = try Handshake(payload, bytes.span)
                    let isLetIn =
                        if let link {
                            kind == .welcome && meet(said, link, connection, for: speaker)
                        } else {
                            kind == .hello && admit(said, connection, for: speaker, now: now)
                        }
                    guard isLetIn else { return false }
                }
            }
            if let kind = connection.frames.unfinishedKind,
                let peer = (link.map(\.welcome) ?? accepted[connection.token]?.hello)?.node
            {
                speaker.arriving(kind, from: peer)
            }
            connection.frames.compact()
            return true
        } catch FrameDefect.tls where link == nil {
            let refusal = HandshakeRefusal(.other, PeerSecurity.explained(FrameDefect.tls))
            // It hears by this that nobody speaks TLS here.
            refuse(connection, refusal)
        } catch {
            let name = name(of: connection)
            log.write(.warning, "closed a connection", [("to", name), ("why", "\(error)")])
        }
        return false
    }

    // MARK: Introductions

    /// Answers a hello. False when this node does not talk to the other end.
    private func admit(
        _ hello: Handshake, _ connection: FrameConnection, for speaker: some NodeSpeaker,
        now: Instant
    ) -> Bool {
        if hello.clusterID != speaker.handshake.clusterID {
            refuseOtherCluster(hello, connection, for: speaker, now: now)
            return false
        }
        if let knock = Knock(hello) {
            answer(knock, on: connection, for: speaker, now: now)
            return false
        }
        let isInside = accepted[connection.token]?.isInside ?? false
        let objection =
            speaker.handshake.objection(to: hello)
            ?? (isInside ? nil : security.objection(connection.socket, to: hello))
        let refusal =
            objection.map { HandshakeRefusal(.other, $0) }
            ?? speaker.admit(hello, as: ClientID(connection.token), now: now)
        if let refusal {
            refuse(connection, refusal)
            return false
        }
        dropConnections(replacedBy: hello, token: connection.token, for: speaker, now: now)
        accepted[connection.token]?.hello = hello
        unidentified.remove(connection.token)
        connection.frames.payloadLimit = Frame.payloadBytes
        connection.queue { output in
            Frame.append(.welcome, to: &output) { speaker.handshake.append(to: &$0) }
        }
        send([], on: connection)
        return true
    }

    /// Only who has shown the parent's id hears of the restore, and nobody hears this cluster's id.
    private func refuseOtherCluster(
        _ hello: Handshake, _ connection: FrameConnection, for speaker: some NodeSpeaker,
        now: Instant
    ) {
        // A connection without an address was reset after its hello, and its sender tries again.
        guard let address = connection.address else { return }
        let isParent = speaker.recognizesParent(hello, from: "\(address)", now: now)
        refuse(
            connection,
            isParent && hello.common != nil
                ? HandshakeRefusal(
                    .restored, "an old cluster meets the one that was restored from it")
                : HandshakeRefusal(.other, speaker.handshake.objection(to: hello) ?? ""))
    }

    private func answer(
        _ knock: Knock, on connection: FrameConnection, for speaker: some NodeSpeaker, now: Instant
    ) {
        let objection =
            knock.receiver == speaker.handshake.node
            ? security.objection(connection.socket, as: .node, knock.sender)
            : "node \(knock.receiver) is not at this address"
        if let objection { return refuse(connection, HandshakeRefusal(.other, objection)) }
        wasReached = true
        links.first { $0.peer == knock.sender }?.hasten(now: now)
        say(knock.answer(isKnown: speaker.callsBack(knock)), on: connection)
    }

    /// A node keeps one link to each peer, so it has given up its older ones. Nothing is written on
    /// them here, and a close that was lost in an outage would never be noticed.
    private func dropConnections(
        replacedBy hello: Handshake, token: UInt64, for speaker: some NodeSpeaker, now: Instant
    ) {
        guard hello.role == .node else { return }
        for (older, found) in accepted where older < token {
            guard let known = found.hello, known.role == .node, known.node == hello.node,
                known.incarnation == hello.incarnation
            else { continue }
            drop(older, for: speaker, now: now)
        }
    }

    /// Hears the answer to this node's hello. False when it is not the peer's.
    private func meet(
        _ welcome: Handshake, _ link: OutboundLink, _ connection: FrameConnection,
        for speaker: some NodeSpeaker
    ) -> Bool {
        if let why = link.objection(to: welcome, on: connection, speaker.handshake) {
            note(HandshakeRefusal(.other, why), of: link)
            return false
        }
        if let refusal = speaker.meet(welcome) {
            note(refusal, of: link)
            // A new disk may know no other member that it could ask.
            say(refusal, on: connection)
            return false
        }
        link.opened(connection)
        link.welcome = welcome
        // A peer whose log does not name this node's address answers here.
        connection.frames.payloadLimit = Frame.payloadBytes
        log.write(.info, "linked", [("peer", "\(link.peer)")])
        return true
    }

    private func note(_ refusal: HandshakeRefusal, of link: OutboundLink) {
        let reason = refusal.explanation
        guard link.remember(refusal: reason), !refusal.answersKnock else { return }
        log.write(.warning, "peer refuses", [("peer", "\(link.peer)"), ("why", reason)])
    }

    private func name(of connection: FrameConnection) -> String {
        (try? connection.socket.peerName()) ?? "a connection in this process"
    }

    private func refuse(_ connection: FrameConnection, _ refusal: HandshakeRefusal) {
        noteRefused(connection, refusal.reason)
        say(refusal, on: connection)
    }

    /// A node that is refused tries again every second: the log says it once.
    private func noteRefused(_ connection: FrameConnection, _ reason: String) {
        let name = name(of: connection)
        let known = String(name[..<(name.lastIndex(of: ":") ?? name.endIndex)]) + reason
        guard !refusals.contains(known) else { return }
        if refusals.count == Self.refusalLimit { refusals.removeFirst() }
        refusals.append(known)
        log.write(.warning, "refused a connection", [("from", name), ("why", reason)])
    }

    private func say(_ refusal: HandshakeRefusal, on connection: FrameConnection) {
        connection.queue { output in
            Frame.append(.refusal, to: &output) { refusal.append(to: &$0) }
        }
        _ = connection.flush(poller)
    }

    // MARK: Writing

    /// Queues frames, unless the destination has no connection or does not keep up.
    func send(
        _ bytes: [UInt8], to destination: Destination, for speaker: some NodeSpeaker, now: Instant
    ) {
        switch destination {
        case .peer(let peer):
            guard let connection = connection(to: peer),
                connection.pendingBytes <= OutboundLink.queueBytes
            else { return }
            send(bytes, on: connection)
        case .client(let id):
            guard let connection = accepted[id.value]?.connection else { return }
            guard connection.pendingBytes <= Self.clientQueueBytes else {
                return drop(id.value, for: speaker, now: now)
            }
            send(bytes, on: connection)
        }
    }

    /// The link to the peer. While this node's log does not name the peer, there is none: then the
    /// newest connection that the peer opened.
    private func connection(to peer: NodeID) -> FrameConnection? {
        if let link = links.first(where: { $0.peer == peer }) { return link.connection }
        return accepted.values.filter { $0.hello?.node == peer }.map(\.connection)
            .max { $0.token < $1.token }
    }

    private func send(_ bytes: [UInt8], on connection: FrameConnection) {
        connection.queue(bytes)
        guard !connection.isQueued else { return }
        connection.isQueued = true
        queued.append(connection)
    }

    /// Tells every gateway at once that this node is crashing in a read.
    func reportCrash(in read: ReadFingerprint) {
        for client in accepted.values where client.hello?.role == .gateway {
            client.connection.queue { output in
                Frame.append(.readCrashed, to: &output) { read.append(to: &$0) }
            }
            _ = client.connection.flush(poller)
        }
    }

    /// Writes what was queued in this turn.
    func flush(for speaker: some NodeSpeaker, now: Instant) {
        let connections = queued
        queued.removeAll(keepingCapacity: true)
        for connection in connections {
            connection.isQueued = false
            if !connection.flush(poller) { drop(connection.token, for: speaker, now: now) }
        }
    }
}
