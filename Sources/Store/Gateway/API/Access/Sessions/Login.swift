import Crypto
import JSON
import Ledger
import Records

// Invariant: until the password is hashed, nothing depends on whether the user exists.

/// A request to log in. Its steps are `plan`, then `command` once the password is hashed, then
/// `response` once the leader has recorded the session.
package struct Login: Sendable {
    /// In place of a slug: the gateway chooses an application in which the user has a role.
    private static let anyApplication: String = "*"
    /// Preferred for a user who has a role in several applications.
    private static let usualApplication: String = "planox2"

    let email: String
    /// Empty if the gateway is to choose.
    let application: String
    let remembersMe: Bool?
    let response: LoginResponse
    let entropy: Entropy
    let attempt: LoginAttempt

    /// Validates the parameters, counts the attempt, and has the password hashed.
    static func plan(
        _ request: inout Request, _ state: GatewayState, _ limits: inout RateLimits
    ) throws(Refusal) -> RequestPlan {
        if case .text(let range) = request.parameters.set[.application], !range.isEmpty {
            let slug = String(decoding: request.parameters.set.text[range], as: UTF8.self)
            if slug != anyApplication { _ = try Authorization.application(slug, for: nil, state) }
        }
        let email: String = request.parameters.text(.email) ?? ""
        let password: String = request.parameters.text(.password) ?? ""
        let named: String = request.parameters.text(.application) ?? ""
        let application: String = named == anyApplication ? "" : named
        let redirect: String? = request.parameters.text(.redirectURL)
        if let redirect, !(redirect.hasPrefix("https://") || redirect.hasPrefix("http://")) {
            request.parameters.fault(
                .redirectURL, .notAllowed, "a URL that begins with https:// or http://")
        }
        let view: ViewDetail = request.parameters.choice(.view, ViewDetail.summary)
        request.parameters.readViews()
        let remembersMe: Bool? = request.parameters.flag(.rememberMe)
        try request.parameters.validate()
        let user = state.directory?.user(email: email)
        // Also for nobody, so that the time taken does not show who exists.
        let chosen: String = chosenApplication(
            application, for: user ?? UserRow(id: UserID(0), email: ""),
            state.directory ?? Directory())
        let attempt: LoginAttempt = try LoginAttempt.count(
            email, user: user?.id, application: user == nil ? application : chosen, of: request,
            &limits)
        let entropy: Entropy = request.entropy()
        let login = Login(
            email: email, application: application, remembersMe: remembersMe,
            response: LoginResponse(
                redirect: redirect, view: view, views: request.parameters.views), entropy: entropy,
            attempt: attempt)
        return .hash(.verifying(password, against: user?.password, for: .login(login), state))
    }

    /// The command that creates the session, if one of `hashes` is the user's and the user may enter.
    func command(
        _ hashes: [PasswordHash], at now: Instant, _ state: GatewayState,
        _ limits: inout RateLimits
    ) throws(Refusal) -> CommandPlan {
        guard let directory = state.directory, let user = directory.user(email: email) else {
            throw Refusal(.emailNotFound)
        }
        if user.needsProvider { throw Refusal(signIn: .noPassword) }
        guard let password = user.password else { throw Refusal(.userHasNoPassword) }
        guard hashes.contains(where: password.matches) else { throw Refusal(.invalidPassword) }
        limits.loginSucceeded(attempt, at: now)
        // Only now, or anybody could find out who administers the cluster.
        if directory.refusesPassword(of: user) { throw .passwordsOff }
        if directory.keepsOut(user) { throw .keptOut }
        let application: String = Self.chosenApplication(application, for: user, directory)
        let administers: Bool = user.standing.contains(.administersCluster)
        if !user.records.isEmpty, !administers, directory.roles(of: user, in: application).isEmpty {
            throw Refusal(.userRequiresRole)
        }
        let id = TokenID(entropy.id)
        let row = SessionRow(
            id: id, user: user.id, application: application,
            secretDigest: state.hash.hash(entropy.secret), remembersMe: remembersMe)
        let rehashed: PasswordHash? =
            password.cost == .legacy ? hashes.first { $0.cost == .current } : nil
        let record: [UInt8]? = RecordEncoder.administration(
            action: "sessions/create", subject: id.description,
            details: JSONObject(["user": user.id.description]).jsonBytes, application: application,
            writtenBy: Writer.text(id, user: user.id))
        let token: String = TokenText(kind: .session, id: id, secret: entropy.secret).text
        return CommandPlan(
            command: DirectoryCommand(
                request: entropy.request, author: id,
                change: .directory(.createSession(row, rehashed: rehashed))),
            record: record ?? [], reveal: .login(response, token: token), surface: .compatible)
    }

    private static func chosenApplication(
        _ application: String, for user: UserRow, _ directory: Directory
    ) -> String {
        guard application.isEmpty else { return application }
        let all: [String] = directory.applications.map(\.slug)
        let withRole: [String] = all.filter { !directory.roles(of: user, in: $0).isEmpty }
        let open: [String] =
            withRole.isEmpty || user.standing.contains(.administersCluster) ? all : withRole
        return open.first { $0 == usualApplication } ?? open.first ?? ""
    }
}
