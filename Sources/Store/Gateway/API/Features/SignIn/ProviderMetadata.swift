package import Delivery

/// A provider's parsed discovery document (OpenID Connect Discovery, sections 3 and 4).
package struct ProviderMetadata: Sendable {
    /// Bytes of a URL that the sign-in provider names. A longer one is refused.
    package static let urlBytes: Int = 2_048

    package let authorization: ServiceAddress
    package let token: ServiceAddress
    package let userInfo: ServiceAddress?
    /// Whether it takes the client's secret in the form, and not by HTTP Basic.
    let takesSecretInForm: Bool

    package init(_ document: ProviderJSON, issuer: String) throws(ProviderProblem) {
        let named = document.text("issuer") ?? ""
        guard named.utf8.elementsEqual(issuer.utf8) else {
            throw ProviderProblem(
                "The provider calls itself \(ProviderProblem.quoted(named)). "
                    + "The issuer must be exactly the provider's own.")
        }
        func endpoint(_ name: String) throws(ProviderProblem) -> ServiceAddress {
            guard let address = document.text(name).flatMap(Self.address) else {
                throw ProviderProblem("The discovery document has no https:// URL as \(name).")
            }
            return address
        }
        authorization = try endpoint("authorization_endpoint")
        token = try endpoint("token_endpoint")
        userInfo = document.has("userinfo_endpoint") ? try endpoint("userinfo_endpoint") : nil
        let methods = document.texts("token_endpoint_auth_methods_supported")
        takesSecretInForm =
            methods.contains("client_secret_post") && !methods.contains("client_secret_basic")
    }

    /// Asks the provider.
    init(issuer: String, _ client: any ProviderClient) throws(ProviderProblem) {
        if let problem = Self.problem(ofIssuer: issuer) { throw ProviderProblem(problem) }
        let base = issuer.hasSuffix("/") ? String(issuer.dropLast()) : issuer
        guard let address = Self.address(base + "/.well-known/openid-configuration") else {
            throw ProviderProblem("The issuer is too long.")
        }
        try self.init(client.object(from: address, name: "discovery URL"), issuer: issuer)
    }

    /// Why this cannot be an issuer; nil if it can.
    static func problem(ofIssuer issuer: String) -> String? {
        guard let address = address(issuer), !issuer.contains("?") else {
            return "The issuer must be an https:// address without a user name, ? or #."
        }
        let path = address.target.lowercased().split(separator: "/")
        guard path.count == 2, path[1] == "v2.0",
            ["common", "organizations", "consumers"].contains(path[0])
        else { return nil }
        return "This issuer is shared by many tenants. Put your tenant's id in place of \(path[0])."
    }

    private static func address(_ text: String) -> ServiceAddress? {
        text.utf8.count <= urlBytes ? try? ServiceAddress(text, [.https]) : nil
    }
}
