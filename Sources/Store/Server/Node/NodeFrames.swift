import Ledger
import Linux
import PeerWire
import Records
import Replica
import SegmentLog
import Synchronization

// Handles a node's incoming frames from peers and gateways, and maintains its links to the members.

extension NodeServer: NodeSpeaker {
    func hello(to peer: NodeID) -> Handshake {
        guard !silence.isOver else { return handshake.claiming(replica.claim) }
        return Knock(from: identity.nodeID, to: peer)
            .hello(in: identity.clusterID, versions: handshake.versions)
    }

    func recognizesParent(_ hello: Handshake, from address: String, now: Instant) -> Bool {
        guard read({ $0.descends(from: hello.clusterID) }) else { return false }
        oldHosts.note(.init(address: address, node: hello.node ?? Knock(hello)?.sender), now: now)
        return true
    }

    func callsBack(_ knock: Knock) -> Bool {
        guard !isNew, replica.members.contains(where: { $0.id == knock.sender }) else {
            return false
        }
        knockers.insert(knock.sender)
        return true
    }

    func admit(_ hello: Handshake, as client: ClientID, now: Instant) -> HandshakeRefusal? {
        if let refusal = restoreObjection(to: hello) ?? replica.objection(to: hello) {
            return refusal
        }
        if hello.role == .gateway, let version = hello.common {
            replica.clientConnected(client, speaking: version, &turn)
        }
        return nil
    }

    func meet(_ welcome: Handshake) -> HandshakeRefusal? {
        if let refusal = restoreObjection(to: welcome) ?? replica.memberObjection(to: welcome) {
            return refusal
        }
        replica.greeted(by: welcome)
        if let peer = welcome.node, knockers.remove(peer) != nil { replica.hastenHealth() }
        return nil
    }

    func refused(by peer: NodeID, _ refusal: HandshakeRefusal) {
        if !silence.isOver { silence.note(refusal, now: turn.now) }
        replica.refused(by: peer, refusal, &turn)
    }

    func arriving(_ kind: FrameKind, from peer: NodeID) {
        replica.arriving(kind, from: peer, &turn)
    }

    func gone(_ client: ClientID) { replica.clientGone(client) }

    func take(
        _ kind: FrameKind, _ payload: Range<Int>, _ bytes: Span<UInt8>, from other: Handshake,
        as client: ClientID, now: Instant
    ) throws {
        if let peer = other.node {
            return replica.receive(
                kind, payload, in: bytes, from: peer, disk: other.incarnation, &turn)
        }
        switch kind {
        case .submit:
            try replica.submit(payload, in: bytes, from: client, &turn)
        case .query:
            replica.query(try Query(payload, bytes), from: client, &turn)
        case .command:
            replica.command(try CommandRequest(payload, bytes), from: client, &turn)
        case .clusterCommand:
            replica.cluster(try ClusterCommand(payload, bytes), from: client, &turn)
        case .sessionUses: replica.noteUses(try SessionUsesFrame.uses(payload, bytes))
        // A gateway of 0.7.0 sends these until it hears that old rules were raised, and then claims leases.
        case .subscriptionUses: _ = try SubscriptionUsesFrame.uses(payload, bytes)
        case .leaseRequests:
            replica.noteLeases(try LeaseFrames.requests(payload, bytes), from: client, &turn)
        case .gatewayPresence:
            replica.notePresence(try GatewayPresence(payload, bytes), from: client, &turn)
        case .mailReports: replica.noteMail(try MailReportsFrame.reports(payload, bytes))
        case .fetch: replica.fetch(try Fetch(payload, bytes), from: client, &turn)
        default: throw FrameDefect.kind(kind.rawValue)
        }
    }

    // MARK: Members

    /// Updates connections after the cluster's state changes: connects to the current members, and
    /// drops peers that are no longer allowed.
    func followMembers(now: Instant) {
        if !silence.isOver { advanceSilence(now: now) }
        let isSilent = !silence.isOver
        let basis = read { LinkBasis(of: $0, isSilent: isSilent) }
        guard basis != linked else { return }
        linked = basis
        let handshake = handshake
        // Drop an address override once the applied log has the same address; from then on the log
        // decides.
        addresses.removeAll { replica.ledger.membership.row($0.id)?.address == $0.address }
        replica.elsewhere = addresses.filter { given in
            replica.members.contains { $0.id == given.id && $0.address != given.address }
        }
        let newest = replica.newestMembers
        inProcessPort?.facts.withLock {
            $0 = .init(newest: newest, silentSince: isSilent ? silence.since : nil)
        }
        connections.link(
            to: isNew ? [] : replica.members.filter { $0.id != handshake.node }.map(reached))
        connections.drop(for: self, now: now) { hello in
            handshake.objection(to: hello).map { HandshakeRefusal(.other, $0) }
                ?? replica.memberObjection(to: hello)
        }
    }

    /// A joining host opens no connections until its log lists it as a member: early entries have
    /// outdated addresses, such as the first node's loopback address. Meanwhile it replies on the
    /// connections that the members open.
    private var isNew: Bool {
        inProcessPort != nil && identity.isJoining
            && !replica.members.contains { $0.id == identity.nodeID }
    }

    private func advanceSilence(now: Instant) {
        let members = read { $0.newestMembers.members }
        silence.advance(
            isReached: connections.wasReached || members.allSatisfy { $0.id == identity.nodeID },
            isCopy: inProcessPort?.isCopy.load(ordering: .relaxed) == true)
        // The links have only knocked so far.
        if silence.isOver { connections.forgetLinks() }
        if silence.takeWarning(now: now) {
            log.write(.warning, "the node waits for a member to reach it at its address", [])
        }
    }

    /// Returns `member` with the address to connect to. `--nodes` overrides the address in the log.
    private func reached(_ member: Member) -> Member {
        guard let given = addresses.first(where: { $0.id == member.id }) else { return member }
        if !connections.links.contains(where: {
            $0.peer == given.id && $0.address == given.address
        }) {
            log.write(
                .warning, "reaches a node elsewhere than the log says",
                [("node", "\(given.id)"), ("address", given.address), ("log", member.address)])
        }
        return given
    }
}

/// The state that determines which links a node opens and which connections it accepts.
struct LinkBasis: Equatable {
    private let membersVersion: UInt64
    private let serves: Bool
    private let rules: LogRules
    private let isSilent: Bool

    init(of replica: borrowing Replica, isSilent: Bool) {
        self.isSilent = isSilent
        membersVersion = replica.membersVersion
        serves = replica.serves
        rules = replica.rules
    }
}
