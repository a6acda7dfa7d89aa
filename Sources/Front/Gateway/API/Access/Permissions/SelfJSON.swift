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

    static func object(_ credential: Credential, _ state: GatewayState) -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("kind", credential.session == nil ? "token" : "session", to: &body)
        object.member("id", credential.id.description, to: &body)
        object.member("application", credential.application, to: &body)
        if let user = credential.session.flatMap({ state.directory?.user($0.user) }) {
            object.member("email", user.email, to: &body)
            let names: [String] = [user.firstName, user.lastName].filter { !$0.isEmpty }
            object.member("name", names.joined(separator: " "), to: &body)
            object.member("linked", user.link != nil, to: &body)
            object.member("remember_me", user.remembersMe, to: &body)
            // Until the upgrade is finished, another gateway may ignore `Daybook-Application`.
            if let directory = state.directory, state.logRules >= .v6,
                !credential.authority.administersCluster
            {
                let slugs = directory.applications.map(\.slug)
                    .filter { !directory.roles(of: user, in: $0).isEmpty }
                object.member("applications", slugs, to: &body)
            }
        } else if let token = state.directory?.token(credential.id) {
            object.member("name", token.name, to: &body)
        }
        object.name("expires_at", to: &body)
        if let expiry = credential.session.flatMap({ state.directory?.expiry(of: $0) }) {
            JSONWriter.append(RFC3339.text(expiry), to: &body)
        } else {
            JSONWriter.appendNull(to: &body)
        }
        object.member("permissions", permissions(of: credential.authority, state), to: &body)
        let mayExport: Bool = (try? EventAccess(credential, to: .completeExport, state)) != nil
        object.member("may_export_complete", mayExport, to: &body)
        let times: TimeConventions = state.conventions(of: credential.application)
        object.member("time_zone", times.timeZone, to: &body)
        if let order = times.dateOrder { object.member("date_order", order.slug, to: &body) }
        object.close(to: &body)
        return body
    }

    private static func permissions(of authority: Authority, _ state: GatewayState) -> [String] {
        (state.router.names + ["administration/replay", "events/suppress_alerts"]).filter { name in
            let parts: [String] = name.split(separator: "/").map(String.init)
            return (try? Authorization.authorize(authority, (parts[0], parts[1]))) != nil
        }
    }
}
