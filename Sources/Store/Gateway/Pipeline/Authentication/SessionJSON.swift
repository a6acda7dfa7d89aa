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
    static func json(
        _ session: SessionRow, text: [UInt8], application: String, isFull: Bool,
        _ state: GatewayState
    ) -> JSONObject {
        let expiry = state.directory?.expiry(of: session)
        var object: JSONObject =
            text.isEmpty
            ? ["id": session.id.description] : ["token": String(decoding: text, as: UTF8.self)]
        object += [
            "user_id": session.user.description, "created_at": session.createdAt,
            "expires_at": expiry.orNull,
        ]
        if isFull, let directory = state.directory, let user = directory.user(session.user) {
            let application = application.isEmpty ? session.application : application
            object += [
                "application": application, "user": UserJSON.json(user, state),
                "records": user.records.slugs,
                "roles": directory.roles(of: user, in: application).map(\.slug),
            ]
        }
        return object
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

    static func json(_ user: UserRow, _ state: GatewayState) -> JSONObject {
        let isSuspended = state.directory?.keepsOut(user) ?? false
        return [
            "id": user.id.description, "email": user.email, "first_name": user.firstName,
            "last_name": user.lastName, "phone": user.phone, "company_name": user.companyName,
            "has_password": user.password != nil, "records": user.records.slugs,
            "roles": names(user.roles), "remember_me": user.remembersMe,
            "cluster_administrator": user.standing.contains(.administersCluster),
            "created_at": user.createdAt, "updated_at": user.updatedAt,
            "last_used_on": user.lastUsedOn.map(RFC3339.date).orNull, "linked": user.link != nil,
            "mapped_roles": names(user.mappedRoles),
            "assigned_roles_only": user.standing.contains(.assignedRolesOnly),
            "suspended": isSuspended, "last_sign_in_at": user.link?.signedInAt,
        ]
    }

    static func names(_ roles: [RoleAssignment]) -> [String] {
        roles.map { "\($0.application)/\($0.role)" }
    }
}
