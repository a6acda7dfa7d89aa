import JSON
package import Ledger
import Records

/// Whom an administrator of the cluster should know: who administers it, what reaches the events of all
/// applications, and who may still become a client without anybody's help.
package enum AccessStatus {
    /// Names of each kind; the others are counted.
    private static let nameLimit = 10

    static let schema: Schema = .object(
        ["administrators", "tokens_reaching_all", "roles_reaching_all", "may_register"].map {
            .required($0, groupSchema)
        })
    private static let groupSchema: Schema = .object([
        .required("count", .integer()), .required("first", .array(.text())),
    ])

    /// Appends them as an object; nothing is named twice.
    package static func append(_ directory: Directory, to output: inout [UInt8]) {
        let tokens = directory.tokens.filter { $0.revokedAt == nil && $0.reach == .all }
        let roles = directory.roles.filter { $0.reach == .all && !$0.permissions.isEmpty }
        let registering = directory.users.filter {
            $0.records.isEmpty && $0.standing.contains(.mayRegister)
        }
        let administrators = directory.administrators.compactMap { directory.user($0)?.email }
        var object = JSONObjectWriter(to: &output)
        append("administrators", administrators, &object, to: &output)
        append("tokens_reaching_all", tokens.map(name), &object, to: &output)
        append(
            "roles_reaching_all", roles.map { "\($0.application)/\($0.slug)" }, &object, to: &output
        )
        append("may_register", registering.map(\.email), &object, to: &output)
        object.close(to: &output)
    }

    private static func name(_ token: TokenRow) -> String {
        token.name.isEmpty ? "\(token.id)" : "\(token.id) (\(token.name))"
    }

    private static func append(
        _ name: StaticString, _ names: [String], _ object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        object.name(name, to: &output)
        var group = JSONObjectWriter(to: &output)
        group.member("count", UInt64(names.count), to: &output)
        group.member("first", Array(names.prefix(nameLimit)), to: &output)
        group.close(to: &output)
    }
}
