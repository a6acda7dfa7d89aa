import Bytes
import ClusterClient
import Diagnosis
import Gateway
import Ledger
import Linux
import PeerWire
import Records

/// A loop's links to the nodes. It hands what they say to the loop's cluster client and state.
final class NodeLinks {
    /// A node that is silent for so long is taken for gone.
    private static let silenceNanoseconds: UInt64 = 3_000_000_000

    private unowned let loop: GatewayServer
    private let handshake: Handshake
    private(set) var links: [OutboundLink]
    private var known: KnownMembers
    /// `known` has changed, and `links` not yet.
    private var areLinksOutdated: Bool = false
    /// When to warn that no node has answered; nil once one has.
    private var noNodeWarningAt: Instant? = GatewayServer.now.advanced(byNanoseconds: 5_000_000_000)
    private var nextLinkToken: UInt64 = GatewayServer.firstLinkToken
    private var lastSilenceCheck: Instant = .zero
    /// Set in the first loop of a separate gateway. Under `serve`, the node checks the host.
    private var restartCheck: RestartCheck?
    /// The members at whose address a cluster has answered that was restored from this one. That one
    /// may stop for a while, so this lasts until the member is linked or removed.
    private(set) var restoredNodes: Set<NodeID> = []
    /// The readings for `ClusterClock` of the nodes that are linked.
    private var clockReadings: [NodeID: Int64] = [:]

    init(of loop: GatewayServer) {
        let configuration = loop.configuration
        self.loop = loop
        handshake = Handshake(
            role: .gateway, clusterID: configuration.clusterID, node: nil,
            incarnation: Identifier(high: 0, low: 0))
        known = KnownMembers(configuration.members, overrides: configuration.addresses)
        links = configuration.members.map { Self.link(to: $0, configuration) }
        guard loop.place == 0, configuration.inProcessPort == nil else { return }
        restartCheck = RestartCheck(
            unit: configuration.unit, listen: configuration.listen, names: configuration.names)
    }

    private static func link(to member: Member, _ configuration: GatewayConfiguration)
        -> OutboundLink
    {
        OutboundLink(
            peer: member.id, address: member.address, security: configuration.security,
            inProcessPort: configuration.inProcessPort)
    }

    /// Whether the cluster's only node runs in this process.
    var isOneProcess: Bool { links.count == 1 && links[0].isInProcess }

    /// The remedy if nodes refuse this gateway because their release is too old for it.
    var restartAdvice: String? {
        LinkText.restartAdvice(
            for: links.filter { $0.retiredProtocol != nil }.map { UInt64($0.peer.value) })
    }

    /// When the next link is to be opened.
    var deadline: Instant? {
        links.lazy.compactMap { if case .waiting(let until) = $0.state { until } else { nil } }
            .min()
    }

    func sweep(now: Instant) {
        dropSilentLinks(now: now)
        reportNoNode(now: now)
        guard restartCheck?.look(at: links, now: now) == true, let check = restartCheck else {
            return
        }
        let obstacles = RestartObstacles(
            disabledUnit: check.disabledUnit, unresolvedAddresses: check.unresolvedAddresses)
        loop.loops.restartObstacles.withLock { $0 = obstacles }
    }

    private func takeLinkToken() -> UInt64 {
        defer { nextLinkToken += 1 }
        return nextLinkToken
    }

    /// Begins to connect to the nodes whose time has come.
    func open(now: Instant) {
        for link in links {
            if let deadline = link.openingDeadline, deadline <= now { drop(link, now: now) }
            guard case .waiting(let until) = link.state, until <= now else { continue }
            link.reportAbsence(to: loop.log, now: now)
            if !link.isInProcess, link.attemptedAt != .zero, known.failedToReach(link.peer) {
                retarget(link, now: now)
                continue
            }
            link.connect(
                by: loop.configuration.names, token: takeLinkToken(), poller: loop.poller, now: now)
        }
    }

    /// Replaces a link that failed by one to its member's other address.
    private func retarget(_ link: OutboundLink, now: Instant) {
        guard let member = known.members.first(where: { $0.id == link.peer }),
            let index = links.firstIndex(where: { $0 === link })
        else { return }
        links[index] = Self.link(to: member, loop.configuration)
        links[index].state = .waiting(
            until: now.advanced(byNanoseconds: OutboundLink.longestBackoffNanoseconds / 2))
    }

    /// Whether no node has answered since the start: the addresses may all be out of date.
    var hasReachedNoNode: Bool { noNodeWarningAt != nil }

    /// Logs once a minute what to do when no node has answered since the start.
    private func reportNoNode(now: Instant) {
        guard loop.place == 0, !isOneProcess, let due = noNodeWarningAt, due <= now,
            restartAdvice == nil
        else { return }
        noNodeWarningAt = now.advanced(byNanoseconds: 60_000_000_000)
        loop.log.write(
            .warning, "no node has answered since the start",
            [
                ("tried", links.map { "\($0.peer)=\($0.address)" }.joined(separator: ",")),
                ("fix", "if these were replaced or moved, name a member: --nodes ID=HOST:PORT"),
            ])
    }

    func take(_ event: Readiness, now: Instant) {
        guard let link = links.first(where: { $0.anyConnection?.token == event.token }) else {
            return
        }
        switch link.state {
        case .waiting: break
        case .connecting(let connection):
            if !link.greet(connection, handshake, loop.poller) { drop(link, now: now) }
        case .greeting(let connection), .open(let connection):
            if event.isWritable, !connection.flush(loop.poller) { return drop(link, now: now) }
            guard event.isReadable else { return }
            let isOpen = connection.read(loop.poller)
            link.heardAt = now
            if !takeFrames(of: link, connection, now: now) || !isOpen { drop(link, now: now) }
            if areLinksOutdated { linkMembers() }
        }
    }

    private func takeFrames(
        of link: OutboundLink, _ connection: FrameConnection, now: Instant
    ) -> Bool {
        do {
            while let (kind, payload) = try connection.frames.next() {
                let bytes = connection.frames.bytes
                guard try take(kind, payload, bytes, link, connection, now: now) else {
                    return false
                }
            }
            connection.frames.compact()
            if !connection.frames.bytes.isEmpty {
                loop.cluster.receiving(from: link.peer, now: now)
            }
            return true
        } catch {
            loop.log.write(
                .warning, "closed a link", [("node", "\(link.peer)"), ("why", "\(error)")])
            return false
        }
    }

    /// False when the link is to be closed.
    private func take(
        _ kind: FrameKind, _ payload: Range<Int>, _ bytes: [UInt8], _ link: OutboundLink,
        _ connection: FrameConnection, now: Instant
    ) throws -> Bool {
        switch kind {
        case .welcome:
            let welcome = try Handshake(payload, bytes.span)
            if let why = link.objection(to: welcome, on: connection, handshake) {
                note(why, link)
                return false
            }
            connection.frames.payloadLimit = Frame.payloadBytes
            link.opened(connection)
            restoredNodes.remove(link.peer)
            if link.isInProcess { loop.standing?.disk = welcome.incarnation }
            noNodeWarningAt = nil
            loop.cluster.opened(link.peer, speaking: welcome.versions, disk: welcome.incarnation)
            loop.log.write(.info, "linked", [("node", "\(link.peer)")])
        case .refusal:
            let refusal = HandshakeRefusal(payload, bytes.span)
            if refusal.code == .restored { restoredNodes.insert(link.peer) }
            note(refusal.explanation, link)
            return false
        case .status:
            var status = withNewestMembers(try NodeStatus(payload, bytes.span))
            awaitRaise(&status, of: link, now: now)
            let leader = loop.cluster.leader
            loop.cluster.heard(status, at: now)
            note(status, now: now)
            if loop.place == 0 { followClock(of: status, now: now) }
            if loop.cluster.leader != leader {
                loop.core.sessionUses.reportAgain()
                loop.core.features.subscriptionUses.reportAgain()
            }
            if status.serves { adoptDirectory(of: link) }
            // A joining node has outdated addresses until its log names it.
            if link.isInProcess, !status.members.contains(where: { $0.id == link.peer }) { break }
            // The link that is being read stays: `take` changes the links afterwards.
            if known.heard(status) { areLinksOutdated = true }
        case .directoryPart: link.directoryBytes += bytes[payload]
        case .directory:
            let directory = link.directoryBytes + bytes[payload]
            link.directoryBytes = []
            do throws(ByteDefect) {
                link.directory = try Directory(whole: directory.span)
            } catch {
                loop.core.state.isDirectoryUnreadable = true
                throw error
            }
            loop.core.state.isDirectoryUnreadable = false
            if loop.core.state.directory != nil { adoptDirectory(of: link) }
        case .directoryChange:
            return follow(try AppliedChange(payload, bytes.span), of: link)
        case .receipts: try loop.cluster.receipts(payload, bytes.span, from: link.peer)
        case .rows: try loop.cluster.rows(payload, bytes.span, from: link.peer)
        case .storedRows: try loop.renderStored(payload, bytes.span, from: link.peer)
        case .commandAnswer: try loop.cluster.commandAnswer(payload, bytes.span, from: link.peer)
        case .clusterAnswer: try loop.cluster.clusterAnswer(payload, bytes.span, from: link.peer)
        case .fetched: try loop.cluster.fetched(payload, bytes.span, from: link.peer, now: now)
        case .leaseGrants:
            try loop.cluster.receiveLeaseGrants(payload, bytes.span)
            loop.features.schedule.wake()
        case .readCrashed:
            loop.cluster.crashed(link.peer, in: try ReadFingerprint(payload, bytes.span))
            loop.log.write(.error, "a read crashed a node", [("node", "\(link.peer)")])
        default: throw FrameDefect.kind(kind.rawValue)
        }
        return true
    }

    /// A leader of the previous release may serve under rules that are too old. It then counts as
    /// not serving, so that the gateway adopts no directory, and is asked to raise them.
    private func awaitRaise(_ status: inout NodeStatus, of link: OutboundLink, now: Instant) {
        guard status.serves, status.rules.version < .minimum else { return }
        status.serves = false
        guard loop.place == 0, let directory = link.directory else { return }
        let wall = loop.moment(now).wall
        let token = directory.tokens.first {
            $0.kind == .administrator && directory.standing(of: $0.id, at: wall) == .usable
        }
        if let token { loop.cluster.requestRaise(of: link.peer, author: token.id, now: now) }
    }

    /// Until a leader is heard, the log of this host's node knows the members better than a status.
    private func withNewestMembers(_ status: NodeStatus) -> NodeStatus {
        guard !loop.core.state.knowsDirectory, !status.serves,
            let newest = loop.configuration.inProcessPort?.facts.withLock({ $0.newest }),
            newest.index > status.membersIndex
        else { return status }
        var status = status
        (status.members, status.membersIndex) = (
            newest.members, max(status.membersIndex, LogIndex(1))
        )
        return status
    }

    /// The node sends the changes of the directory before the status, so this copy is as recent as
    /// the node's was then.
    private func note(_ status: NodeStatus, now: Instant) {
        loop.core.state.logEnd = max(loop.core.state.logEnd, status.nextSequence)
        loop.core.state.logRules = max(loop.core.state.logRules, status.rules.version)
        loop.cluster.erasedThrough = loop.loops.newestErasure(knowing: loop.cluster.erasedThrough)
        loop.core.state.erasedThrough = loop.cluster.erasedThrough
        loop.core.state.areDisksFull =
            loop.cluster.nodes.contains { $0.status?.storage.disk.isLow == true }
            && ClusterStatus.disksAreFull(loop.cluster.nodes)
        // A cluster in this process stands still with it.
        if let time = status.currentAt(
            madeAt: isOneProcess ? now : loop.standstill.earliestArrival(now: now))
        {
            loop.core.state.heardAt = max(loop.core.state.heardAt, time)
        }
    }

    /// A single node outvotes nobody, and a status that waited during a standstill has an old time.
    private func followClock(of status: NodeStatus, now: Instant) {
        guard links.count > 1 || status.members.count > 1 else { return ClusterClock.reset() }
        guard !loop.standstill.isRecent(now: now) else { return }
        clockReadings[status.node] = status.host.agreedTime.map {
            $0.microseconds - Int64(now.nanoseconds / 1_000)
        }
        ClusterClock.follow(
            links.compactMap { $0.connection == nil ? nil : clockReadings[$0.peer] })
    }

    /// Takes over what the node told of the directory, unless a newer one is known. The first one
    /// must be a serving leader's: another node may not have applied its log yet.
    private func adoptDirectory(of link: OutboundLink) {
        guard let directory = link.directory else { return }
        link.directory = nil
        if loop.core.state.directory.map({ $0.version < directory.version }) ?? true {
            loop.core.state.directory = directory
            loop.features.schedule.wake()
        }
    }

    /// Keeps links to the known members, and to no others.
    private func linkMembers() {
        areLinksOutdated = false
        let members: [Member] = known.members
        for link in links where link.isInProcess {
            link.address = members.first { $0.id == link.peer }?.address ?? link.address
        }
        let isGone = { (link: OutboundLink) in
            !members.contains { $0.id == link.peer && $0.address == link.address }
        }
        for link in links where isGone(link) {
            link.anyConnection?.close(loop.poller)
            loop.cluster.lost(link.peer)
            restoredNodes.remove(link.peer)
            loop.log.write(
                .info, "no member any more",
                [("node", "\(link.peer)"), ("address", link.address)])
        }
        links.removeAll(where: isGone)
        for member in members where !links.contains(where: { $0.peer == member.id }) {
            links.append(Self.link(to: member, loop.configuration))
        }
        loop.cluster.follow(members.map(\.id))
    }

    /// Carries out a change that a node has applied, unless another node told of it before. False
    /// when there is a gap: then all of the directory is asked for by a new connection.
    private func follow(_ applied: AppliedChange, of link: OutboundLink) -> Bool {
        guard loop.core.state.directory != nil else {
            return Self.follow(applied, in: &link.directory)
        }
        loop.features.schedule.wake()
        return loop.core.state.changeDirectory(by: applied.change) { Self.follow(applied, in: &$0) }
    }

    private static func follow(_ applied: AppliedChange, in directory: inout Directory?) -> Bool {
        guard let version = directory?.version else { return false }
        if applied.version <= version { return true }
        guard applied.version == version + 1 else { return false }
        return directory?.apply(applied) ?? false
    }

    private func note(_ reason: String, _ link: OutboundLink) {
        guard link.remember(refusal: reason) else { return }
        loop.log.write(.warning, "node refuses", [("node", "\(link.peer)"), ("why", reason)])
    }

    private func drop(_ link: OutboundLink, now: Instant) {
        link.anyConnection?.close(loop.poller)
        if link.connection != nil {
            loop.log.write(.warning, "lost a node", [("node", "\(link.peer)")])
        }
        link.backOff(now: now)
        loop.cluster.lost(link.peer)
    }

    /// Drops links on which a node has said nothing for too long: nodes say how they are every
    /// 100 ms at least, so the other end is gone and nobody told.
    ///
    /// Silence does not count while this loop itself stood still.
    private func dropSilentLinks(now: Instant) {
        defer { lastSilenceCheck = now }
        if now.nanoseconds(since: lastSilenceCheck) > Self.silenceNanoseconds / 2 {
            for link in links { link.heardAt = now }
        }
        for link in links where link.connection != nil {
            guard !isOneProcess else { continue }
            if now.nanoseconds(since: link.heardAt) > Self.silenceNanoseconds {
                drop(link, now: now)
            }
        }
    }

    /// Sends what the cluster's client wants sent.
    func sendFrames(now: Instant) {
        for frames in loop.cluster.frames {
            guard let link = links.first(where: { $0.peer == frames.node }),
                let connection = link.connection
            else { continue }
            connection.queue(frames.bytes)
        }
        loop.cluster.frames.removeAll(keepingCapacity: true)
        for link in links {
            guard let connection = link.connection, connection.pendingBytes > 0 else { continue }
            if !connection.flush(loop.poller) { drop(link, now: now) }
        }
    }
}
