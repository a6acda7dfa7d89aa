import Bytes
import Crypto
import Ledger
package import Records

/// A password that is to be hashed off the loop, and what for.
package struct PasswordWork: Sendable {
    package enum Purpose: Sendable {
        case login(Login)
        /// Somebody logged in who wants another password.
        case renewal(Renewal)
        /// The hash becomes a part of the command.
        case change(CommandAdmission)
    }

    package let password: [UInt8]
    package let salt: [UInt8]
    package let cost: PasswordHash.Cost
    package let purpose: Purpose
    /// A second hash to compute, with the same salt. While any user has a hash of the legacy cost, every
    /// check computes both costs, so that its time says nothing about the user.
    package var otherCost: PasswordHash.Cost?
}

/// Somebody who says who they are.
package struct Login: Sendable {
    let email: String
    let application: String
    let remembersMe: Bool?
    let redirect: String?
    let view: EventParsing.View
    let sessionView: EventParsing.View
    let applicationView: EventParsing.View
    let entropy: Entropy
    let attempt: LoginAttempt
}

/// Another password for a user who has to know the present one first.
package struct Renewal: Sendable {
    let user: UserID
    let password: [UInt8]
    let salt: [UInt8]
    let command: CommandAdmission
    let attempt: LoginAttempt
}

/// An attempt to show a password, which was counted.
struct LoginAttempt: Sendable {
    let email: LimitKey
    let source: RequestSource
}

/// Random bytes of one request: what a command may need of them.
package struct Entropy: Sendable {
    package static let byteCount =
        Identifier.encodedSize + 8 + TokenText.secretByteCount + PasswordHash.saltByteCount

    let request: Identifier
    let id: UInt64
    let secret: [UInt8]
    let salt: [UInt8]

    init(_ bytes: [UInt8]) {
        precondition(bytes.count == Self.byteCount, "\(bytes.count) random bytes")
        request = Identifier(bytes.span, at: 0)
        id = bytes.span.littleEndian(at: 16)
        secret = Array(bytes[24..<(24 + TokenText.secretByteCount)])
        salt = Array(bytes.suffix(PasswordHash.saltByteCount))
    }
}

extension GatewayCore {
    /// A salt for those who have none: their hash costs the same and fits nothing.
    private static let noSalt = [UInt8](repeating: 0x5A, count: PasswordHash.saltByteCount)

    mutating func admitLogin(
        _ route: Route, _ bytes: Span<UInt8>, _ entropy: Entropy
    ) throws(Refusal) -> Admission {
        if case .text(let range) = set[.application], !range.isEmpty {
            _ = try application(in: range)
        }
        beginFaults()
        let email = text(.email, of: route) ?? ""
        let password = text(.password, of: route) ?? ""
        let application = text(.application, of: route) ?? ""
        let redirect = text(.redirectURL, of: route)
        if let redirect, !(redirect.hasPrefix("https://") || redirect.hasPrefix("http://")) {
            fault(.redirectURL, .notAllowed, "a URL that begins with https:// or http://")
        }
        let view = choice(.view, EventParsing.View.summary)
        reading.readViews(set)
        let remembersMe = flag(.rememberMe)
        try judgeFaults()
        let attempt = try judgeLogin(email)
        return check(
            password, against: directory?.user(email: email)?.password,
            for: .login(
                Login(
                    email: email, application: application, remembersMe: remembersMe,
                    redirect: redirect, view: view, sessionView: reading.sessionView,
                    applicationView: reading.applicationView, entropy: entropy, attempt: attempt)))
    }

    private func check(
        _ password: String, against known: PasswordHash?, for purpose: PasswordWork.Purpose
    ) -> Admission {
        var work = PasswordWork(
            password: Array(password.utf8), salt: known?.salt ?? Self.noSalt,
            cost: known?.cost ?? .current, purpose: purpose)
        if directory?.users.contains(where: { $0.password?.cost == .legacy }) ?? false {
            work.otherCost = work.cost == .legacy ? .current : .legacy
        }
        return .hash(work)
    }

    /// Goes on with a request whose password is hashed. `otherDigest` is that of `work.otherCost`;
    /// `rules` are the log's, as far as they are known.
    package mutating func resume(
        _ work: PasswordWork, digest: [UInt8], otherDigest: [UInt8]? = nil, rules: LogRules? = nil,
        at moment: Moment, requestID: String
    ) -> Admission {
        self.moment = moment
        let hash = PasswordHash(cost: work.cost, salt: work.salt, digest: digest)
        // Another login may replace the stored hash meanwhile, so either of the two may match.
        var hashes = [hash]
        if let cost = work.otherCost, let otherDigest {
            hashes.append(PasswordHash(cost: cost, salt: work.salt, digest: otherDigest))
        }
        do throws(Refusal) {
            switch work.purpose {
            case .login(let login):
                return try admit(login, hashes, mayRehash: rules ?? .v1 >= .v4).validated()
            case .renewal(let renewal): return try admit(renewal, hashes)
            case .change(let command): return try Admission.command(command.with(hash)).validated()
            }
        } catch {
            return .answer(refuse(error, on: .compatible, requestID: requestID))
        }
    }

    /// The session's user gets another password: whoever found a session has not got the user.
    mutating func admitPasswordChange(
        _ route: Route, _ credential: Credential, _ entropy: Entropy, _ request: Identifier
    ) throws(Refusal) -> Admission {
        let user = try user(of: credential, "Only a session changes its user's password.")
        beginFaults()
        let present = text(.password, of: route) ?? ""
        let password = newPassword(.newPassword, of: route) ?? ""
        reading.readViews(set)
        try judgeFaults()
        // Before the attempt is counted, for the request is judged again behind it.
        if try awaitsUse(credential) { return .awaitUse(credential.id) }
        let attempt = try judgeLogin(user.email)
        var admitted = command(
            .updateUser(UserChange(id: user.id)), "users/change_password", user.id.description, [:],
            credential, request)
        // The session is gone by then.
        admitted.views = Views()
        return check(
            present, against: user.password,
            for: .renewal(
                Renewal(
                    user: user.id, password: Array(password.utf8), salt: entropy.salt,
                    command: admitted, attempt: attempt)))
    }

    private mutating func admit(
        _ renewal: Renewal, _ hashes: [PasswordHash]
    ) throws(Refusal) -> Admission {
        guard let password = directory?.user(renewal.user)?.password,
            hashes.contains(where: password.fits)
        else {
            throw Refusal.judging([
                ParameterFault("password", .unrecognized, "the present password")
            ])
        }
        limits.loginSucceeded(renewal.attempt, at: moment.now)
        return .hash(
            PasswordWork(
                password: renewal.password, salt: renewal.salt, cost: .current,
                purpose: .change(renewal.command)))
    }

    private mutating func admit(
        _ login: Login, _ hashes: [PasswordHash], mayRehash: Bool
    ) throws(Refusal) -> Admission {
        guard let directory, let user = directory.user(email: login.email) else {
            throw Refusal(.emailNotFound)
        }
        guard let password = user.password else { throw Refusal(.userHasNoPassword) }
        guard hashes.contains(where: password.fits) else { throw Refusal(.invalidPassword) }
        limits.loginSucceeded(login.attempt, at: moment.now)
        let isClient = !user.records.isEmpty
        if directory.keepsOut(user) { throw .keptOut }
        let administers = user.standing.contains(.administersCluster)
        if isClient, !administers, directory.roles(of: user, in: login.application).isEmpty {
            throw Refusal(.userRequiresRole)
        }
        let id = TokenID(login.entropy.id)
        let secret = login.entropy.secret
        let row = SessionRow(
            id: id, user: user.id, application: login.application,
            secretDigest: self.hash.hash(secret), remembersMe: login.remembersMe)
        let rehashed =
            mayRehash && password.cost == .legacy ? hashes.first { $0.cost == .current } : nil
        let command = DirectoryCommand(
            request: login.entropy.request, author: id,
            change: .directory(.createSession(row, rehashed: rehashed)))
        let text = TokenText(kind: .session, id: id, secret: secret).text
        return .command(
            CommandAdmission(
                command: command,
                record: administration(
                    "sessions/create", id.description, ["user": user.id.description],
                    application: login.application, writtenBy: Writer.text(id, user: user.id)),
                reveal: .login(login, token: text), surface: .compatible))
    }
}

extension PasswordHash {
    /// Whether both are of the same password. They have a salt of their own each, unless one was made to
    /// be held against the other.
    fileprivate func fits(_ other: PasswordHash) -> Bool {
        cost == other.cost && salt == other.salt && ConstantTime.equal(digest, other.digest)
    }
}
