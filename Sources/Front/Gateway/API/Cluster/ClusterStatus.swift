package import ClusterClient
import Delivery
import JSON
package import Ledger
import PeerWire
package import Records
package import Times

/// What `GET /v1/cluster` and `daybook status` tell.
package enum ClusterStatus {
    static let schema: Schema = .named(
        "Cluster", .object(members + ClusterFindings.schemaMembers, isOpen: true))

    private static let members: [Schema.Member] = [
        .required("cluster_id", .text()), .required("version", .text()),
        .required("leader", .nullable(.integer())), .required("term", .integer()),
        .required("serves", .flag), .required("disks_full", .flag), .required("commit", .integer()),
        .required("next_sequence", .integer()), .required("nodes", .array(NodeStatusJSON.schema)),
        .required("upgrade", upgradeSchema), .optional("access", AccessStatus.schema),
        .optional("limits", LimitStatus.schema),
        .optional("retention", RetentionStatusEncoder.schema),
        .optional("sinks", .array(SinkJSON.schema)),
        .required("doubted_settings", .array(ReportedWarning.schema)),
        .optional("certificates", .array(CertificateRow.schema)),
        .optional("one_process", .flag), .optional("slow_reports", SlowReports.schema),
        .optional("gateway_sends_mail", .flag), .optional("gateway_library_error", .text()),
        .optional("unreached_leader", .integer()), .optional("members_changing", .flag),
        .optional("survives_node_loss", .nullable(.flag)),
        .optional("critical_nodes", .array(.integer())),
        .optional("witnesses", .array(WitnessEncoder.schema)),
        .optional("erasures_wait_since", .time),
        .optional("missing_heartbeat_target", .text()),
        .optional("stored_targets", .integer()), .optional("unreadable_targets", .array(.text())),
        .optional("forbidden_targets", .array(.text())),
        .optional("client_secret_readable", .flag),
        .optional("tokens_of_absent_users", AccessStatus.groupSchema),
    ]

    private static let upgradeSchema: Schema = .object([
        .required("rules", .integer()), .required("since", .integer()),
        .required("newest_rules", .integer()), .required("waits_for", .array(.text())),
    ])

    /// Appends the state of the cluster as the gateway has heard it. `addresses`: nil for a reader who may not know
    /// where nodes are reached.
    package static func append(
        _ nodes: [ClusterClient.Node], addresses: [NodeID: String]?, clusterID: Identifier,
        version: String, mail: MailBook? = nil, monitors: MonitorBook? = nil,
        heldMail: Set<UInt64> = [], access: Directory? = nil,
        warnings: [ReportedWarning] = [],
        certificates: [CertificateRow] = [], sendsMail: Bool? = nil,
        libraryProblem: String? = nil, witnesses: [WitnessStatus] = [],
        erasuresWaitSince: Timestamp? = nil, targets: TargetSite = TargetSite(),
        zones: TimeZones? = nil, isOneProcess: Bool = false, at time: Timestamp = .absent,
        to output: inout [UInt8]
    ) {
        let statuses = nodes.compactMap(\.status)
        let topology = ClusterTopology(nodes)
        let leader = topology.leader
        var object = JSONObjectWriter(to: &output)
        object.member("cluster_id", clusterID.description, to: &output)
        object.member("version", version, to: &output)
        object.name("leader", to: &output)
        output += (leader.map { "\($0.node.value)" } ?? "null").utf8
        object.member("term", statuses.map(\.term).max()?.value ?? 0, to: &output)
        object.member("serves", leader?.serves ?? false, to: &output)
        object.member("disks_full", disksAreFull(nodes), to: &output)
        leader.flatMap(SlowReports.init)?.append(&object, to: &output)
        TopologyEncoder.append(topology, &object, to: &output)
        let newest = statuses.max { $0.commit < $1.commit }
        object.member("commit", newest?.commit.value ?? 0, to: &output)
        let logEnd: Sequence = newest?.nextSequence ?? .zero
        object.member("next_sequence", logEnd.value, to: &output)
        appendRetention(leader: leader, newest: newest, &object, to: &output)
        if let since = erasuresWaitSince {
            object.member("erasures_wait_since", RFC3339.text(since), to: &output)
        }
        object.name("upgrade", to: &output)
        append(leader, nodes, to: &output)
        if let mail {
            object.name("mail", to: &output)
            let due = mail.owed.first { owed in
                guard let monitors, let zones else { return true }
                return !heldMail.contains(owed.id)
                    && !QuietMail.isWhollyMuted(owed, monitors, zones, now: time)
            }
            MailJSON.append(mail, due: due, monitors: monitors?.monitors ?? [], to: &output)
        }
        if isOneProcess { object.member("one_process", true, to: &output) }
        if let sendsMail { object.member("gateway_sends_mail", sendsMail, to: &output) }
        if let libraryProblem {
            object.member("gateway_library_error", libraryProblem, to: &output)
        }
        if let access, access.knowsOwners {
            appendAccess(access, targets, logEnd: logEnd, at: time, &object, to: &output)
        }
        if let access {
            object.name("limits", to: &output)
            LimitStatus.append(access, nodes, at: time, to: &output)
        }
        object.name("doubted_settings", to: &output)
        append(warnings, to: &output)
        if !certificates.isEmpty {
            object.name("certificates", to: &output)
            certificates.append(showsFiles: addresses != nil, at: time, to: &output)
        }
        if !witnesses.isEmpty {
            object.name("witnesses", to: &output)
            WitnessEncoder.append(witnesses, showsErrors: addresses != nil, to: &output)
        }
        object.name("nodes", to: &output)
        append(nodes, topology, addresses: addresses, to: &output)
        object.close(to: &output)
    }

    private static func append(
        _ nodes: [ClusterClient.Node], _ topology: ClusterTopology, addresses: [NodeID: String]?,
        to output: inout [UInt8]
    ) {
        var array = JSONArrayWriter(to: &output)
        for node in nodes {
            array.element(to: &output)
            NodeStatusJSON.append(node, topology, addresses.map { $0[node.id] ?? "" }, to: &output)
        }
        array.close(to: &output)
    }

    /// Whether the leader refuses events for want of room, by the rule of `ReplicatedLog.lacksRoom`.
    package static func disksAreFull(_ nodes: [ClusterClient.Node]) -> Bool {
        let statuses = nodes.compactMap(\.status)
        guard let leader = ClusterTopology(nodes).leader else { return false }
        let voters = leader.members.filter { $0.role == .voter }.map(\.id)
        let low = statuses.count { $0.storage.disk.isLow && voters.contains($0.node) }
        return leader.storage.disk.isLow || low > (voters.count - 1) / 2
    }

    private static func appendRetention(
        leader: NodeStatus?, newest: NodeStatus?, _ object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        if let newest = leader ?? newest {
            object.name("compaction", to: &output)
            CompactionJSON.append(newest.storage.compaction, to: &output)
        }
        if let retention = leader?.retention {
            object.name("retention", to: &output)
            RetentionStatusEncoder.append(retention, to: &output)
        }
    }

    /// The members that only the cluster's administrators see.
    private static func appendAccess(
        _ directory: Directory, _ targets: TargetSite, logEnd: Sequence, at time: Timestamp,
        _ object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        object.name("access", to: &output)
        AccessStatus.append(directory, to: &output)
        object.name("sinks", to: &output)
        SinkJSON.append(directory.sinks, logEnd: logEnd, at: time, to: &output)
        if let name = targets.missingHeartbeat(directory) {
            object.member("missing_heartbeat_target", name, to: &output)
        }
        if let provider = directory.provider {
            let isReadable = provider.clientSecret(key: targets.key) != nil
            object.member("client_secret_readable", isReadable, to: &output)
        }
        if case let tokens = MadeTokens.ofAbsentUsers(in: directory, at: time), !tokens.isEmpty {
            AccessStatus.append(
                "tokens_of_absent_users", count: tokens.count,
                tokens.prefix(AccessStatus.nameLimit).map { MadeTokens.name($0, in: directory) },
                &object, to: &output)
        }
        guard !directory.targets.rows.isEmpty else { return }
        object.member("stored_targets", UInt64(directory.targets.rows.count), to: &output)
        object.member("unreadable_targets", targets.unreadable, to: &output)
        object.member("forbidden_targets", targets.forbidden, to: &output)
    }

    private static func append(_ warnings: [ReportedWarning], to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for warning in warnings {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("application", warning.doubt.application, to: &output)
            object.member("host_name", warning.doubt.host, to: &output)
            object.member("setting", warning.doubt.setting.slug, to: &output)
            object.member("since", RFC3339.text(warning.since), to: &output)
            object.member("message", warning.doubt.message, to: &output)
            object.member("command", warning.doubt.command, to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
    }

    /// By which rules the log goes on, and who keeps it from newer ones that this gateway knows, or is
    /// left behind by them.
    private static func append(
        _ leader: NodeStatus?, _ nodes: [ClusterClient.Node], to output: inout [UInt8]
    ) {
        let rules = leader?.rules ?? RulesInForce()
        let concerned = nodes.filter { rules.version < .newest || $0.versions != nil }
        let obstacles =
            leader == nil
            ? []
            : UpgradeObstacles.describe(
                concerned.map { ($0.id, $0.versions) }, olderGateways: leader?.olderClients ?? 0)
        var object = JSONObjectWriter(to: &output)
        object.member("rules", UInt64(rules.version.rawValue), to: &output)
        object.member("since", rules.since.value, to: &output)
        object.member("newest_rules", UInt64(LogRules.newest.rawValue), to: &output)
        object.name("waits_for", to: &output)
        var array = JSONArrayWriter(to: &output)
        for obstacle in obstacles {
            array.element(to: &output)
            JSONWriter.append(obstacle, to: &output)
        }
        array.close(to: &output)
        object.close(to: &output)
    }
}
