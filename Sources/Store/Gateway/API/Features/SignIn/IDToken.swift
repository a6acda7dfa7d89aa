import Bytes
package import Records

// Invariant: an ID token comes only from the token endpoint, by verified TLS. That replaces the check
// of its signature (OpenID Connect Core section 3.1.3.7), so a client's token must never get here.

/// The provider's statement of who has signed in, checked.
package struct IDToken: Sendable {
    /// Bytes of an ID token. A longer one is refused.
    package static let byteLimit: Int = 131_072
    private static let skewSeconds: Double = 300
    /// Google may leave out the scheme.
    private static let googleHost: String = "accounts.google.com"

    package let subject: String
    let claims: ProviderJSON

    package init(
        _ text: String, issuer: String, clientID: String, nonce: String, at time: Timestamp
    ) throws(ProviderProblem) {
        let claims = try Self.payload(text)
        func require(_ holds: Bool, _ otherwise: String, isPersonal: Bool = false)
            throws(ProviderProblem)
        {
            guard holds else {
                throw ProviderProblem(
                    "The provider's ID token \(otherwise).", affectsEverybody: !isPersonal)
            }
        }
        func equals(_ name: String, _ value: String) -> Bool {
            claims.text(name)?.utf8.elementsEqual(value.utf8) ?? false
        }
        try require(
            Self.isIssuer(claims.text("iss") ?? "", issuer), "is not from this issuer (iss)")
        let audiences = claims.texts("aud")
        let own = audiences.count { $0.utf8.elementsEqual(clientID.utf8) }
        // Zitadel also names the project. `azp` then says which client the token was given to.
        try require(
            own > 0 && (own == audiences.count || claims.has("azp")),
            "is not for this client alone (aud)")
        try require(
            !claims.has("azp") || equals("azp", clientID), "was given to another client (azp)")
        try require(equals("nonce", nonce), "is not of this sign-in (nonce)", isPersonal: true)
        let now = Double(time.microseconds) / 1_000_000
        let advice = ": compare the clocks of provider and gateway"
        try require(
            claims.number("exp").map { now < $0 + Self.skewSeconds } ?? false,
            "has expired or has no end (exp)" + advice)
        for name in claims.has("nbf") ? ["iat", "nbf"] : ["iat"] {
            try require(
                claims.number(name).map { $0 <= now + Self.skewSeconds } ?? false,
                "is not valid yet or has no start (\(name))" + advice)
        }
        subject = claims.text("sub") ?? ""
        self.claims = claims
        // Swift compares other texts by canonical equivalence, which would merge identities.
        try require(
            (1...ProviderIdentity.subjectBytes).contains(subject.utf8.count)
                && subject.utf8.allSatisfy { (0x20...0x7E).contains($0) },
            "names nobody in 1 to \(ProviderIdentity.subjectBytes) ASCII characters (sub)",
            isPersonal: true)
    }

    static func isIssuer(_ named: String, _ issuer: String) -> Bool {
        named.utf8.elementsEqual(issuer.utf8)
            || (named == googleHost && issuer == "https://" + googleHost)
    }

    private static func payload(_ text: String) throws(ProviderProblem) -> ProviderJSON {
        let parts = text.utf8.split(separator: 0x2E, maxSplits: 3, omittingEmptySubsequences: false)
        guard text.utf8.count <= byteLimit, parts.count == 3, !parts[2].isEmpty,
            let header = Base64.decode(Array(parts[0]).span),
            let payload = Base64.decode(Array(parts[1]).span),
            let algorithm = try ProviderJSON(header, name: "header of the ID token").text("alg"),
            algorithm.lowercased() != "none"
        else {
            throw ProviderProblem(
                "The provider sent no signed, unencrypted ID token of at most \(byteLimit) bytes.")
        }
        return try ProviderJSON(payload, name: "payload of the ID token")
    }
}
