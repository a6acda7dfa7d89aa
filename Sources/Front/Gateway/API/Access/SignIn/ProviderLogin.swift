import Bytes
import Crypto
import HTTPWire
import Ledger
import Records

/// A request to sign in. The provider redeems its code, a password is checked if it links a user, and
/// then the leader records the session.
package struct ProviderLogin: Sendable {
    /// A sign-in that waits for the hash of the password with which it links a user.
    package struct Link: Sendable {
        let login: ProviderLogin
        let person: ProviderPerson
        let values: [String]
        let attempt: LoginAttempt

        func command(
            _ hashes: [PasswordHash], at time: Moment, _ state: GatewayState,
            _ limits: inout RateLimits
        ) throws(Refusal) -> CommandPlan {
            guard let stored = state.directory?.user(email: person.email)?.password,
                hashes.contains(where: stored.matches)
            else { throw Refusal(.invalidPassword) }
            limits.loginSucceeded(attempt, at: time.now)
            return try login.command(person, values, proven: stored, at: time.wall, state)
        }
    }

    private let provider: IdentityProvider
    /// Empty for the first in which the user gets a role.
    private let application: String
    private let password: String?
    private let response: LoginResponse
    private let entropy: Entropy
    private let source: RequestSource
    private let requestID: String

    static func plan(
        _ request: inout Request, _ state: GatewayState, _ limits: inout RateLimits
    ) throws(Refusal) -> RequestPlan {
        let application = request.parameters.text(.application) ?? ""
        if !application.isEmpty { _ = try Authorization.application(application, for: nil, state) }
        let password = request.parameters.text(.password)
        let view = request.parameters.choice(.view, ViewDetail.summary)
        request.parameters.readViews()
        // The provider's settings alone say how long the session lasts.
        _ = request.parameters.flag(.rememberMe)
        let grant: CodeGrant
        do throws(Refusal) {
            grant = try CodeGrant(&request, state)
        } catch {
            guard error.status == .notReady else { throw error }
            let attempt = RefusedAttempt(
                .providerUnavailable, of: nil, application: application,
                from: request.source.address)
            limits.refusedAttempts.count(attempt, at: request.time.wall)
            throw error
        }
        let login = ProviderLogin(
            provider: grant.provider, application: application, password: password,
            response: LoginResponse(redirect: nil, view: view, views: request.parameters.views),
            entropy: request.entropy(), source: request.source, requestID: request.id)
        do throws(Refusal) {
            try limits.judge(providerCallFrom: request.source, at: request.time.now)
        } catch {
            throw login.counted(error, of: nil, at: request.time, &limits)
        }
        var work = ProviderWork(on: .compatible) { client throws(ProviderProblem) in
            let claims = try grant.redeem(client)
            return (try claims.person(issuer: grant.provider.issuer), claims.values)
        } then: { result, state, limits, time throws(Refusal) in
            switch result {
            case .success(let (person, values)):
                return try login.admit(person, values, at: time, state, &limits)
            case .failure(let problem):
                throw login.counted(problem.refusal, of: nil, at: time, &limits)
            }
        }
        work.noteRefusal = { refusal, time, limits in
            _ = login.counted(refusal, of: nil, at: time, &limits)
        }
        return .askProvider(work)
    }

    private func admit(
        _ person: ProviderPerson, _ values: [String], at time: Moment, _ state: GatewayState,
        _ limits: inout RateLimits
    ) throws(Refusal) -> RequestPlan {
        let refusal: Refusal
        do throws(Refusal) {
            return .command(try command(person, values, proven: nil, at: time.wall, state))
        } catch {
            refusal = error
        }
        let owner = state.directory?.user(email: person.email)
        if refusal.status == .userRequiresRole, provider.roles(for: values).isEmpty {
            if let owner { throw counted(refusal, of: owner.id, at: time, &limits) }
            let attempt = RefusedAttempt(newcomer: person.email, from: source.address)
            limits.refusedAttempts.count(attempt, at: time.wall)
            throw refusal
        }
        guard refusal.status == .emailAlreadyRegistered, let owner else {
            throw counted(refusal, of: nil, at: time, &limits)
        }
        guard let stored = owner.password else {
            let advice = LinkAdvice.text(for: owner, person, state)
            throw counted(Refusal(refusal.status, advice), of: owner.id, at: time, &limits)
        }
        guard let password else { throw counted(refusal, of: owner.id, at: time, &limits) }
        let attempt = try LoginAttempt.count(
            person.email, user: owner.id, application: application, from: source,
            address: source.address, at: time, hash: state.hash, &limits)
        let link = Link(login: self, person: person, values: values, attempt: attempt)
        return .hash(.verifying(password, against: stored, for: .link(link), state))
    }

    /// A denied sign-in of a linked user is a command too: it takes their roles, and is the record.
    private func command(
        _ person: ProviderPerson, _ values: [String], proven: PasswordHash?, at now: Timestamp,
        _ state: GatewayState
    ) throws(Refusal) -> CommandPlan {
        guard let directory = state.directory, directory.provider == provider else {
            throw Refusal(signIn: .providerChanged)
        }
        let id = TokenID(entropy.id)
        let session = SessionRow(
            id: id, user: UserID(entropy.salt.span.littleEndian(at: 0)), application: application,
            secretDigest: state.hash.hash(entropy.secret), remembersMe: nil)
        let signIn: SignIn
        do throws(DirectoryObjection) {
            signIn = try directory.signIn(
                person, values: values, session: session, proven: proven, rules: state.logRules,
                at: now)
        } catch {
            throw Refusal(signIn: error)
        }
        var plan = CommandPlan(
            command: DirectoryCommand(
                request: entropy.request, author: id, change: .directory(.signIn(signIn))),
            record: signIn.record, surface: .compatible)
        if let denial = signIn.denial {
            let refusal = Refusal(signIn: denial == .suspended ? .keptOut : .noRole)
            plan.then = .respond(state.refuse(refusal, on: .compatible, requestID: requestID))
        } else {
            let token = TokenText(kind: .session, id: id, secret: entropy.secret).text
            plan.reveal = .login(response, token: token)
        }
        return plan
    }

    /// Counts the refusal for the log, and returns it.
    private func counted(
        _ refusal: Refusal, of user: UserID?, at time: Moment, _ limits: inout RateLimits
    ) -> Refusal {
        let attempt = RefusedAttempt(
            RefusedAttempt.Reason(refusal), of: user, application: application, from: source.address
        )
        limits.refusedAttempts.count(attempt, at: time.wall)
        return refusal
    }
}
