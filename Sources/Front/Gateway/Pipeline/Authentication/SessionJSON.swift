import JSON
import Ledger
import Records

/// A session in a response.
enum SessionJSON {
    static let schema: Schema = .named(
        "Session",
        .object([
            .optional("id", .id), .optional("token", .text()), .required("user_id", .id),
            .required("created_at", .time), .required("expires_at", .nullable(.time)),
            .optional("application", .text()), .optional("user", UserJSON.schema),
            .optional("records", .array(.text())), .optional("roles", .array(.text())),
        ]))

    /// A session as an object. `text`: its token, which the directory does not have; empty where it
    /// is not known. `application`: in which its roles are told.
    static func object(
        _ session: SessionRow, text: [UInt8], application: String, isFull: Bool,
        _ state: GatewayState
    ) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        if text.isEmpty {
            object.member("id", session.id.description, to: &output)
        } else {
            object.member("token", String(decoding: text, as: UTF8.self), to: &output)
        }
        object.member("user_id", session.user.description, to: &output)
        object.member("created_at", RFC3339.text(session.createdAt), to: &output)
        object.name("expires_at", to: &output)
        if let expiry = state.directory?.expiry(of: session) {
            JSONWriter.append(RFC3339.text(expiry), to: &output)
        } else {
            JSONWriter.appendNull(to: &output)
        }
        if isFull, let user = state.directory?.user(session.user) {
            let application = application.isEmpty ? session.application : application
            object.member("application", application, to: &output)
            object.name("user", to: &output)
            UserJSON.append(user, state, to: &output)
            object.member("records", user.records.slugs, to: &output)
            let roles = state.directory?.roles(of: user, in: application).map(\.slug) ?? []
            object.member("roles", roles, to: &output)
        }
        object.close(to: &output)
        return output
    }
}

/// A user in a response: never a password or its hash.
enum UserJSON {
    static let schema: Schema = .named(
        "User",
        .object([
            .required("id", .id), .optional("email", .text()), .optional("first_name", .text()),
            .optional("last_name", .text()), .optional("phone", .text()),
            .optional("company_name", .text()), .optional("has_password", .flag),
            .optional("records", .array(.words(["client", "employee", "liaison"]))),
            .optional("roles", .array(.text())), .optional("remember_me", .flag),
            .optional("cluster_administrator", .flag), .optional("created_at", .time),
            .optional("updated_at", .time), .optional("last_used_on", .nullable(.text())),
            .optional("linked", .flag), .optional("mapped_roles", .array(.text())),
            .optional("assigned_roles_only", .flag), .optional("last_sign_in_at", .time),
            .optional("suspended", .flag), MadeTokens.member, AccessReportJSON.member,
        ]))

    static func append(_ user: UserRow, _ state: GatewayState, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        object.member("id", user.id.description, to: &output)
        object.member("email", user.email, to: &output)
        object.member("first_name", user.firstName, to: &output)
        object.member("last_name", user.lastName, to: &output)
        object.member("phone", user.phone, to: &output)
        object.member("company_name", user.companyName, to: &output)
        object.member("has_password", user.password != nil, to: &output)
        object.member("records", user.records.slugs, to: &output)
        object.member(
            "roles", user.roles.map { "\($0.application)/\($0.role)" }, to: &output)
        object.member("remember_me", user.remembersMe, to: &output)
        object.member(
            "cluster_administrator", user.standing.contains(.administersCluster), to: &output)
        object.member("created_at", RFC3339.text(user.createdAt), to: &output)
        object.member("updated_at", RFC3339.text(user.updatedAt), to: &output)
        object.member(lastUsedOn: user.lastUsedOn, to: &output)
        object.member("linked", user.link != nil, to: &output)
        object.member(
            "mapped_roles", user.mappedRoles.map { "\($0.application)/\($0.role)" }, to: &output)
        object.member(
            "assigned_roles_only", user.standing.contains(.assignedRolesOnly), to: &output)
        object.member("suspended", state.directory?.keepsOut(user) ?? false, to: &output)
        if let link = user.link {
            object.member("last_sign_in_at", RFC3339.text(link.signedInAt), to: &output)
        }
        object.close(to: &output)
    }
}

extension JSONObjectWriter {
    /// null if no use is on record, which includes all uses before `LogRules.v5`.
    mutating func member(lastUsedOn day: Timestamp?, to output: inout [UInt8]) {
        name("last_used_on", to: &output)
        guard let day else { return JSONWriter.appendNull(to: &output) }
        JSONWriter.append(RFC3339.date(day), to: &output)
    }
}
