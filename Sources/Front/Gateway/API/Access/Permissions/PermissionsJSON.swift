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

    static func object(
        _ subject: PermissionSubject, _ operations: [PermittedOperation], _ state: GatewayState
    ) -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("kind", subject.kind.rawValue, to: &body)
        object.member("who", subject.name, to: &body)
        if let email = subject.email { object.member("email", email, to: &body) }
        object.member(
            "administers_cluster", subject.credential.authority.administersCluster, to: &body)
        if subject.mayRegister { object.member("may_register", true, to: &body) }
        if let credentials = subject.perApplication {
            object.name("applications", to: &body)
            var array = JSONArrayWriter(to: &body)
            for credential in credentials {
                array.element(to: &body)
                var element = JSONObjectWriter(to: &body)
                append(operations, credential, isRevoked: false, state, &element, to: &body)
                element.close(to: &body)
            }
            array.close(to: &body)
        } else {
            append(
                operations, subject.credential, isRevoked: subject.isRevoked, state, &object,
                to: &body)
        }
        object.close(to: &body)
        return body
    }

    /// Appends the members `application` and `operations`.
    private static func append(
        _ operations: [PermittedOperation], _ credential: Credential, isRevoked: Bool,
        _ state: GatewayState, _ object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        object.member("application", credential.application, to: &output)
        object.name("operations", to: &output)
        var array = JSONArrayWriter(to: &output)
        for operation in operations {
            array.element(to: &output)
            append(operation, credential, isRevoked: isRevoked, state, to: &output)
        }
        array.close(to: &output)
    }

    private static func append(
        _ operation: PermittedOperation, _ credential: Credential, isRevoked: Bool,
        _ state: GatewayState, to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("operation", operation.name, to: &output)
        object.member("routes", operation.paths, to: &output)
        do throws(Refusal) {
            if isRevoked, operation.needsToken { throw Refusal(.invalidToken) }
            let reach: PermittedReach? = try PermittedReach.of(credential, in: operation, state)
            object.member("may", true, to: &output)
            if let reach { object.member("reach", reach.rawValue, to: &output) }
        } catch {
            object.member("may", false, to: &output)
            object.member("why", error.message, to: &output)
        }
        object.close(to: &output)
    }
}
