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
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("configured", provider != nil, to: &body)
        object.member("label", provider?.label ?? "", to: &body)
        object.member("passwords", provider?.allowsPasswords ?? true, to: &body)
        object.close(to: &body)
        return .json(body)
    }

    /// Without a provider, `redirect_uri` proposes the gateway's --console-url.
    static func settings(
        _ provider: IdentityProvider?, at now: Timestamp, _ state: GatewayState,
        problem: String? = nil,
        report: AccessReport? = nil
    ) -> Response {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("configured", provider != nil, to: &body)
        object.member("passwords", provider?.allowsPasswords ?? true, to: &body)
        object.member("has_key", state.targetSite.key != nil, to: &body)
        let users = state.directory?.passwordUsers ?? []
        AccessStatus.append(
            "password_users", count: users.count, users.prefix(addressLimit).map(\.email).sorted(),
            &object, to: &body)
        KeptRights.addMember(
            of: Array(state.directory?.users ?? []), in: state.directory, &object, to: &body)
        if let problem { object.member("problem", problem, to: &body) }
        if let address = provider?.redirectURI ?? state.settings.consoleURL {
            object.member("redirect_uri", address, to: &body)
        }
        if let provider {
            object.member("issuer", provider.issuer, to: &body)
            object.member("client_id", provider.clientID, to: &body)
            let isReadable = provider.clientSecret(key: state.targetSite.key) != nil
            object.member("secret_readable", isReadable, to: &body)
            object.member("scopes", provider.scopes, to: &body)
            object.member("claim", provider.claim, to: &body)
            object.name("mapping", to: &body)
            append(provider.mapping, to: &body)
            object.member("record", provider.record.slugs.joined(), to: &body)
            object.member("session_hours", Int64(provider.sessionHours), to: &body)
            object.member("label", provider.label, to: &body)
            object.member("auth_method", provider.authentication.name, to: &body)
            object.member(
                "accept_unverified_addresses", provider.acceptsUnverifiedAddresses, to: &body)
            CarriedLinks.addMember(provider, at: now, state, &object, to: &body)
        }
        object.close(to: &body)
        AccessReportJSON.addMember(report.map { AccessReportJSON.encode($0) }, to: &body)
        return .json(body)
    }

    private static func append(_ mapping: [RoleMapping], to body: inout [UInt8]) {
        var array = JSONArrayWriter(to: &body)
        for row in mapping {
            array.element(to: &body)
            var object = JSONObjectWriter(to: &body)
            object.member("value", row.value, to: &body)
            object.member("application", row.role.application, to: &body)
            object.member("role", row.role.role, to: &body)
            object.close(to: &body)
        }
        array.close(to: &body)
    }
}
