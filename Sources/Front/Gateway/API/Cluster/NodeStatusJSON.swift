import ClusterClient
import JSON
import PeerWire
import Records

/// One node in `GET /v1/cluster`.
enum NodeStatusJSON {
    /// Open, because nodes may come to report more.
    static let schema: Schema = .named("Node", .object(members, isOpen: true))

    private static let members: [Schema.Member] = [
        .required("id", .integer()), .required("address", .text()),
        .required("reachable", .flag),
        .required("role", .words(["leader", "follower", "candidate", "learner", "down"])),
        .required("term", .integer()), .required("commit", .integer()),
        .required("applied", .integer()), .required("last_index", .integer()),
        .required("next_sequence", .integer()), .required("log_bytes", .integer()),
        .optional("hears", .array(.integer())), .optional("does_not_hear", .array(.integer())),
        .optional("answers_leader", .flag), .optional("stalled", .flag),
        .optional("no_progress_ms", .integer()), .optional("uptime_ms", .integer()),
        .optional("altered_from", .integer()), .optional("alteration", .text()),
        .optional("has_log_key", .flag), .optional("log_key_id", .hexadecimal(8)),
        .optional("unsigned_seconds", .integer()), .optional("signing_stalled", .flag),
        .optional("space", SpaceEncoder.schema), .optional("columns", SpaceEncoder.columnsSchema),
        .optional("needs_room", SpaceEncoder.shortageSchema),
        .optional("refused_disks", .array(.integer())), .optional("contradicts_leader", .flag),
        .optional("set_aside", .array(setAsideSchema)),
    ]

    private static let setAsideSchema: Schema = .object([
        .required("path", .text()), .required("by", .words(["repair", "restore"])),
        .required("may_hold_erased", .flag),
    ])

    /// `address` is nil for a reader who may not see addresses.
    static func append(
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
        if let status { appendIntegrity(status, showsPaths: address != nil, &object, to: &output) }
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
        if let status { SpaceEncoder.append(status, &object, to: &output) }
        if let columns = status?.columns { SpaceEncoder.append(columns, &object, to: &output) }
        if let shortage = status?.shortage { SpaceEncoder.append(shortage, &object, to: &output) }
        TopologyEncoder.append(node, in: topology, &object, to: &output)
        if let leader = topology.leader, let member {
            MemberJSON.append(member, &object, to: &output)
            let lag = leader.lastIndex.value - min(member.durable.value, leader.lastIndex.value)
            object.member("lag_entries", lag, to: &output)
        } else if let member {
            object.member("member", MemberJSON.slug(of: member.role), to: &output)
        }
        object.close(to: &output)
    }

    private static func appendIntegrity(
        _ status: NodeStatus, showsPaths: Bool, _ object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        if let sequence = status.differedFrom {
            object.member("differed_from", sequence.value, to: &output)
        }
        if let alteration = status.alteration {
            object.member("altered_from", alteration.sequence.value, to: &output)
            object.member("alteration", alteration.message, to: &output)
        }
        if status.contradictsLeader { object.member("contradicts_leader", true, to: &output) }
        let refused = status.members.filter(\.isDistrusted).map { "\($0.id.value)" }
        if !refused.isEmpty {
            object.name("refused_disks", to: &output)
            output += "[\(refused.joined(separator: ","))]".utf8
        }
        guard !status.setAside.isEmpty else { return }
        object.name("set_aside", to: &output)
        var array = JSONArrayWriter(to: &output)
        for store in status.setAside {
            array.element(to: &output)
            var element = JSONObjectWriter(to: &output)
            let name = String(store.path.split(separator: "/").last ?? "")
            element.member("path", showsPaths ? store.path : name, to: &output)
            element.member("by", store.isFromRepair ? "repair" : "restore", to: &output)
            element.member("may_hold_erased", store.mayHoldErased, to: &output)
            element.close(to: &output)
        }
        array.close(to: &output)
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
        CompactionJSON.appendPart(storage.compaction, withheld: withheld, to: &output)
        if let days = storage.daysLeft { object.member("days_left", days, to: &output) }
    }
}
