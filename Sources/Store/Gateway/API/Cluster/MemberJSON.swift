import JSON
import PeerWire
import Records

/// The members of the cluster as JSON.
enum MemberJSON {
    static let reportSchema: Schema = .named(
        "Membership",
        .object([
            .required("entry", .integer()), .required("voters", .integer()),
            .required("members", .array(schema)), MadeTokens.endedMember, MadeTokens.member,
        ]))

    private static let schema: Schema = .named(
        "Member",
        .object([
            .required("id", .integer()), .required("address", .text()),
            .required("member", .words(["voter", "learner"])),
            .required("incarnation", .nullable(.text())), .required("disk_went_back", .flag),
            .required("reachable", .flag), .required("durable_index", .integer()),
            .required("lag_entries", .nullable(.integer())), .optional("position_known", .flag),
        ]))

    /// The members, as the leader reported them.
    static func report(
        _ report: MemberReport, for author: TokenID?, at time: Timestamp, _ state: GatewayState
    ) -> JSONObject {
        let voters = report.members.count { $0.role == .voter }
        let members = report.members.map { json($0, lastIndex: report.lastIndex) }
        var object: JSONObject = [
            "entry": report.index.value, "voters": voters, "members": members,
        ]
        if let author {
            object += MadeTokens.members(
                ofHostTokens: report.hostTokens, for: author, at: time, state)
        }
        return object
    }

    private static func json(_ member: NodeStatus.Member, lastIndex: LogIndex) -> JSONObject {
        let incarnation = member.incarnation == .unknown ? nil : member.incarnation.description
        let isKnown = member.durable > .zero
        let lag = isKnown ? lastIndex.value - min(member.durable.value, lastIndex.value) : nil
        return [
            "id": member.id.value, "address": member.address, "member": slug(of: member.role),
            "incarnation": incarnation.orNull, "disk_went_back": member.isDistrusted,
            "reachable": member.isReachable, "durable_index": member.durable.value,
            "lag_entries": lag.orNull, "position_known": isKnown,
        ]
    }

    static func slug(of role: Membership.Role) -> String {
        switch role {
        case .voter: "voter"
        case .learner: "learner"
        }
    }
}
