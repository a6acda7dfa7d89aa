import Bytes
import Crypto
import HTTPWire
import Ledger
import Records

/// Verifies tokens, and caches their credentials until the cluster's access data changes.
struct Authenticator {
    private var directoryGeneration: UInt64 = 0
    private var checkedTokens: CheckedTokens = .init()
    /// The cached result of the last `acting` call that switched to another application.
    private var lastActing: Credential?

    /// Extracts the request's token from the ping URL or the `Authorization` header. Routes of the
    /// compatible API fall back to the `token` parameter in `set`, also if the header has a proxy's token.
    static func token(
        _ head: HTTPHead, _ bytes: Span<UInt8>, for route: Route, _ set: ParameterSet
    ) throws(Refusal) -> [UInt8] {
        if route.access == .pingKey { return PingRoutes.key(in: head, bytes) }
        if let bearer = Credential.bearer(head, bytes),
            route.surface == .native || Credential.isOwn(bearer) || set[.token] == .absent
        {
            return bearer
        }
        guard route.surface == .compatible else {
            throw Refusal(.invalidToken, "Send the token as `Authorization: Bearer TOKEN`.")
        }
        switch set[.token] {
        case .absent:
            throw Refusal(
                .missingParam, faults: [ParameterFault("token", .missing, "it is required")])
        case .value: throw Refusal(.invalidToken)
        case .text(let range): return Array(set.text[range])
        }
    }

    /// Verifies a token's secret and returns its credential. Session expiry is checked separately.
    mutating func identify(
        _ text: [UInt8], at time: Moment, _ state: GatewayState
    ) throws(Refusal) -> Credential {
        forgetIfOutdated(state)
        if let known = checkedTokens.credential(text) { return known }
        guard let token = TokenText(parsing: text.span), let directory = state.directory,
            let authority = directory.authority(of: token.id, application: ""),
            authority.kind == token.kind,
            directory.standing(of: token.id, at: time.wall) != .unknown
        else { throw Refusal(.invalidToken) }
        let session = directory.session(token.id)
        let digest = session?.secretDigest ?? directory.token(token.id)?.secretDigest
        guard let digest, ConstantTime.equal(state.hash.hash(token.secret), digest) else {
            throw Refusal(.invalidToken)
        }
        var credential = Credential(authority, session: session, text: text)
        credential.expiresAt = directory.token(token.id)?.expiresAt
        credential.hasLapsed = directory.token(token.id).map(directory.hasLapsed) ?? false
        checkedTokens.remember(text, credential)
        return credential
    }

    /// The credential, scoped to the application that the parameters name.
    mutating func acting(
        _ credential: Credential, _ set: ParameterSet, _ state: GatewayState
    ) throws(Refusal) -> Credential {
        switch set[.application] {
        case .absent: return credential
        case .value: throw Refusal.unknownApplication(.wrongType, "a string")
        case .text(let range):
            let isOwn = set.text.span.equals(credential.applicationBytes.span, in: range)
            if range.isEmpty || isOwn { return credential }
            forgetIfOutdated(state)
            if let lastActing, lastActing.id == credential.id,
                set.text.span.equals(lastActing.applicationBytes.span, in: range)
            {
                return lastActing
            }
            let acting = try Authorization.acting(
                credential, for: String(decoding: set.text[range], as: UTF8.self), state)
            lastActing = acting
            return acting
        }
    }

    private mutating func forgetIfOutdated(_ state: GatewayState) {
        guard directoryGeneration != state.directoryGeneration else { return }
        directoryGeneration = state.directoryGeneration
        checkedTokens.forget()
        lastActing = nil
    }
}
