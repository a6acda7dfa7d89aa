package import ClusterClient
import Delivery
package import Diagnosis
package import Ledger
import PeerWire
package import Records
package import Times

/// Builds the status for `GET /v1/cluster` and `daybook status`.
package enum ClusterStatus {
    /// The state of the cluster as the gateway has heard it. `addresses`: nil for a reader who may not know
    /// where nodes are reached.
    package static func view(
        _ nodes: [ClusterClient.Node], addresses: [NodeID: String]?, clusterID: Identifier,
        version: String, mail: MailBook? = nil, monitors: MonitorBook? = nil,
        heldMail: Set<UInt64> = [], access: Directory? = nil,
        warnings: [ReportedWarning] = [],
        certificates: [CertificateRow] = [], witnesses: [WitnessStatus] = [],
        targets: TargetSite = TargetSite(), zones: TimeZones? = nil, backups: BackupsView? = nil,
        at time: Timestamp = .absent, now: Instant = .zero
    ) -> ClusterView {
        var view = view(of: nodes, addresses: addresses, now: now)
        (view.clusterID, view.version) = (clusterID.description, version)
        for (index, node) in view.nodes.enumerated() {
            view.nodes[index].storage.daysLeft = DiskAccount(node, backups).daysLeft
        }
        if let mail {
            let due = mail.owed.first { owed in
                // A refused message has a finding of its own, and one without a monitor is no longer wanted.
                guard !owed.isSetAside,
                    owed.isKept || !owed.order.isOfIncidents || !mail.keepsNotices
                else { return false }
                guard let monitors, let zones else { return true }
                return !heldMail.contains(owed.id)
                    && !QuietMail.isWhollyMuted(owed, monitors, zones, now: time)
            }
            view.mail = MailJSON.view(mail, due: due, monitors: monitors?.monitors ?? [])
        }
        if let access {
            addAccess(access, targets, at: time, to: &view)
            if var summary = view.access, let rules = ClusterTopology(nodes).leader?.rules.version {
                AccessStatus.addWithdrawals(access, rules: rules, to: &summary)
                view.access = summary
            }
            let awaited = ClusterTopology(nodes).leader?.storage.compaction.removed?.readers ?? []
            view.compaction?.run?.waitedFor = awaited.compactMap { ListedReaders.view($0, access) }
            view.limits = LimitStatus.views(access, nodes, at: time)
        }
        view.doubtedSettings = warnings.map(doubtedSetting)
        view.certificates = certificates.map { $0.view(showsFile: addresses != nil, at: time) }
        view.witnesses = witnesses.map { WitnessEncoder.view($0, showsError: addresses != nil) }
        return view
    }

    /// The members that come from the nodes' reports.
    private static func view(
        of nodes: [ClusterClient.Node], addresses: [NodeID: String]?, now: Instant
    )
        -> ClusterView
    {
        let statuses = nodes.compactMap(\.status)
        let topology = ClusterTopology(nodes)
        let leader = topology.leader
        let newest = statuses.max { $0.commit < $1.commit }
        var view = ClusterView()
        view.leader = leader.map { UInt64($0.node.value) }
        view.term = statuses.map(\.term).max()?.value ?? 0
        view.serves = leader?.serves ?? false
        view.reportsFullDisks = disksAreFull(nodes)
        view.slowReports = leader.flatMap(SlowReports.init)?.view
        TopologyEncoder.add(topology, to: &view)
        view.commit = newest?.commit.value ?? 0
        view.nextSequence = newest?.nextSequence.value ?? 0
        view.compaction = (leader ?? newest).map { CompactionJSON.view($0.storage.compaction) }
        view.retention = leader?.retention.map(RetentionStatusEncoder.view)
        view.upgrade = upgrade(leader, nodes)
        view.nodes = nodes.map { node in
            NodeStatusJSON.view(node, topology, addresses.map { $0[node.id] ?? "" }, now: now)
        }
        view.oldFiles = OldFilesView(of: view)
        return view
    }

    /// Whether the leader refuses events for want of room, by the rule of `ReplicatedLog.lacksRoom`.
    /// Without a leader, whether too many nodes lack room: a full disk cannot store a vote.
    package static func disksAreFull(_ nodes: [ClusterClient.Node]) -> Bool {
        let statuses = nodes.compactMap(\.status)
        guard let leader = ClusterTopology(nodes).leader else {
            return statuses.count { $0.storage.disk.isLow } > (nodes.count - 1) / 2
        }
        let voters = leader.members.filter { $0.role == .voter }.map(\.id)
        let low = statuses.count { $0.storage.disk.isLow && voters.contains($0.node) }
        return leader.storage.disk.isLow || low > (voters.count - 1) / 2
    }

    /// Adds the members that only the cluster's administrators see.
    private static func addAccess(
        _ directory: Directory, _ targets: TargetSite, at time: Timestamp,
        to view: inout ClusterView
    ) {
        view.access = AccessStatus.view(directory)
        view.sinks = directory.sinks.compactMap {
            SinkJSON.view($0, logEnd: Sequence(view.nextSequence), at: time, targets, directory)
        }
        view.missingHeartbeatTarget = targets.missingHeartbeat(directory)
        view.isClientSecretReadable = directory.provider.map {
            $0.clientSecret(key: targets.key) != nil
        }
        if case let tokens = MadeTokens.ofAbsentUsers(in: directory, at: time), !tokens.isEmpty {
            let names = tokens.prefix(AccessStatus.nameLimit).map {
                MadeTokens.name($0, in: directory)
            }
            view.tokensOfAbsentUsers = NameList(count: tokens.count, first: names)
        }
        guard !directory.targets.rows.isEmpty else { return }
        view.storedTargets = UInt64(directory.targets.rows.count)
        view.unreadableTargets = targets.unreadable
        view.forbiddenTargets = targets.forbidden
    }

    private static func doubtedSetting(_ warning: ReportedWarning) -> DoubtedSettingView {
        var view = DoubtedSettingView()
        (view.application, view.host) = (warning.doubt.application, warning.doubt.host)
        (view.setting, view.since) = (warning.doubt.setting.slug, warning.since)
        (view.message, view.command) = (warning.doubt.message, warning.doubt.command)
        return view
    }

    /// The rules in force, and the servers that block newer rules known to this gateway or are left
    /// behind by them.
    private static func upgrade(_ leader: NodeStatus?, _ nodes: [ClusterClient.Node]) -> UpgradeView
    {
        let rules = leader?.rules ?? RulesInForce()
        let concerned = nodes.filter { rules.version < .newest || $0.versions != nil }
        let obstacles =
            leader == nil
            ? []
            : UpgradeObstacles.describe(
                concerned.map { ($0.id, $0.versions) }, olderGateways: leader?.olderClients ?? 0)
        var view = UpgradeView()
        (view.rules, view.since) = (UInt64(rules.version.rawValue), rules.since.value)
        (view.newestRules, view.waitsFor) = (UInt64(LogRules.newest.rawValue), obstacles)
        return view
    }
}
