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
    private let verifier: String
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
            verifier: grant.verifier.text,
            response: LoginResponse(redirect: nil, view: view, views: request.parameters.views),
            entropy: request.entropy(), source: request.source, requestID: request.id)
        do throws(Refusal) {
            try limits.judge(providerCallFrom: request.source, at: request.time.now)
        } catch {
            throw login.counted(error, of: nil, at: request.time, &limits)
        }
        if grant.code.hasPrefix(LinkCode.prefix) {
            return try login.resume(grant.code, at: request.time, state, &limits)
        }
        var work = ProviderWork(on: .compatible) { client throws(ProviderProblem) in
            let claims = try grant.redeem(client)
            return (try claims.person(at: grant.provider), claims.values)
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

    /// Continues a sign-in that has waited for a password.
    private func resume(
        _ code: String, at time: Moment, _ state: GatewayState, _ limits: inout RateLimits
    ) throws(Refusal) -> RequestPlan {
        // Once no password is needed, the code alone would give a session.
        guard let key = state.targetSite.key,
            let link = LinkCode(code, verifier: verifier, provider, key: key, at: time.wall),
            (try? command(link.person, link.values, proven: nil, at: time.wall, state)) == nil
        else {
            let refusal = Refusal(.invalidToken, "This sign-in is no longer valid. Sign in again.")
            throw counted(refusal, of: nil, at: time, &limits)
        }
        return try decide(link.person, link.values, at: time, state, &limits)
    }

    /// Decides on the provider's statement, and names the account in a refusal.
    private func admit(
        _ person: ProviderPerson, _ values: [String], at time: Moment, _ state: GatewayState,
        _ limits: inout RateLimits
    ) throws(Refusal) -> RequestPlan {
        do throws(Refusal) {
            return try decide(person, values, at: time, state, &limits)
        } catch {
            var refusal = error
            refusal.account = RefusedAccount(email: person.email)
            if error == Refusal(signIn: .emailRegistered), let key = state.targetSite.key {
                refusal.account?.linkCode = LinkCode(person, values: values).text(
                    verifier: verifier, provider, key: key, random: entropy.salt, at: time.wall)
            }
            throw refusal
        }
    }

    private func decide(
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
        guard let stored = owner.password, let password else {
            throw counted(refusal, of: owner.id, at: time, &limits)
        }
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
                person, values: values, session: session, proven: proven, at: now)
        } catch {
            throw Refusal(signIn: error, of: person, state)
        }
        var plan = CommandPlan(
            command: DirectoryCommand(
                request: entropy.request, author: id, change: .directory(.signIn(signIn))),
            record: signIn.record, surface: .compatible)
        if let denial = signIn.denial {
            var refusal = Refusal(signIn: denial == .suspended ? .keptOut : .noRole)
            refusal.account = RefusedAccount(email: person.email)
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

extension Refusal {
    /// The refusal of this person's sign-in. It asks for a password only if there is one.
    init(signIn objection: DirectoryObjection, of person: ProviderPerson, _ state: GatewayState) {
        if objection == .emailRegistered, let owner = state.directory?.user(email: person.email),
            owner.password == nil
        {
            self.init(.emailAlreadyRegistered, LinkAdvice.text(for: owner, person))
        } else {
            self.init(signIn: objection)
        }
    }
}
