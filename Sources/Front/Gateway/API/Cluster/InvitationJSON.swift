import Diagnosis
import JSON
import Records

/// The responses of `InvitationRoutes`.
enum InvitationJSON {
    static let schema: Schema = .object([
        .required("node", .integer()), .required("expires_at", .time),
    ])
    static let statusSchema: Schema = .object([
        .required("node", .integer()), .required("version", .text()), .required("time", .time),
        .required("cluster_id", .text()), .required("members", .array(memberSchema)),
    ])
    private static let memberSchema: Schema = .object([
        .required("id", .integer()), .required("address", .text()),
        .required("member", .words(["voter", "learner"])), .required("invited", .flag),
        .required("reachable", .flag), .required("lag_entries", .nullable(.integer())),
        .required("link_error", .nullable(.text())),
    ])

    static func encode(_ row: InvitationRow, reason: String? = nil) -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("node", UInt64(row.node.value), to: &body)
        object.member("expires_at", RFC3339.text(row.expiresAt), to: &body)
        if let reason { object.member("reason", reason, to: &body) }
        object.close(to: &body)
        return body
    }

    static func status(of node: NodeID, _ view: ClusterView, at now: Timestamp) -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("node", UInt64(node.value), to: &body)
        object.member("version", view.version, to: &body)
        object.member("time", RFC3339.text(now), to: &body)
        object.member("cluster_id", view.clusterID, to: &body)
        object.name("members", to: &body)
        var array = JSONArrayWriter(to: &body)
        for member in view.nodes where member.membership != nil {
            array.element(to: &body)
            append(member, to: &body)
        }
        array.close(to: &body)
        object.close(to: &body)
        return body
    }

    private static func append(_ node: NodeView, to body: inout [UInt8]) {
        var object = JSONObjectWriter(to: &body)
        object.member("id", node.id, to: &body)
        object.member("address", node.address, to: &body)
        object.member("member", node.membership ?? "", to: &body)
        object.member("invited", node.isInvited, to: &body)
        object.member("reachable", node.isReachable, to: &body)
        object.name("lag_entries", to: &body)
        node.lagEntries.flatMap(\.self).orNull.appendJSON(to: &body)
        object.name("link_error", to: &body)
        node.linkError.orNull.appendJSON(to: &body)
        object.close(to: &body)
    }
}
