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

    static func json(_ row: InvitationRow, reason: String? = nil) -> JSONObject {
        ["node": row.node.value, "expires_at": row.expiresAt, "reason": reason]
    }

    static func status(of node: NodeID, _ view: ClusterView, at now: Timestamp) -> JSONObject {
        [
            "node": node.value, "version": view.version, "time": now, "cluster_id": view.clusterID,
            "members": view.nodes.compactMap(member),
        ]
    }

    /// nil if the node is no member.
    private static func member(_ node: NodeView) -> JSONObject? {
        guard let membership = node.membership else { return nil }
        return [
            "id": node.id, "address": node.address, "member": membership,
            "invited": node.isInvited, "reachable": node.isReachable,
            "lag_entries": node.lagEntries.flatMap(\.self).orNull,
            "link_error": node.linkError.orNull,
        ]
    }
}
