import JSON
import Ledger
import Records

/// The caller's identity and permissions, so that a client can offer only permitted actions.
enum SelfJSON {
    static let schema: Schema = .object([
        .required("kind", .words(["token", "session"])), .required("id", .id),
        .required("application", .text()), .optional("email", .text()), .optional("name", .text()),
        .required("expires_at", .nullable(.time)), .required("permissions", .array(.text())),
        .optional("may_export_complete", .flag), .optional("time_zone", .text()),
        .optional("date_order", .words(TimeConventions.DateOrder.allCases.map(\.slug))),
        .optional("linked", .flag), .optional("remember_me", .flag),
        .optional("applications", .array(.text())),
    ])

    static func json(_ credential: Credential, _ state: GatewayState) -> JSONObject {
        var object: JSONObject = [
            "kind": credential.session == nil ? "token" : "session",
            "id": credential.id.description, "application": credential.application,
        ]
        if let user = credential.session.flatMap({ state.directory?.user($0.user) }) {
            let names: [String] = [user.firstName, user.lastName].filter { !$0.isEmpty }
            object += [
                "email": user.email, "name": names.joined(separator: " "),
                "linked": user.link != nil, "remember_me": user.remembersMe,
            ]
            if let directory = state.directory, !credential.authority.administersCluster {
                let slugs = directory.applications.map(\.slug)
                    .filter { !directory.roles(of: user, in: $0).isEmpty }
                object.add("applications", slugs)
            }
        } else if let token = state.directory?.token(credential.id) {
            object.add("name", token.name)
        }
        let expiry = credential.session.flatMap { state.directory?.expiry(of: $0) }
        let mayExport: Bool = (try? EventAccess(credential, to: .completeExport, state)) != nil
        let times: TimeConventions = state.conventions(of: credential.application)
        object += [
            "expires_at": expiry.orNull,
            "permissions": permissions(of: credential.authority, state),
            "may_export_complete": mayExport, "time_zone": times.timeZone,
            "date_order": times.dateOrder?.slug,
        ]
        return object
    }

    private static func permissions(of authority: Authority, _ state: GatewayState) -> [String] {
        (state.router.names + ["administration/replay", "events/suppress_alerts"]).filter { name in
            let parts: [String] = name.split(separator: "/").map(String.init)
            return (try? Authorization.authorize(authority, (parts[0], parts[1]))) != nil
        }
    }
}
