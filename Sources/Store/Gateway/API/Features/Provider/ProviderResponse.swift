import Diagnosis
import JSON
import Ledger
import Records

/// The settings of sign-in in responses.
enum ProviderResponse {
    /// Addresses in `password_users`; the others are counted.
    private static let addressLimit: Int = 1_000

    static let loginSchema: Schema = .object([
        .required("configured", .flag), .required("label", .text()), .required("passwords", .flag),
    ])

    static let schema: Schema = .object([
        .required("configured", .flag), .required("passwords", .flag), .required("has_key", .flag),
        .required("password_users", .of(NameList.self)), .optional("redirect_uri", .text()),
        .required("kept_rights", .of(NameList.self)), .optional("problem", .text()),
        AccessReportJSON.member,
        .optional("issuer", .text()), .optional("client_id", .text()),
        .optional("secret_readable", .flag), .optional("scopes", .array(.text())),
        .optional("claim", .text()), .optional("mapping", .array(mappingSchema)),
        .optional("record", .text()), .optional("session_hours", .integer()),
        .optional("label", .text()), .optional("auth_method", .text()),
        .optional("accept_unverified_addresses", .flag), .optional("links", CarriedLinks.schema),
    ])

    private static let mappingSchema: Schema = .object([
        .required("value", .text()), .required("application", .text()), .required("role", .text()),
    ])

    /// The public login options.
    static func login(_ provider: IdentityProvider?) -> Response {
        .json([
            "configured": provider != nil, "label": provider?.label ?? "",
            "passwords": provider?.allowsPasswords ?? true,
        ])
    }

    /// Without a provider, `redirect_uri` proposes the gateway's --console-url.
    static func settings(
        _ provider: IdentityProvider?, at now: Timestamp, _ state: GatewayState,
        problem: String? = nil,
        report: AccessReport? = nil
    ) -> Response {
        let users = state.directory?.passwordUsers ?? []
        let addresses = users.prefix(addressLimit).map(\.email).sorted()
        let kept = KeptRights.list(of: Array(state.directory?.users ?? []), in: state.directory)
        var object: JSONObject = [
            "configured": provider != nil, "passwords": provider?.allowsPasswords ?? true,
            "has_key": state.targetSite.key != nil,
            "password_users": NameList(count: users.count, first: addresses),
            "kept_rights": kept, "problem": problem,
            "redirect_uri": provider?.redirectURI ?? state.settings.consoleURL,
        ]
        if let provider { object += members(of: provider, at: now, state) }
        object.add("access_changes", report.map { AccessReportJSON.json($0) })
        return .json(object)
    }

    private static func members(
        of provider: IdentityProvider, at now: Timestamp, _ state: GatewayState
    ) -> JSONObject {
        let isReadable = provider.clientSecret(key: state.targetSite.key) != nil
        let mapping = provider.mapping.map { row -> JSONObject in
            ["value": row.value, "application": row.role.application, "role": row.role.role]
        }
        return [
            "issuer": provider.issuer, "client_id": provider.clientID,
            "secret_readable": isReadable, "scopes": provider.scopes, "claim": provider.claim,
            "mapping": mapping, "record": provider.record.slugs.joined() as String,
            "session_hours": Int(provider.sessionHours), "label": provider.label,
            "auth_method": provider.authentication.name,
            "accept_unverified_addresses": provider.acceptsUnverifiedAddresses,
            "links": CarriedLinks.json(provider, at: now, state),
        ]
    }
}
