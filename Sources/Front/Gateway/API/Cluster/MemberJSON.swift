import Diagnosis
import JSON
import PeerWire
import Records

/// The members of the cluster as JSON.
enum MemberJSON {
    static let reportSchema: Schema = .object([
        .required("entry", .integer()), .required("voters", .integer()),
        .required("members", .array(schema)), MadeTokens.endedMember, MadeTokens.member,
    ])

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
    ) -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("entry", report.index.value, to: &body)
        object.member("voters", UInt64(report.members.count { $0.role == .voter }), to: &body)
        object.name("members", to: &body)
        var array = JSONArrayWriter(to: &body)
        for member in report.members {
            array.element(to: &body)
            append(member, lastIndex: report.lastIndex, to: &body)
        }
        array.close(to: &body)
        if let author {
            MadeTokens.addMembers(
                ofHostTokens: report.hostTokens, for: author, at: time, state, &object, to: &body)
        }
        object.close(to: &body)
        return body
    }

    private static func append(
        _ member: NodeStatus.Member, lastIndex: LogIndex, to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("id", UInt64(member.id.value), to: &output)
        object.member("address", member.address, to: &output)
        object.member("member", slug(of: member.role), to: &output)
        object.name("incarnation", to: &output)
        if member.incarnation == .unknown {
            JSONWriter.appendNull(to: &output)
        } else {
            JSONWriter.append(member.incarnation.description, to: &output)
        }
        object.member("disk_went_back", member.isDistrusted, to: &output)
        object.member("reachable", member.isReachable, to: &output)
        object.member("durable_index", member.durable.value, to: &output)
        let lag: UInt64 = lastIndex.value - min(member.durable.value, lastIndex.value)
        object.name("lag_entries", to: &output)
        (member.durable > .zero ? Optional(lag) : nil).orNull.appendJSON(to: &output)
        object.member("position_known", member.durable > .zero, to: &output)
        object.close(to: &output)
    }

    static func slug(of role: Membership.Role) -> String {
        switch role {
        case .voter: "voter"
        case .learner: "learner"
        }
    }
}
