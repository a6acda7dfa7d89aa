import Diagnosis
import HTTPWire
import JSON
import Ledger
import Records

/// The result of a test login: the decision that a real sign-in with the same claims would get.
struct SignInTest {
    private enum Outcome: String, CaseIterable {
        case newUser = "new_user"
        case existingUser = "existing_user"
        case needsPassword = "needs_password"
        case refused
    }

    static let schema: Schema = .object([
        .required("claims", .object([], isOpen: true)), .required("roles", .array(.text())),
        .required("kept_rights", .of(NameList.self)), .optional("problem", .text()),
        .required("outcome", .words(Outcome.allCases.map(\.rawValue))), .optional("user", .text()),
        .required("values", .array(.text())),
    ])

    private let claims: ProviderClaims?
    private var outcome: Outcome = .refused
    private var roles: [RoleAssignment] = []
    /// The existing user as whom the person would be let in.
    private var user: UserRow?
    private var problem: String?

    init(
        _ result: Result<ProviderClaims, ProviderProblem>, _ provider: IdentityProvider,
        at now: Timestamp, _ state: GatewayState
    ) {
        claims = try? result.get()
        do throws(ProviderProblem) {
            try decide(result.get(), provider, at: now, state)
        } catch {
            problem = error.text
        }
    }

    private mutating func decide(
        _ claims: ProviderClaims, _ provider: IdentityProvider, at now: Timestamp,
        _ state: GatewayState
    ) throws(ProviderProblem) {
        let (person, values) = (try claims.person(at: provider), claims.values)
        guard let directory = state.directory, directory.provider == provider else {
            throw ProviderProblem(Refusal(signIn: .providerChanged).message)
        }
        roles = provider.roles(for: values)
        switch directory.previewSignIn(person, values: values, at: now) {
        case .admitted(let known):
            (outcome, user) = (known == nil ? .newUser : .existingUser, known)
        case .needsPassword(let owner): (outcome, user) = (.needsPassword, owner)
        case .refused(.noRole) where roles.isEmpty:
            problem =
                values.isEmpty
                ? "The provider sent no text in the claim \(provider.claim)."
                : "No value of the claim \(provider.claim) is mapped to a role."
        case .refused(let objection):
            let refusal = Refusal(signIn: objection, of: person, state)
            problem = refusal.faults.first?.detail ?? refusal.message
        }
    }

    func response(_ state: GatewayState) -> Response {
        let kept = KeptRights.list(of: user.map { [$0] } ?? [], in: state.directory)
        let (all, values): (JSONObject, [String]) = (claims?.json ?? [:], claims?.values ?? [])
        return .json([
            "claims": all, "values": values, "outcome": outcome.rawValue, "user": user?.email,
            "problem": problem, "kept_rights": kept, "roles": UserJSON.names(roles),
        ])
    }
}
