import Bytes
import Delivery
import HTTPWire
import JSON
import Ledger
import Records

/// Signing in by OpenID Connect: the authorization code flow with PKCE. No gateway keeps anything
/// between the two steps.
enum SignInRoutes {
    static let all: [Route] = [begin, create, test]

    static let begin: Route = .init(
        compatible: "sessions", "begin_sso", summary: "Begin to sign in at the provider",
        access: .open, parameters: [], options: .unrecorded,
        data: .object([
            .required("state", .text()), .required("verifier", .text()), .required("url", .text()),
        ])
    ) { request, _, state, features throws(Refusal) in
        let unavailable = RefusedAttempt(
            .providerUnavailable, of: nil, application: "", from: request.source.address)
        let provider: IdentityProvider
        do throws(Refusal) {
            provider = try CodeGrant.client(state).0
        } catch {
            guard error.status == .notReady else { throw error }
            features.rateLimits.refusedAttempts.count(unavailable, at: request.time.wall)
            throw error
        }
        try features.rateLimits.judge(providerCallFrom: request.source, at: request.time.now)
        let (entropy, requestID) = (request.entropy(), request.id)
        let work = ProviderWork(on: .compatible) { client throws(ProviderProblem) in
            try ProviderMetadata(issuer: provider.issuer, client)
        } then: { result, _, limits, time throws(Refusal) in
            if case .failure = result { limits.refusedAttempts.count(unavailable, at: time.wall) }
            let metadata = try result.mapError { Refusal(.notReady, $0.text) }.get()
            return .respond(begun(provider, metadata, entropy, requestID: requestID))
        }
        return .askProvider(work)
    }

    static let create: Route = .init(
        compatible: "sessions", "create_sso", summary: "Log in with the provider's code",
        access: .open, body: .sensitive,
        parameters: CodeGrant.parameters + [
            .optional(.application, .slug), .optional(.password, .password),
            .optional(.view, .view), .optional(.applicationView, .view),
            .optional(.sessionView, .view), .optional(.rememberMe, .flag),
        ], data: SessionJSON.schema
    ) { request, _, state, features throws(Refusal) in
        try ProviderLogin.plan(&request, state, &features.rateLimits)
    }

    static let test: Route = .init(
        [.post], "/v1/sso/test",
        summary: "Redeem the provider's code, and show its claims and the roles that they give",
        permission: ("cluster", "settings"), body: .parameters, parameters: CodeGrant.parameters,
        options: .unrecorded,
        response: .json(SignInTest.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try ProviderRoutes.requireAdministrator(request)
        try request.readBody(bytes)
        let grant = try CodeGrant(&request, state)
        let work = ProviderWork(on: .native) { client throws(ProviderProblem) in
            try grant.redeem(client)
        } then: { result, state, _, time throws(Refusal) in
            .respond(SignInTest(result, grant.provider, at: time.wall, state).response(state))
        }
        return .askProvider(work)
    }

    private static func begun(
        _ provider: IdentityProvider, _ metadata: ProviderMetadata, _ entropy: Entropy,
        requestID: String
    ) -> Response {
        let verifier = CodeVerifier(random: entropy.secret, issuer: provider.issuer)
        let state = Base64.encode(entropy.salt, alphabet: .urlSafe)
        let scopes = ["openid"] + provider.scopes.filter { $0 != "openid" }
        let query = CodeGrant.form([
            ("response_type", "code"), ("client_id", provider.clientID),
            ("redirect_uri", provider.redirectURI), ("scope", scopes.joined(separator: " ")),
            ("state", state), ("nonce", verifier.nonce), ("code_challenge", verifier.challenge),
            ("code_challenge_method", "S256"),
        ])
        let endpoint = metadata.authorization.description
        let url = endpoint + (endpoint.contains("?") ? "&" : "?") + query
        return Envelope.response(
            ["state": state, "verifier": verifier.text, "url": url], requestID: requestID)
    }
}
