package import ClusterClient
import JSON
package import Ledger
import PeerWire
package import Records

/// What `GET /v1/cluster` and `daybook status` tell.
package enum ClusterStatus {
    /// Appends the state of the cluster as the gateway has heard it. `addresses`: nil for a reader who may not know
    /// where nodes are reached.
    package static func append(
        _ nodes: [ClusterClient.Node], addresses: [NodeID: String]?, clusterID: Identifier,
        version: String, mail: MailBook? = nil, access: Directory? = nil, doubts: [ToldDoubt] = [],
        certificates: [CertificateRow] = [], sendsMail: Bool? = nil,
        libraryProblem: String? = nil, witnesses: [WitnessStatus] = [],
        at time: Timestamp = .absent, to output: inout [UInt8]
    ) {
        let statuses = nodes.compactMap(\.status)
        let topology = ClusterTopology(nodes)
        let leader = topology.leader
        var object = JSONObjectWriter(to: &output)
        object.member("cluster_id", clusterID.description, to: &output)
        object.member("version", version, to: &output)
        object.name("leader", to: &output)
        if let leader {
            JSONWriter.append(UInt64(leader.node.value), to: &output)
        } else {
            JSONWriter.appendNull(to: &output)
        }
        object.member("term", statuses.map(\.term).max()?.value ?? 0, to: &output)
        object.member("serves", leader?.serves ?? false, to: &output)
        object.member("disks_full", disksAreFull(nodes), to: &output)
        TopologyEncoder.append(topology, &object, to: &output)
        let newest = statuses.max { $0.commit < $1.commit }
        object.member("commit", newest?.commit.value ?? 0, to: &output)
        object.member("next_sequence", newest?.nextSequence.value ?? 0, to: &output)
        if let newest = leader ?? newest {
            object.name("compaction", to: &output)
            CompactionAnswer.append(newest.storage.compaction, to: &output)
        }
        if let retention = leader?.retention {
            object.name("retention", to: &output)
            RetentionStatusEncoder.append(retention, to: &output)
        }
        object.name("upgrade", to: &output)
        append(leader, nodes, to: &output)
        if let mail {
            object.name("mail", to: &output)
            MailRow.append(mail, to: &output)
        }
        if let sendsMail { object.member("gateway_sends_mail", sendsMail, to: &output) }
        if let libraryProblem {
            object.member("gateway_library_error", libraryProblem, to: &output)
        }
        if let access, access.knowsOwners {
            object.name("access", to: &output)
            AccessStatus.append(access, to: &output)
            object.name("sinks", to: &output)
            SinkAnswer.append(
                access.sinks, logEnd: newest?.nextSequence ?? .zero, at: time, to: &output)
        }
        object.name("doubted_settings", to: &output)
        append(doubts, to: &output)
        if !certificates.isEmpty {
            object.name("certificates", to: &output)
            certificates.append(showsFiles: addresses != nil, at: time, to: &output)
        }
        if !witnesses.isEmpty {
            object.name("witnesses", to: &output)
            WitnessEncoder.append(witnesses, showsErrors: addresses != nil, to: &output)
        }
        object.name("nodes", to: &output)
        var array = JSONArrayWriter(to: &output)
        for node in nodes {
            array.element(to: &output)
            append(node, topology, addresses.map { $0[node.id] ?? "" }, to: &output)
        }
        array.close(to: &output)
        object.close(to: &output)
    }

    /// Whether the leader refuses events for want of room, by the rule of `ReplicatedLog.lacksRoom`.
    package static func disksAreFull(_ nodes: [ClusterClient.Node]) -> Bool {
        let statuses = nodes.compactMap(\.status)
        guard let leader = ClusterTopology(nodes).leader else { return false }
        let voters = leader.members.filter { $0.role == .voter }.map(\.id)
        let low = statuses.count { $0.storage.disk.isLow && voters.contains($0.node) }
        return leader.storage.disk.isLow || low > (voters.count - 1) / 2
    }

    private static func append(_ doubts: [ToldDoubt], to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for told in doubts {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("application", told.doubt.application, to: &output)
            object.member("host_name", told.doubt.host, to: &output)
            object.member("setting", told.doubt.setting.slug, to: &output)
            object.member("since", RFC3339.text(told.since), to: &output)
            object.member("message", told.doubt.message, to: &output)
            object.member("command", told.doubt.command, to: &output)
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

    private static func append(
        _ node: ClusterClient.Node, _ topology: ClusterTopology, _ address: String?,
        to output: inout [UInt8]
    ) {
        let status = node.status
        let member = topology.members.first { $0.id == node.id }
        var object = JSONObjectWriter(to: &output)
        object.member("id", UInt64(node.id.value), to: &output)
        // Programs of earlier releases look for it.
        object.member("address", address ?? "", to: &output)
        object.member("reachable", node.isOpen && status != nil, to: &output)
        object.member("role", status?.role.slug ?? "down", to: &output)
        if let versions = node.versions {
            object.member("protocol", UInt64(versions.upperBound), to: &output)
        }
        if let difference = status?.clockDifference {
            object.member("clock_ahead_ms", difference / 1_000, to: &output)
        }
        if address != nil, let elsewhere = status?.elsewhere, !elsewhere.isEmpty {
            object.name("reaches_elsewhere", to: &output)
            append(elsewhere, to: &output)
        }
        if let ahead = status?.logAhead {
            object.member("log_ahead_ms", ahead / 1_000, to: &output)
        }
        object.member("term", status?.term.value ?? 0, to: &output)
        object.member("commit", status?.commit.value ?? 0, to: &output)
        object.member("applied", status?.applied.value ?? 0, to: &output)
        object.member("last_index", status?.lastIndex.value ?? 0, to: &output)
        object.member("next_sequence", status?.nextSequence.value ?? 0, to: &output)
        if let sequence = status?.differedFrom {
            object.member("differed_from", sequence.value, to: &output)
        }
        if let alteration = status?.alteration {
            object.member("altered_from", alteration.sequence.value, to: &output)
            object.member("alteration", alteration.message, to: &output)
        }
        if let status, status.treeSize > 0 {
            object.member("tree_events", status.treeSize, to: &output)
            object.member("signed_events", status.checkpointSize, to: &output)
        }
        if let signing = status?.signing {
            object.member("has_log_key", signing.keyID != nil, to: &output)
            if let id = signing.keyID {
                object.member("log_key_id", SigningStatus.text(ofKey: id), to: &output)
            }
            object.member("unsigned_seconds", UInt64(signing.unsignedSeconds), to: &output)
            object.member("signing_stalled", signing.isStalled, to: &output)
        }
        if let retention = status?.retention {
            object.name("retention", to: &output)
            RetentionStatusEncoder.appendNode(retention, to: &output)
        }
        object.member("log_bytes", status?.logBytes ?? 0, to: &output)
        append(
            status?.storage ?? StorageStatus(), withheld: status?.withheldDifference, &object,
            to: &output)
        TopologyEncoder.append(node, in: topology, &object, to: &output)
        if let leader = topology.leader, let member {
            MemberAnswer.append(member, &object, to: &output)
            let durable = member.durable
            let lag = leader.lastIndex.value - min(durable.value, leader.lastIndex.value)
            object.member("lag_entries", lag, to: &output)
        } else if let member {
            object.member("member", MemberAnswer.slug(of: member.role), to: &output)
        }
        object.close(to: &output)
    }

    private static func append(_ members: [Member], to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for member in members {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("id", UInt64(member.id.value), to: &output)
            object.member("address", member.address, to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
    }

    private static func append(
        _ storage: StorageStatus, withheld: Int64?, _ object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        object.member("segments", UInt64(storage.segments), to: &output)
        object.member("archived_through", storage.archivedThrough.value, to: &output)
        object.member("disk_free_bytes", storage.disk.free, to: &output)
        object.member("disk_total_bytes", storage.disk.total, to: &output)
        object.member("disk_watermark_bytes", storage.disk.watermark, to: &output)
        object.member("disk_low", storage.disk.isLow, to: &output)
        object.member("bytes_per_day", storage.bytesPerDay, to: &output)
        object.member("scrub_passes", storage.care.scrubPasses, to: &output)
        object.member("repaired_chunks", storage.care.repairedChunks, to: &output)
        object.member("repaired_entries", storage.care.repairedEntries, to: &output)
        let damaged = storage.care.damaged.map { "\($0.lowerBound)-\($0.upperBound)" }
        object.member("damaged_entries", damaged.joined(separator: " "), to: &output)
        if let takeover = storage.takeover {
            object.name("takeover", to: &output)
            var part = JSONObjectWriter(to: &output)
            part.member("fetched_bytes", takeover.fetchedBytes, to: &output)
            part.member("total_bytes", takeover.totalBytes, to: &output)
            part.close(to: &output)
        }
        object.name("compaction", to: &output)
        CompactionAnswer.appendPart(storage.compaction, withheld: withheld, to: &output)
        if let days = storage.daysLeft { object.member("days_left", days, to: &output) }
    }
}
