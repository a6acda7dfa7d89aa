import JSON
import Records

/// The identity provider's claims about a user: from the ID token, with UserInfo as a fallback.
struct ProviderClaims: Sendable {
    private let subject: String
    /// The one whose values are mapped to roles.
    private let claim: String
    /// Only Entra ID, whose tokens name a tenant, has the address as `preferred_username`.
    private let isOfEntra: Bool
    /// The first that has a claim counts.
    private var sources: [ProviderJSON]

    init(_ token: IDToken, claim: String) {
        subject = token.subject
        self.claim = claim
        isOfEntra = token.claims.has("tid")
        sources = [token.claims]
    }

    /// Whether UserInfo is to be asked.
    var isIncomplete: Bool { !isWithheld && (sentValues == nil || text("email") == nil) }

    /// The values of the mapped claim.
    var values: [String] { sentValues ?? [] }

    private var sentValues: [String]? { sources.compactMap { $0.texts(at: claim) }.first }

    mutating func add(userInfo: ProviderJSON) throws(ProviderProblem) {
        guard userInfo.text("sub")?.utf8.elementsEqual(subject.utf8) ?? false else {
            throw ProviderProblem("The provider's UserInfo is not of the same person (sub).")
        }
        sources.append(userInfo)
    }

    /// Throws unless the claims are enough to decide on a sign-in.
    func person(at provider: IdentityProvider) throws(ProviderProblem) -> ProviderPerson {
        guard !isWithheld else {
            throw ProviderProblem(
                "The provider left out the claim \(claim), as Entra ID does above 200 groups. Map "
                    + "the claim roles, or have it send only the groups of this application.")
        }
        let address = text("email") ?? (isOfEntra ? text("preferred_username") : nil)
        guard let email = address, NewNames.isAddress(email) else {
            throw ProviderProblem("The provider sent no usable e-mail address (email).")
        }
        guard verification != .unverified || provider.acceptsUnverifiedAddresses else {
            throw ProviderProblem(
                "The provider has not verified the e-mail address \(email). Verify it there, or "
                    + "ask an administrator to run `daybook sso set --accept-unverified-addresses`."
            )
        }
        let (first, last) = (name("given_name"), name("family_name"))
        return ProviderPerson(
            identity: ProviderIdentity(issuer: provider.issuer, subject: subject), email: email,
            firstName: first ?? (last == nil ? name("name") : nil) ?? "", lastName: last ?? "",
            verification: verification)
    }

    /// Any source can deny that the address is verified. Only the one that gave it can confirm that.
    private var verification: ProviderPerson.Verification {
        if sources.contains(where: { $0.flag("email_verified") == false }) { return .unverified }
        let source = sources.first { $0.text("email")?.isEmpty == false }
        return source?.flag("email_verified") == true ? .verified : .unstated
    }

    /// All of them as one object.
    var json: JSONObject {
        var object: JSONObject = [:]
        for name in Set(sources.flatMap(\.names)).sorted() {
            guard let value = source(of: name)?.raw(name) else { continue }
            object.add(name, RawJSON(value))
        }
        return object
    }

    /// Whether the mapped claim exists, but has to be fetched elsewhere (Core section 5.6.2).
    private var isWithheld: Bool {
        sentValues == nil
            && sources.contains { source in
                let names = try? ProviderJSON(source.raw("_claim_names") ?? [], name: "")
                return names?.has(claim) ?? false
            }
    }

    private func source(of name: String) -> ProviderJSON? { sources.first { $0.has(name) } }

    private func text(_ name: String) -> String? {
        sources.compactMap { $0.text(name) }.first { !$0.isEmpty }
    }

    /// A name that a user could not have is left out, and keeps nobody from signing in.
    private func name(_ claim: String) -> String? {
        text(claim).flatMap { $0.utf8.count <= 255 && !NewNames.hasControls($0) ? $0 : nil }
    }
}
