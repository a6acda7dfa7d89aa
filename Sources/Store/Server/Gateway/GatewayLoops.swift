import ClusterClient
import Crypto
import Delivery
import Diagnosis
import Gateway
import HTTPWire
import Linux
import Records
import Synchronization

// Several event loops in one gateway, each on a thread of its own. To the cluster each is a gateway by itself, with
// links, a directory and limits of its own; a request never waits for another loop.

/// The loops of one gateway, and the little that they know of each other.
///
/// `SO_REUSEPORT` was rejected: it spreads the few long connections of applications unevenly, and a
/// second gateway started by mistake would take half of them.
final class GatewayLoops: Sendable {
    final class Place: Sendable {
        let inbox: Mailbox<GatewayServer.Message>
        /// Connections that it has, or was handed.
        fileprivate let connections = Atomic<Int>(0)
        fileprivate let counters = Locked(GatewayCounters())

        init() throws(SystemError) { inbox = try Mailbox() }
    }

    /// A connection on its way to another loop.
    final class HandedSocket: Sendable {
        private let socket: Mutex<StreamSocket?>

        init(_ socket: consuming StreamSocket) { self.socket = Mutex(socket) }

        func take() -> StreamSocket? { socket.withLock { $0.take() } }
    }

    let places: [Place]
    /// The id by which nodes recognize the loops as one gateway.
    let id: Identifier = .init(high: RandomBytes.makeSeed(), low: RandomBytes.makeSeed())
    /// The first loop asks witnesses, and all tell what these signed.
    let cosignatures: Locked<Cosignatures> = Locked(Cosignatures())
    /// The first loop's trouble with monitors, for the status of all.
    let monitorProblem: Locked<String?> = .init(nil)
    /// The result of the first loop's `OverdueWatch`, for the status of all.
    let overdueSubscriptions: Locked<[SubscriptionID: Timestamp]> = .init([:])
    /// The result of the first loop's `RestartCheck`, for the status of all.
    let restartObstacles: Locked<RestartObstacles> = .init(RestartObstacles())
    /// The time at which this gateway first had a confirmed directory.
    let recordsBackupsSince: Locked<Timestamp?> = .init(nil)
    let hasBackupTimer: Bool =
        SmallFile.exists("/run/systemd/system")
        && SmallFile.exists("/lib/systemd/system/daybook-backup.timer")
    /// The numbers of the messages that a mute holds, by the place of the loop that holds them.
    let heldMail: Locked<[Int: Set<UInt64>]> = Locked([:])
    /// Any loop may see sign-in fail, and all report it.
    let signInFailure: Locked<SignInFailure?> = .init(nil)
    /// The version of the newest directory by which a command was answered.
    private let directoryVersion = Atomic<UInt64>(0)
    /// The newest erasure that any loop knows of.
    private let erasedThrough: Atomic<UInt64> = Atomic(0)
    /// Failed logins, whichever loop they came to.
    let logins: Locked<LoginThrottle> = Locked(LoginThrottle(seed: RandomBytes.makeSeed()))
    /// Refused attempts of all loops, until one of them records them.
    let refusals: Locked<RefusalSchedule> = Locked(RefusalSchedule())
    let refusedPosts: Locked<RefusedPostReporter> = Locked(RefusedPostReporter())
    /// The exit result of each loop but the first: an error message, or nil.
    private let ended: Mailbox<String?>

    init(count: Int) throws(SystemError) {
        var places: [Place] = []
        for _ in 0..<count { places.append(try Place()) }
        self.places = places
        ended = try Mailbox(isBlocking: true)
    }

    var areSeveral: Bool { places.count > 1 }

    func tell(_ message: @escaping GatewayServer.Message) {
        for place in places { place.inbox.put(message) }
    }

    func stop() { tell { $0.beginStop(now: $1) } }

    // MARK: Connections

    /// The loop for a connection, which counts as its own from now on.
    ///
    /// All of one address go to one loop, so that the limits of an address hold. Proxies that are trusted and this
    /// machine stand for many clients: theirs go where the fewest are.
    func choose(for peer: ClientAddress?, trusted: [AddressBlock]) -> Int {
        guard areSeveral else { return 0 }
        let place: Int
        if let peer, !peer.isLoopback, !trusted.contains(where: { $0.contains(peer) }) {
            place = Int(UInt(bitPattern: peer.hashValue) % UInt(places.count))
        } else {
            let counts = places.map { $0.connections.load(ordering: .relaxed) }
            place = counts.firstIndex(of: counts.min() ?? 0) ?? 0
        }
        places[place].connections.wrappingAdd(1, ordering: .relaxed)
        return place
    }

    func closed(in place: Int) {
        guard areSeveral else { return }
        places[place].connections.wrappingSubtract(1, ordering: .relaxed)
    }

    // MARK: The directory

    /// A command was answered by what this directory says.
    func answered(by version: UInt64) {
        guard areSeveral else { return }
        directoryVersion.max(version, ordering: .relaxed)
    }

    /// Whether somebody may know a newer directory from another loop: who made a token uses it at once.
    func isAhead(of version: UInt64) -> Bool {
        directoryVersion.load(ordering: .relaxed) > version
    }

    // MARK: Erasures

    /// The newest erasure that any loop knows of, given the newest that this one does.
    func newestErasure(knowing own: LogIndex) -> LogIndex {
        guard areSeveral else { return own }
        let shared = LogIndex(erasedThrough.load(ordering: .relaxed))
        if shared < own { erasedThrough.max(own.value, ordering: .relaxed) }
        return max(shared, own)
    }

    // MARK: Counters

    /// Sums the counters of all loops, using `own` for this one.
    ///
    /// The other loops' counters may be a quarter of a second old. Sums never decrease, whichever
    /// loop is asked, because each publishes its counters before it responds.
    func sum(with own: GatewayCounters, of place: Int) -> GatewayCounters {
        guard areSeveral else { return own }
        note(own, of: place)
        return places.reduce(into: GatewayCounters()) { sum, place in
            sum.add(place.counters.withLock { $0 })
        }
    }

    func note(_ counters: GatewayCounters, of place: Int) {
        places[place].counters.withLock { $0 = counters }
    }

    // MARK: Threads

    /// Starts all loops but the first. When one fails, all are told to end.
    func startOthers(_ configuration: GatewayConfiguration) throws(SystemError) {
        for place in places.indices.dropFirst() {
            let thread = try Thread.start(name: "gateway-\(place + 1)") { [self] in
                do {
                    try GatewayServer(configuration, self, place: place).serve()
                    ended.put(nil)
                } catch {
                    ended.put("\(error)")
                    stop()
                }
            }
            _ = consume thread
        }
    }

    /// Returns when all loops but the first have ended, with what the first of them failed with.
    func waitForOthers() throws {
        var ends: [String?] = []
        while ends.count < places.count - 1 {
            var more: [String?] = []
            ended.waitAndTake(into: &more)
            ends += more
        }
        if let failure = ends.compactMap(\.self).first { throw NodeFailure(failure) }
    }
}

extension GatewayServer {
    /// Runs the gateway until it is stopped, this thread being its first loop.
    package func run() throws {
        try loops.startOthers(configuration)
        do {
            try serve()
        } catch {
            loops.stop()
            throw error
        }
        try loops.waitForOthers()
        accessLog?.stop()
    }

    /// Hands a new connection to the loop that it is for.
    func share(_ socket: consuming StreamSocket, now: Instant) throws {
        let peer = loops.areSeveral ? try? socket.peerName() : nil
        let chosen = loops.choose(
            for: peer.flatMap { ClientAddress(endpoint: $0) },
            trusted: configuration.settings.trustedProxies)
        guard chosen != place else { return try take(socket, now: now) }
        let handed = GatewayLoops.HandedSocket(socket)
        loops.places[chosen].inbox.put { $0.take(handed, now: $1) }
    }

    /// Takes a connection that another loop accepted.
    func take(_ handed: GatewayLoops.HandedSocket, now: Instant) {
        guard let socket = handed.take() else { return }
        do {
            try take(socket, now: now)
        } catch {
            log.write(.warning, "accept failed", [("why", "\(error)")])
        }
    }

    var counters: GatewayCounters {
        GatewayCounters(
            gateway: metrics, mail: features.mail.metrics,
            isDeliveringMail: features.mail.desk.isDelivering(at: Self.now),
            sinks: features.sinks.metrics,
            monitors: features.monitors.metrics, limited: core.features.rateLimits.refused,
            resent: cluster.resentCount)
    }
}
