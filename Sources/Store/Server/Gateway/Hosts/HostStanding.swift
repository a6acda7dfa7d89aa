import Bytes
import ClusterClient
import Diagnosis
import Enrolment
import Gateway
import HTTPWire
import Linux
import PeerWire
import Records
import Synchronization

// Invariants:
// - a host is excluded only on the word of another member, never because a lookup or a link fails
// - an excluded host refuses connections from other machines, because only then do clients of the
//   shared name go on to its next address. It does no background work

/// Decides whether this host of `daybook serve` takes part in its cluster.
final class HostStanding {
    /// The time that a start is given to meet the other hosts.
    private static let startNanoseconds: UInt64 = 5_000_000_000
    /// A running node sends each peer a frame every second.
    private static let heardMilliseconds: UInt32 = 2_000

    private let host: HostConfiguration
    private let port: InProcessPort
    private let webPort: UInt16
    private let startedAt: Instant = GatewayServer.now
    private var lastSilentAt: Instant = GatewayServer.now
    /// The disk of this host's node, once that has greeted the gateway.
    var disk: Identifier?
    /// Either `removed` or `copy`.
    private(set) var exclusion: HostExclusion?
    /// Whether the host may yet turn out to be a copy, or to have a wrong clock.
    private(set) var isUnconfirmed: Bool
    /// The value of `mayBeCopy` at the last sweep, which each request reads.
    private var wasInDoubt: Bool
    /// A copy of `EnrolmentStatus.isFounding`, which each request reads.
    private(set) var isFounding: Bool

    init?(_ configuration: GatewayConfiguration, webPort: UInt16) {
        guard let host = configuration.host, let port = configuration.inProcessPort else {
            return nil
        }
        (self.host, self.port, self.webPort) = (host, port, webPort)
        (isUnconfirmed, wasInDoubt) = (host.isMember, host.isMember)
        isFounding = host.enrolment?.withLock { $0.isFounding } ?? false
    }

    func sweep(_ loop: GatewayServer, now: Instant) {
        guard host.isMember, !loop.isStopping else { return }
        if isFounding, let members = loop.leaderStatus?.members,
            members.count(where: { $0.role == .voter }) >= AdmissionDecider.leastVoters
        {
            isFounding = false
            host.enrolment?.withLock { $0.isFounding = false }
        }
        let logEnd = port.logEnd
        host.enrolment?.withLock { $0.logEnd = logEnd }
        let silentSince = port.facts.withLock { $0.silentSince }
        wasInDoubt = mayBeCopy(loop)
        if silentSince != nil, wasInDoubt { lastSilentAt = now }
        let own = loop.cluster.nodes.first { $0.id == port.node }?.status
        if silentSince == nil && own?.host.agreedTime != nil
            || now.nanoseconds(since: lastSilentAt) > Self.startNanoseconds
        {
            isUnconfirmed = false
        }
        let isCopy = silentSince.map { hasDouble(loop, silentFor: now.nanoseconds(since: $0)) }
        let isRemoved = loop.leaderStatus.map(isMissing) ?? (exclusion == .removed)
        let next: HostExclusion? = isRemoved ? .removed : isCopy == true ? .copy : nil
        if next != exclusion { change(to: next, loop, now: now) }
        guard loop.listener == nil else { return }
        let address = exclusion == nil ? loop.configuration.listen : "127.0.0.1:\(webPort)"
        // After a failure the next sweep tries again, and the other hosts report the closed port.
        if (try? loop.listen(on: address)) != nil { host.onListen(address) }
    }

    /// Whether no member has reached the node yet. Only a single voter can lead in silence.
    private func mayBeCopy(_ loop: GatewayServer) -> Bool {
        port.facts.withLock { $0.newest == nil || $0.silentSince != nil }
            && loop.cluster.leader != port.node
    }

    private func isMissing(at leader: NodeStatus) -> Bool {
        guard let own = leader.members.first(where: { $0.id == port.node }) else { return true }
        return own.incarnation != .unknown && own.incarnation != disk ?? own.incarnation
    }

    /// Whether a peer hears this node although it is silent.
    private func hasDouble(_ loop: GatewayServer, silentFor nanoseconds: UInt64) -> Bool {
        guard exclusion == nil, nanoseconds > Self.startNanoseconds else {
            return exclusion == .copy
        }
        return loop.cluster.nodes.filter { $0.id != port.node }.contains { other in
            let link = other.status?.connectivity?.peers.first { $0.id == port.node }
            return link?.silentMilliseconds ?? .max < Self.heardMilliseconds
        }
    }

    private func change(to next: HostExclusion?, _ loop: GatewayServer, now: Instant) {
        exclusion = next
        port.isCopy.store(next == .copy, ordering: .relaxed)
        loop.listener = nil
        Supervisor.present.report(next?.phrase ?? "listens on \(loop.configuration.listen)")
        guard let next else {
            loop.features.schedule.wake()
            return loop.log.write(.info, "serves clients again", [])
        }
        loop.log.write(
            .error, "serves no clients", [("why", next.phrase), ("see", "daybook doctor")])
        for case let connection? in loop.slots {
            connection.http.closesAfterResponse = true
            if connection.stream != nil || connection.http.isIdle && !connection.peer.isLoopback {
                loop.close(connection, now: now)
            }
        }
    }

    // MARK: Requests

    /// The response of an excluded host, of a possible copy to the record of a backup, or of a new
    /// cluster to an event; nil if it serves the request.
    func refusal(of connection: ClientConnection, _ loop: GatewayServer) -> Response? {
        guard exclusion != nil || isFounding || wasInDoubt else { return nil }
        let (head, bytes) = (connection.http.head, connection.http.bytes)
        let match = loop.core.state.router.match(head.method, path: head.path, in: bytes.span)
        let route: Route? = if case .route(let route) = match { route } else { nil }
        let text: String
        if let exclusion {
            // The removal has ended the host's token, but `daybook doctor` must still explain it.
            if exclusion == .removed, connection.peer.isLoopback, asksOwnStatus(connection, loop) {
                return loop.clusterAnswer(true, false, [])
            }
            if let route, HostStatus.isServed(route, despite: exclusion) { return nil }
            text = LinkText.sentence(exclusion.phrase) + " Use another host."
        } else if let route, HostStatus.recordsInHostsName(route), mayBeCopy(loop) {
            text =
                "No member has reached this host since its start, so it may be a copy of another."
        } else {
            guard isFounding, route?.recordsEvents == true else { return nil }
            text = LinkText.sentence(ClusterView.foundingPhrase)
        }
        return loop.core.state.refuse(
            Refusal(.notReady, text),
            on: Route.Surface(ofPath: head.path, in: bytes.span), requestID: connection.requestID)
    }

    /// Whether to send the status although no leader has said which tokens are valid. The node's own
    /// list can be a day old, so only the token in this host's file counts.
    func admitsWithoutLeader(_ connection: ClientConnection, _ loop: GatewayServer, now: Instant)
        -> Bool
    {
        guard !loop.links.isOneProcess, now.nanoseconds(since: startedAt) >= Self.startNanoseconds
        else { return false }
        return asksOwnStatus(connection, loop)
    }

    /// Whether the request is for the status, and has the token in this host's file.
    private func asksOwnStatus(_ connection: ClientConnection, _ loop: GatewayServer) -> Bool {
        let bytes = connection.http.bytes
        return HostStatus.isRequested(by: connection.http.head, bytes.span, loop.core.state) {
            try? RegularFile.open(host.tokenPath)?.read(0..<1_024)
        }
    }

    /// Whether the request is for the `EnrolmentRoute`, and this host has that.
    func isEnrolment(_ connection: ClientConnection) -> Bool {
        guard let enrolment = host.enrolment, connection.http.head.method == .post else {
            return false
        }
        let (bytes, path) = (connection.http.bytes, EnrolmentRoute.path)
        return bytes.span.equals(path.utf8Span.span, in: connection.http.head.path)
            && enrolment.withLock { $0.route != nil }
    }

    /// The response of the `EnrolmentRoute`; nil for all other requests.
    func enrol(_ connection: ClientConnection, isOversized: Bool) -> Response? {
        guard isEnrolment(connection) else { return nil }
        let body = isOversized ? nil : Array(connection.http.bytes[connection.http.body])
        return host.enrolment?.withLock { $0.respond(to: body, from: connection.peer) }
    }

    /// The reason why `/health/member` fails; nil if it passes.
    func memberProblem(in view: ClusterView) -> String? {
        view.memberProblem(of: UInt64(port.node.value))
            ?? host.enrolment?.withLock { $0.unreadiness }
    }

    func complete(_ view: inout ClusterView, showsAddresses: Bool) {
        view.isFounding = isFounding
        let listed = host.enrolment?.withLock { $0 }
        for (index, node) in view.nodes.enumerated() where !node.isReachable {
            guard let volume = listed?.volumes[node.id] else { continue }
            view.nodes[index].volume = volume
            // A waiting host answers on the node's port, so the link's error says nothing.
            (view.nodes[index].linkError, view.nodes[index].isLinkRefused) = (nil, false)
        }
        if showsAddresses {
            view.setupFindings = (listed?.findings ?? []) + host.setupFindings(view)
            view.restoreAdvice = view.serves ? nil : listed?.restoreAdvice
        }
        let lacksPort = !host.isMember && !view.serves && view.voters.count > 1
        view.exclusion = lacksPort ? .noNodePort : exclusion
        if view.exclusion != nil { (view.serves, view.clients) = (false, nil) }
    }
}
