import HTTPWire
import Records

/// Questions about what somebody may do.
enum PermissionRoutes {
    static let all: [Route] = [aboutSelf, permissions]

    static let aboutSelf: Route = .init(
        [.get, .head], "/v1/self", summary: "Show whose token this is and what it may do",
        permission: nil, response: .json(SelfJSON.schema)
    ) { request, _, state, _ throws(Refusal) in
        .respond(.json(SelfJSON.json(request.credential, state)))
    }

    static let permissions: Route = .init(
        [.get, .head], "/v1/permissions",
        summary: "Show the permissions of a token, user or role, and their scope", permission: nil,
        query: [
            .query(
                "who", .text,
                "a token id, user id, email address or application/role; the caller by default"),
            .query("application", .text, "the application whose roles count for a user"),
            .query("route", .text, "only this one: resource/action, or a path of this document"),
        ], response: .json(PermissionsJSON.schema), extraStatuses: [403]
    ) { request, _, state, _ throws(Refusal) in
        let subject: PermissionSubject = try PermissionSubject.find(request, state)
        let wanted: String? = request.query.word("route")
        let operations: [PermittedOperation] = state.router.operations.filter { operation in
            wanted.map(operation.isNamed) ?? operation.needsToken
        }
        guard !operations.isEmpty else {
            throw Refusal.judging([
                ParameterFault("route", .unknownID, "resource/action, or a path of /openapi.json")
            ])
        }
        return .respond(.json(PermissionsJSON.json(subject, operations, state)))
    }
}
