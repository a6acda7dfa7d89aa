import HTTPWire
import JSON
import PeerWire
import Records

/// Routes that list and change the cluster's members, and finish their upgrade.
enum MemberRoutes {
    static let all: [Route] = [index, add, move, promote, remove, finishUpgrade]

    static let index: Route = .init(
        [.get, .head], "/v1/cluster/members", summary: "List the members",
        permission: ("members", "index"), response: .json(MemberJSON.reportSchema)
    ) { request, _, _, _ throws(Refusal) in
        .cluster(.members, author: request.credential.id)
    }

    static let add: Route = .init(
        [.post], "/v1/cluster/members", summary: "Add a node as a learner",
        permission: ("members", "create"), body: .parameters,
        parameters: [NodeParameters.node, NodeParameters.address], options: .destructive,
        response: .json(MemberJSON.reportSchema),
        handler: changing { node, set throws(Refusal) in
            .add(node, address: try NodeParameters.address(in: set))
        })

    static let move: Route = .init(
        [.post], "/v1/cluster/members/move", summary: "Change a member's address",
        permission: ("members", "update"), body: .parameters,
        parameters: [NodeParameters.node, NodeParameters.address], options: .destructive,
        response: .json(MemberJSON.reportSchema),
        handler: changing { node, set throws(Refusal) in
            .move(node, address: try NodeParameters.address(in: set))
        })

    static let promote: Route = .init(
        [.post], "/v1/cluster/members/promote", summary: "Promote a learner to a voter",
        permission: ("members", "promote"), body: .parameters, parameters: [NodeParameters.node],
        options: .destructive, response: .json(MemberJSON.reportSchema),
        handler: changing { node, _ throws(Refusal) in .promote(node) })

    static let remove: Route = .init(
        [.post], "/v1/cluster/members/remove", summary: "Remove a member",
        permission: ("members", "delete"), body: .parameters, parameters: [NodeParameters.node],
        options: .destructive, response: .json(MemberJSON.reportSchema),
        handler: changing { node, _ throws(Refusal) in .remove(node) })

    static let finishUpgrade: Route = .init(
        [.post], "/v1/cluster/upgrade",
        summary: "Switch the log to the newest rules, once all nodes and gateways support them",
        permission: ("cluster", "upgrade"), options: .destructive,
        response: .json(ClusterResponse.upgradeSchema)
    ) { request, _, _, _ throws(Refusal) in
        let record: [UInt8] = AuditRecord.encode(
            "cluster/upgrade", "", JSONObject([:]), by: request.credential)
        return .cluster(.raiseRules(record: record), author: request.credential.id)
    }

    /// A handler that sends the leader a change of the node that the body names.
    private static func changing(
        _ change: @escaping @Sendable (NodeID, ParameterSet) throws(Refusal) -> MemberChange
    ) -> Route.Handler {
        { request, bytes, _, _ throws(Refusal) in
            try request.readBody(bytes)
            let node: NodeID = try NodeParameters.node(in: request.parameters.set, bytes)
            return .cluster(
                .change(try change(node, request.parameters.set)), author: request.credential.id)
        }
    }
}
