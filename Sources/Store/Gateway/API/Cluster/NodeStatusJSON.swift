import ClusterClient
import Diagnosis
import PeerWire
import Records

/// One node in `GET /v1/cluster`.
enum NodeStatusJSON {
    /// `address` is nil for a reader who may not see addresses.
    static func view(
        _ node: ClusterClient.Node, _ topology: ClusterTopology, _ address: String?, now: Instant
    )
        -> NodeView
    {
        var view = NodeView()
        (view.id, view.address) = (UInt64(node.id.value), address ?? "")
        view.isReachable = node.isOpen && node.status != nil
        view.role = node.status?.role.slug ?? "down"
        view.protocolVersion = node.versions.map { UInt64($0.upperBound) }
        view.storage = SpaceEncoder.view(node.status)
        if let status = node.status {
            addProgress(status, showsAddresses: address != nil, to: &view)
            addIntegrity(status, showsPaths: address != nil, to: &view)
            addSigning(status, to: &view)
            addHost(status.host, showsAddresses: address != nil, to: &view)
        }
        if !view.isReachable { view.silentMilliseconds = topology.silence(of: node, now: now) }
        TopologyEncoder.add(node, in: topology, to: &view)
        guard let member = topology.members.first(where: { $0.id == node.id }) else { return view }
        view.membership = MemberJSON.slug(of: member.role)
        guard let end = topology.leader?.lastIndex.value else { return view }
        view.incarnation = .some(
            member.incarnation == .unknown ? nil : member.incarnation.description)
        view.isDistrusted = member.isDistrusted
        let isKnown = topology.leader?.serves == true && member.durable > .zero
        view.lagEntries = .some(isKnown ? end - min(member.durable.value, end) : nil)
        return view
    }

    private static func addProgress(
        _ status: NodeStatus, showsAddresses: Bool, to view: inout NodeView
    ) {
        view.clockAheadMilliseconds = status.clockDifference.map { $0 / 1_000 }
        view.logAheadMilliseconds = status.logAhead.map { $0 / 1_000 }
        (view.term, view.commit) = (status.term.value, status.commit.value)
        (view.applied, view.lastIndex) = (status.applied.value, status.lastIndex.value)
        view.nextSequence = status.nextSequence.value
        view.retention = status.retention.map(RetentionStatusEncoder.nodeView)
        guard showsAddresses else { return }
        view.reachesElsewhere = status.elsewhere.map { member in
            var peer = NodeView.Peer()
            (peer.id, peer.address) = (UInt64(member.id.value), member.address)
            return peer
        }
    }

    private static func addIntegrity(
        _ status: NodeStatus, showsPaths: Bool, to view: inout NodeView
    ) {
        view.differedFrom = status.differedFrom?.value
        view.alteredFrom = status.alteration?.sequence.value
        view.alteration = status.alteration?.message
        view.contradictsLeader = status.contradictsLeader
        view.refusedDisks = status.members.filter(\.isDistrusted).map { UInt64($0.id.value) }
        view.setAside = status.setAside.map { store in
            var shown = NodeView.SetAsideStore()
            shown.path =
                showsPaths ? store.path : String(store.path.split(separator: "/").last ?? "")
            shown.cause = store.isFromRepair ? "repair" : "restore"
            shown.mayHoldErased = store.mayHoldErased
            return shown
        }
    }

    private static func addHost(
        _ host: HostCondition, showsAddresses: Bool, to view: inout NodeView
    ) {
        view.oldHosts = host.oldHosts.map { old in
            var peer = NodeView.Peer()
            (peer.id, peer.address) = (
                UInt64(old.node?.value ?? 0), showsAddresses ? old.address : ""
            )
            return peer
        }
        guard showsAddresses else { return }
        view.restartObstacles = RestartObstacles(
            disabledUnit: host.disabledUnit, unresolvedAddresses: host.unresolvedAddresses)
    }

    private static func addSigning(_ status: NodeStatus, to view: inout NodeView) {
        if status.treeSize > 0 {
            (view.treeEvents, view.signedEvents) = (status.treeSize, status.checkpointSize)
        }
        guard let signing = status.signing else { return }
        view.hasLogKey = signing.keyID != nil
        view.logKeyID = signing.keyID.map(SigningStatus.text(ofKey:))
        view.unsignedSeconds = UInt64(signing.unsignedSeconds)
        view.isSigningStalled = signing.isStalled
    }
}
