import Bytes
import Delivery
import Ledger
import Records

/// A code that the browser brought back, with all that is needed to redeem it on another thread.
struct CodeGrant: Sendable {
    static let parameters: [RouteParameter] = [
        .required(.code, .text(8_192, isName: true)), .required(.verifier, .text(128)),
        .optional(.issuerOfRedirect, .text(ProviderMetadata.urlBytes)),
    ]

    let provider: IdentityProvider
    private let secret: String
    let code: String
    let verifier: CodeVerifier
    private let issuerOfRedirect: String?
    private let time: Timestamp

    /// Reads its parameters and validates the request, so others must have been read before.
    init(_ request: inout Request, _ state: GatewayState) throws(Refusal) {
        code = request.parameters.text(.code) ?? ""
        let text = request.parameters.text(.verifier)
        issuerOfRedirect = request.parameters.text(.issuerOfRedirect)
        try request.parameters.validate()
        guard let verifier = text.flatMap({ CodeVerifier($0) }) else {
            throw Refusal.judging([
                ParameterFault("verifier", .notAllowed, "the one that sessions/begin_sso gave")
            ])
        }
        self.verifier = verifier
        time = request.time.wall
        (provider, secret) = try Self.client(state)
    }

    /// The provider and the client's secret.
    static func client(_ state: GatewayState) throws(Refusal) -> (IdentityProvider, String) {
        guard let provider = state.directory?.provider else {
            throw Refusal(.permissionDenied, "No provider is set up. Log in with a password.")
        }
        guard let secret = provider.clientSecret(key: state.targetSite.key) else {
            throw Refusal(
                .notReady,
                "This gateway cannot decrypt the client secret: it needs the target key, or the "
                    + "secret again.")
        }
        return (provider, secret)
    }

    /// Blocks. The provider's tokens do not outlive this call.
    func redeem(_ client: any ProviderClient) throws(ProviderProblem) -> ProviderClaims {
        do throws(ProviderProblem) {
            let claims = try claims(client)
            client.noteRedemption(failure: nil)
            return claims
        } catch {
            if error.affectsEverybody { client.noteRedemption(failure: error) }
            throw error
        }
    }

    private func claims(_ client: any ProviderClient) throws(ProviderProblem) -> ProviderClaims {
        guard verifier.isOf(issuer: provider.issuer) else {
            throw ProviderProblem("The sign-in was not begun with this provider. Sign in again.")
        }
        let metadata = try ProviderMetadata(issuer: provider.issuer, client)
        guard issuerOfRedirect.map({ IDToken.isIssuer($0, provider.issuer) }) ?? true else {
            throw ProviderProblem("The code comes from another issuer (iss).")
        }
        let tokens = try tokens(metadata, client)
        guard tokens.text("token_type")?.lowercased() == "bearer" else {
            throw ProviderProblem("The provider sent no bearer token (token_type).")
        }
        let token = try IDToken(
            tokens.text("id_token") ?? "", issuer: provider.issuer, clientID: provider.clientID,
            nonce: verifier.nonce, at: time)
        var claims = ProviderClaims(token, claim: provider.claim)
        guard claims.isIncomplete, let address = metadata.userInfo else { return claims }
        guard let bearer = tokens.text("access_token"), !bearer.isEmpty,
            bearer.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else { throw ProviderProblem("The provider sent no bearer token for UserInfo.") }
        try claims.add(
            userInfo: client.object(
                from: address, name: "UserInfo endpoint",
                headers: ["Authorization: Bearer \(bearer)"]))
        return claims
    }

    private func tokens(
        _ metadata: ProviderMetadata, _ client: any ProviderClient
    ) throws(ProviderProblem) -> ProviderJSON {
        var fields = [
            ("grant_type", "authorization_code"), ("code", code),
            ("redirect_uri", provider.redirectURI), ("code_verifier", verifier.text),
        ]
        var headers = ["Content-Type: application/x-www-form-urlencoded"]
        let method = provider.authentication
        if method == .automatic ? metadata.takesSecretInForm : method == .post {
            fields += [("client_id", provider.clientID), ("client_secret", secret)]
        } else {
            // RFC 6749 section 2.3.1 has both encoded first.
            let pair =
                PercentEncoding.encode(provider.clientID) + ":" + PercentEncoding.encode(secret)
            headers.append("Authorization: Basic \(Base64.encode(Array(pair.utf8)))")
        }
        return try client.object(
            from: metadata.token, name: "token endpoint", headers: headers,
            form: Array(Self.form(fields).utf8))
    }

    /// A query string, or the body of a form.
    static func form(_ fields: [(String, String)]) -> String {
        fields.map { "\($0)=\(PercentEncoding.encode($1))" }.joined(separator: "&")
    }
}
