import ClusterClient
import Crypto
import Delivery
package import Diagnosis
import Gateway
import HTTPWire
import Ledger
package import Linux
import Monitoring
import PeerWire
import Records

/// A running gateway, or one of its event loops (`GatewayLoops`), which owns its sockets. Made and run on one thread.
package final class GatewayServer {
    /// Shared by the loops of this process.
    private static let patternless: Locked<PatternlessRuns.Contents> = .init(.init())

    /// What another thread wants done on this loop.
    typealias Message = @Sendable (GatewayServer, Instant) -> Void

    static let listenToken: UInt64 = 0
    static let inboxToken: UInt64 = 1
    static let unidentifiedToken: UInt64 = 2
    static let firstLinkToken: UInt64 = 16
    /// Tokens below it are links': one is used an attempt, so they must outlast the process.
    static let firstClientToken: UInt64 = 1 << 48
    /// Connections of a gateway, unless three quarters of its open files are fewer. Beyond it the longest idle
    /// one is closed.
    static let connectionLimit = 16_384
    /// How often deadlines of connections are looked at.
    static let sweepNanoseconds: UInt64 = 250_000_000

    let configuration: GatewayConfiguration
    let log: ServerLog
    let loops: GatewayLoops
    /// Of this one among them.
    let place: Int
    /// Watches the links and the clients that have shown a good token.
    let poller: Poller
    /// Watches the listener and all other clients. Each turn serves a few of them, so that identified
    /// clients do not wait for them, however many there are.
    let unidentified: Poller
    /// Of the first loop, which accepts for all.
    var listener: Listener?
    /// Set under `serve`.
    private(set) var standing: HostStanding?
    let inbox: Mailbox<Message>
    let passwords: WorkerThreads
    /// Passwords that are hashed or wait for it.
    var hashCount: Int = 0
    let accessLog: AccessLog?
    /// The earliest time at which another refused origin is logged.
    var nextOriginWarning: Instant?
    /// The worker of the readers that compute.
    let computations: WorkerThreads
    let replayWorkers: ReplayWorkers = .init()
    let features: Features
    private(set) lazy var links: NodeLinks = .init(of: self)
    /// For connections to come; nil for plain HTTP.
    var web: TLSContext?
    var core: GatewayCore
    var cluster: ClusterClient
    var metrics = GatewayMetrics()
    /// Of answers that are made now.
    var date = HTTPDate()
    var slots: [ClientConnection?] = []
    var freeSlots: [Int] = []
    var slotOfToken: [UInt64: Int] = [:]
    var queued: [ClientConnection] = []
    /// Connections whose responses were completed, until `startNextRequests`.
    var responded: [ClientConnection] = []
    var waiting = WaitingClients()
    var nextClientToken = GatewayServer.firstClientToken
    var input: [UInt8] = []
    /// Numbers exchanges over all connections, so that no two have one name.
    var lastExchange: UInt32 = 0
    /// Empty: its room is used again.
    var spareDeliveries: [ClusterResult] = []
    var spareActions: [ExchangeAction] = []
    /// Responses that wait for cosignatures.
    var heldProofs: [HeldProof] = []
    /// Requests that came before the directory was known.
    var awaitingDirectory: [ClientConnection] = []
    /// Of the directory that they were judged by last.
    var judgedVersion: UInt64?
    /// Bytes that connections hold, those with bulk requests apart.
    var heldBytes = 0
    /// Bytes that those with bulk requests hold.
    var bulkBytes = 0
    var sweepSchedule: SweepSchedule = .init(
        periodNanoseconds: GatewayServer.sweepNanoseconds)
    /// The idle connections as `makeRoom` last found them, the longest idle one last.
    var idleConnections: [(token: UInt64, since: UInt64)] = []
    var nextSweep = Instant.zero
    var subscribersThisTurn: Int = 0
    var standstill = Standstill()
    /// Told to stop, it ends when neither mail nor events are being handed over, and then at the latest.
    var stopsBy: Instant?
    /// Set from the order to stop until the requests under way are finished.
    private var drain: Drain?
    var isStopping: Bool { stopsBy != nil }
    var takesPart: Bool { standing?.exclusion == nil }

    /// Listens; the links to the nodes are opened by the first turn.
    package convenience init(_ configuration: GatewayConfiguration) throws {
        let loops = try GatewayLoops(count: configuration.loopCount)
        try self.init(configuration, loops, place: 0)
    }

    init(_ configuration: GatewayConfiguration, _ loops: GatewayLoops, place: Int) throws {
        self.configuration = configuration
        self.loops = loops
        self.place = place
        log = ServerLog(source: place == 0 ? "gateway" : "gateway-\(place + 1)")
        web = configuration.web
        accessLog = configuration.accessLog
        poller = try Poller()
        unidentified = try Poller()
        let inbox = loops.places[place].inbox
        self.inbox = inbox
        passwords = try WorkerThreads(count: 2, name: "password")
        computations = try WorkerThreads(count: 1, name: "reports")
        computations.perform(number: 0, Thread.giveWay)
        features = try Features(configuration, loops, place: place)
        let name = configuration.clusterID.publicName
        var settings = configuration.settings
        settings.clusterTag = name.low
        settings.logName = "\(name)"
        settings.version = configuration.version
        core = GatewayCore(
            router: .standard, settings: settings,
            zones: ZoneDatabase.read(configuration.zones, log),
            seed: RandomBytes.makeSeed())
        core.state.clusterName = name
        core.state.patternless = PatternlessRuns { Self.patternless.withLock($0) }
        core.state.hostSecrets = configuration.hostSecrets
        core.state.mailSite.flagsServer = configuration.mail?.name
        core.state.mailSite.flagsUser = configuration.mail?.user
        core.console = ConsoleFiles.console(for: configuration)
        cluster = ClusterClient(
            nodes: configuration.members.map(\.id),
            deadlineNanoseconds: configuration.settings.requestDeadlineNanoseconds,
            key: RandomBytes.make(count: KeyStream.keyByteCount))
        core.features.rateLimits.sharedLogins = { change in loops.logins.withLock(change) }
        cluster.waitingLimitBytes = configuration.memory.waitingBytes
        cluster.presence = GatewayPresence(
            gateway: loops.id, loop: UInt16(place), loopCount: UInt16(loops.places.count))
        input.reserveCapacity(256 * 1_024)
        if place == 0 {
            try listen(on: configuration.listen)
            standing = HostStanding(configuration, webPort: try localPort())
            logStart()
        }
        try poller.register(unidentified, token: Self.unidentifiedToken)
        try poller.register(
            inbox.wakeup.descriptor, token: Self.inboxToken, interest: .read)
    }

    func listen(on address: String) throws {
        let listener = try Listener(
            address, by: configuration.names, hasTLS: configuration.web != nil)
        listener.socket.reserveDescriptors(configuration.connectionLimit)
        try listener.socket.limitBuffers(
            received: GatewayLimits.receivedBytes, unsent: GatewayLimits.unsentBytes)
        try unidentified.register(
            listener.socket.descriptor, token: Self.listenToken, interest: .read)
        self.listener = listener
    }

    package func localPort() throws -> UInt16 { try listener?.socket.localPort() ?? 0 }

    /// Something that ends the gateway from another thread.
    package var stopper: @Sendable () -> Void {
        let loops = loops
        return {
            // The other loops get the last connections before they hear of the stop.
            loops.places[0].inbox.put { first, now in
                first.acceptAll(now: now)
                first.listener = nil
                loops.stop()
            }
        }
    }

    /// Something that gives connections to come another certificate, from another thread.
    package var renewer: @Sendable (TLSContext) -> Void {
        let loops = loops
        return { context in
            loops.tell { loop, _ in
                loop.web = context
                if loop.place == 0 { loop.log.write(.info, "has another certificate", []) }
            }
        }
    }

    /// Something that gets the cluster's status from another thread, and blocks meanwhile.
    package var inspector: @Sendable () -> ClusterView? {
        let inbox = inbox
        return {
            guard let result = try? Mailbox<ClusterView>(isBlocking: true) else { return nil }
            inbox.put { loop, _ in result.put(loop.status(true)) }
            var views: [ClusterView] = []
            result.waitAndTake(into: &views)
            return views.first
        }
    }

    var leaderStatus: NodeStatus? {
        let leader = cluster.leader
        return cluster.nodes.first { $0.id == leader }?.status
    }

    static var now: Instant { Instant(nanoseconds: Clock.monotonicNanoseconds()) }
    static var wall: Timestamp { ClusterClock.now }

    /// Runs this loop's turns until it is stopped.
    func serve() throws {
        Thread.shortenTimeSlice()
        var ready: [Readiness] = []
        while true {
            try poller.wait(timeoutNanoseconds: timeout(), into: &ready)
            date.advance(to: Self.wall)
            let hasServedOthers = try serveOthers(ready, now: Self.now)
            if hasServedOthers {
                // Identified clients that became ready meanwhile do not wait for the next turn.
                try poller.wait(timeoutNanoseconds: 0, into: &ready)
            }
            let now = Self.now
            subscribersThisTurn = 0
            for event in ready {
                switch event.token {
                case Self.unidentifiedToken: break
                case Self.inboxToken: takeMessages(now: now)
                case ..<Self.firstClientToken: links.take(event, now: now)
                default: takeClient(event, now: now)
                }
            }
            links.open(now: now)
            cluster.erasedThrough = loops.newestErasure(knowing: cluster.erasedThrough)
            reportUses(now: now)
            cluster.endTurn(now: now)
            resumeAwaitingDirectory(now: now)
            deliverAll(now: now)
            if takesPart { features.schedule.advance(self, now: now) }
            startNextRequests(now: now)
            cluster.leaseGrants = []
            reportUses(now: now)
            cluster.report(core.features.warnings.takeReports())
            cluster.endTurn(now: now)
            links.sendFrames(now: now)
            if flushQueued(now: now) {
                // Replays whose clients took everything: nobody else may wake this loop for long.
                cluster.endTurn(now: now)
                links.sendFrames(now: now)
            }
            if hasServedOthers { Thread.rest() }
            if advanceStop(now: now) { return stop(now: now) }
            if now >= nextSweep { sweep(now: now) }
        }
    }

    private func takeMessages(now: Instant) {
        var messages: [Message] = []
        inbox.take(into: &messages)
        for message in messages { message(self, now) }
        features.schedule.wake()
    }

    /// Those that it presents, and the cluster's authority.
    var ownCertificates: [TLSCertificate] {
        (web?.certificates ?? []) + configuration.security.certificates
    }

    private func reportUses(now: Instant) {
        guard
            !core.sessionUses.isEmpty || !core.dailyUses.isEmpty
                || !core.features.subscriptionUses.isEmpty
        else { return }
        // Through one access to `core`, so that its state is not copied in every turn.
        func take(_ core: inout GatewayCore, at time: Moment) -> (
            [SessionUse], [SessionUse], [LeaseRequest]
        ) {
            (
                core.sessionUses.take(now: time.now, core.state),
                core.dailyUses.take(now: time.now, core.state),
                core.features.subscriptionUses.take(at: time, core.state)
            )
        }
        let (sessions, days, subscriptions) = take(&core, at: moment(now))
        cluster.report(sessions)
        cluster.report(days)
        cluster.report(subscriptions)
    }

    func beginStop(now: Instant) {
        guard !isStopping else { return }
        stopsBy = now.advanced(byNanoseconds: MailScheduler.endingNanoseconds)
        drain = Drain(now: now)
        for case let connection? in slots {
            connection.http.closesAfterResponse = true
            tickProofWait(connection, now: now)
        }
    }

    /// True when the loop may end.
    private func advanceStop(now: Instant) -> Bool {
        guard let stopsBy else { return false }
        guard let drain else {
            return now >= stopsBy || !features.all.contains(where: \.isDelivering)
        }
        if drain.isOver(slots, cluster, now: now) {
            self.drain = nil
            // Mail goes on until here, because responses wait for it. One more turn records the
            // refusals among the last requests.
            inbox.put { server, now in
                for work in server.features.all { work.close() }
                server.stopsBy = now.advanced(byNanoseconds: MailScheduler.endingNanoseconds)
            }
        }
        return false
    }

    private func stop(now: Instant) {
        for work in features.all { work.stop(self, now: now) }
        links.sendFrames(now: now)
        for case let connection? in slots where connection.http.isIdle {
            _ = try? connection.socket.shutdownWrite()
        }
        passwords.stop()
        computations.stop()
        replayWorkers.stop()
    }

    private func timeout() -> UInt64 {
        let now = Self.now
        guard waiting.isEmpty, responded.isEmpty else { return 0 }
        guard cluster.deliveries.isEmpty || awaitsNewStatus(now: now) else { return 0 }
        let deadline = min(
            nextSweep, drain?.deadline ?? stopsBy ?? nextSweep, cluster.nextDeadline() ?? nextSweep,
            links.deadline ?? nextSweep, takesPart ? features.schedule.deadline : nextSweep)
        return deadline.nanoseconds(since: now)
    }

    // MARK: Clients

    func acceptAll(now: Instant) {
        guard let listener else { return }
        let end = Self.now.advanced(byNanoseconds: GatewayLimits.turnNanoseconds)
        repeat {
            do {
                guard let socket = try listener.socket.accept() else { return }
                try share(socket, now: now)
            } catch {
                log.write(.warning, "accept failed", [("why", "\(error)")])
                return listener.pause(unidentified, token: Self.listenToken, now: now)
            }
        } while Self.now < end
    }

    /// Takes a connection that counts as this loop's.
    func take(_ socket: consuming StreamSocket, now: Instant) throws {
        var isTaken = false
        defer { if !isTaken { loops.closed(in: place) } }
        // When all are owed an answer, this one is closed by being let go of.
        let limit = max(1, configuration.connectionLimit / loops.places.count)
        guard metrics.connections < limit || makeRoom(now: now) else { return }
        if let web {
            let secured = try socket.accepting(by: web)
            secured.detectPlainHTTP()
            try open(secured, now: now)
        } else {
            try open(socket, now: now)
        }
        isTaken = true
    }

    private func open(_ socket: consuming StreamSocket, now: Instant) throws(SystemError) {
        let slot = freeSlots.last ?? slots.count
        let token = nextClientToken
        nextClientToken += 1
        let connection = try ClientConnection(
            socket: socket, slot: slot, token: token, poller: unidentified, now: now)
        connection.http.logName = core.state.settings.logName
        if freeSlots.popLast() == nil { slots.append(nil) }
        slots[slot] = connection
        slotOfToken[token] = slot
        sweepSchedule.schedule(slot, at: .zero)
        metrics.connections += 1
        metrics.acceptedConnections += 1
    }

    /// Reads what a ready client sent. With `limit` bytes of one request there, the rest of it goes
    /// through the queue.
    func takeClient(
        _ event: Readiness, limit: Int = GatewayLimits.shortRequestBytes, now: Instant
    ) {
        guard let slot = slotOfToken[event.token], let connection = slots[slot] else { return }
        if event.isReadable, !connection.isWaiting {
            if connection.http.bytes.count >= limit || mustGiveWay(connection) {
                waitForTurn(connection)
            } else {
                guard read(connection, limit: limit, now: now) else { return }
                drive(connection, now: now)
            }
        }
        // Both directions are over: nothing can be delivered any more.
        if event.isHangUp { return close(connection, now: now) }
        queue(connection)
    }

    /// False when the connection is gone.
    func read(_ connection: ClientConnection, limit: Int, now: Instant) -> Bool {
        var room = limit
        while room > 0, connection.http.wantsBytes {
            input.removeAll(keepingCapacity: true)
            do {
                switch try connection.socket.read(into: &input, limit: room) {
                case .count(let count):
                    room -= count
                    connection.http.receive(input.span, now: now.nanoseconds)
                    if count < StreamSocket.leastReadBytes, !connection.socket.hasPending {
                        return true
                    }
                case .wouldBlock: return true
                case .closed:
                    // Who follows without end and has closed is gone; others may be waiting for
                    // the answer to what they sent.
                    if connection.stream?.isEndless == true {
                        close(connection, now: now)
                        return false
                    }
                    connection.http.receiveEnd()
                    return true
                }
            } catch {
                close(connection, now: now)
                return false
            }
        }
        return true
    }

    func queue(_ connection: ClientConnection) {
        guard !connection.isQueued, !connection.isClosed else { return }
        connection.isQueued = true
        queued.append(connection)
    }

    /// True when the cluster's client has something to send now.
    @discardableResult
    func flushQueued(now: Instant) -> Bool {
        var hasAsked = false
        var place = 0
        while place < queued.count {
            let connection = queued[place]
            place += 1
            writeHeldRows(connection, now: now)
            connection.isQueued = false
            guard !connection.isClosed else { continue }
            sweepSchedule.schedule(connection.slot, at: .zero)
            let watcher = connection.isIdentified ? poller : unidentified
            let isOpen = (try? connection.flush(watcher, now: now)) ?? false
            guard isOpen else {
                close(connection, now: now)
                continue
            }
            countHeld(connection, now: now)
            guard !connection.isClosed else { continue }
            if offerRoom(connection, now: now) { hasAsked = true }
            if canGoOn(connection) { waitForTurn(connection) }
        }
        queued.removeAll(keepingCapacity: true)
        return hasAsked
    }

    func close(_ connection: ClientConnection, now: Instant) {
        guard !connection.isClosed else { return }
        connection.isClosed = true
        // The queue would keep its bytes and its descriptor.
        if connection.isWaiting { waiting.remove(connection) }
        writeAccess(connection, isWhole: false, now: now)
        forgetHeld(connection)
        abandonReads(of: connection)
        sweepSchedule.schedule(connection.slot, at: nil)
        connection.exchange = .none
        connection.leave()
        slots[connection.slot] = nil
        freeSlots.append(connection.slot)
        slotOfToken[connection.token] = nil
        metrics.connections -= 1
        loops.closed(in: place)
    }
}
