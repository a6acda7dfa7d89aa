import JSON
import Ledger
import Records

/// The response of `GET /v1/permissions`.
enum PermissionsJSON {
    /// The schema of the permissions for one application; if none is named, for each in which a
    /// user has a role.
    static let schema: Schema = .either([
        .object(subjectMembers + applicationMembers),
        .object(subjectMembers + [.required("applications", .array(.object(applicationMembers)))]),
    ])

    private static let subjectMembers: [Schema.Member] = [
        .required("kind", .words(["token", "user", "role"])), .required("who", .text()),
        .optional("email", .text()), .required("administers_cluster", .flag),
        .optional("may_register", .flag),
    ]

    private static let applicationMembers: [Schema.Member] = [
        .required("application", .text()), .required("operations", .array(operationSchema)),
    ]

    private static let operationSchema: Schema = .object([
        .required("operation", .text()), .required("routes", .array(.text())),
        .required("may", .flag), .optional("reach", .words(["self", "own", "all"])),
        .optional("why", .text()),
    ])

    static func json(
        _ subject: PermissionSubject, _ operations: [PermittedOperation], _ state: GatewayState
    ) -> JSONObject {
        func application(of credential: Credential, isRevoked: Bool) -> JSONObject {
            let rows = operations.map { json($0, credential, isRevoked: isRevoked, state) }
            return ["application": credential.application, "operations": rows]
        }
        var object: JSONObject = [
            "kind": subject.kind.rawValue, "who": subject.name, "email": subject.email,
            "administers_cluster": subject.credential.authority.administersCluster,
            "may_register": subject.mayRegister ? true : nil,
        ]
        if let credentials = subject.perApplication {
            object.add("applications", credentials.map { application(of: $0, isRevoked: false) })
        } else {
            object += application(of: subject.credential, isRevoked: subject.isRevoked)
        }
        return object
    }

    private static func json(
        _ operation: PermittedOperation, _ credential: Credential, isRevoked: Bool,
        _ state: GatewayState
    ) -> JSONObject {
        var object: JSONObject = ["operation": operation.name, "routes": operation.paths]
        do throws(Refusal) {
            if isRevoked, operation.needsToken { throw Refusal(.invalidToken) }
            let reach: PermittedReach? = try PermittedReach.of(credential, in: operation, state)
            object += ["may": true, "reach": reach?.rawValue]
        } catch {
            object += ["may": false, "why": error.message]
        }
        return object
    }
}
