import Crypto
import HTTPWire
import Ledger
import Records

/// The audit record of a refused login, session or token: only what the directory knows, never what
/// was tried.
struct RefusedAttempt: Hashable, Sendable {
    enum Reason: String, Sendable {
        case unknownUser = "unknown-user"
        case noPassword = "no-password"
        case passwordsOff = "passwords-off"
        case wrongPassword = "wrong-password"
        case noRole = "no-role"
        case wrongSecret = "wrong-secret"
        case wrongRoute = "wrong-route"
        case emailRegistered = "email-registered"
        case rejectedAnswer = "rejected-answer"
        case providerUnavailable = "provider-unavailable"
        case lastAdministrator = "last-administrator"
        case userLimit = "user-limit"
        case suspended, throttled, unknown, revoked, expired, others
    }

    let action: RefusalAction
    var reason: Reason
    /// The id of the user or token; empty if there is none.
    var subject: String = ""
    var application: String = ""
    var address: ClientAddress?
    /// The user whose personal data the address is.
    var user: UserID?
    /// A hint at somebody whom the provider vouched for, and who is no user.
    var newcomer: String?
}

extension RefusedAttempt {
    /// A refused sign-in of somebody without a mapped role. The record has only the address's first
    /// letter and its domain, because no deletion of a user would reach it.
    init(newcomer email: String, from address: ClientAddress) {
        self.init(.noRole, of: nil, application: "", from: address)
        let domain = email.unicodeScalars.drop { $0 != "@" }.prefix(100)
        newcomer = String(email.unicodeScalars.prefix(1)) + "…" + String(domain)
    }

    init(_ reason: Reason, of user: UserID?, application: String, from address: ClientAddress) {
        self.init(
            action: .session, reason: reason, subject: user?.description ?? "",
            application: application, address: address, user: user)
    }

    /// Finds out why the token or session with this text is not accepted.
    init(token text: [UInt8], from address: ClientAddress, _ state: GatewayState) {
        let token = TokenText(parsing: text.span)
        func matches(_ kind: TokenKind, _ digest: [UInt8]) -> Bool {
            guard let token, token.kind == kind else { return false }
            return ConstantTime.equal(state.hash.hash(token.secret), digest)
        }
        if let id = token?.id, let row = state.directory?.token(id) {
            let ended: Reason = row.revokedAt == nil ? .expired : .revoked
            self.init(
                action: .token, reason: matches(row.kind, row.secretDigest) ? ended : .wrongSecret,
                subject: id.description, application: row.application, address: address,
                user: state.directory?.user(behind: id))
        } else if let id = token?.id, let row = state.directory?.session(id) {
            self.init(
                matches(.session, row.secretDigest) ? .expired : .wrongSecret, of: row.user,
                application: row.application, from: address)
        } else {
            // An ended session may be that of a deleted user, whose address must not return.
            let isSession = token?.kind == .session
            self.init(
                action: isSession ? .session : .token, reason: .unknown,
                address: isSession ? nil : address)
        }
    }
}

extension RefusedAttempt.Reason {
    /// Why a password or a provider did not let its sender in.
    init(_ refusal: Refusal) {
        self =
            switch refusal.status {
            case .emailNotFound: .unknownUser
            case .userHasNoPassword: refusal == .passwordsOff ? .passwordsOff : .noPassword
            case .userRequiresRole: .noRole
            case .permissionDenied: .suspended
            case .rateLimitExceeded: .throttled
            case .emailAlreadyRegistered: .emailRegistered
            case .invalidToken: .rejectedAnswer
            case .notReady: .providerUnavailable
            case _ where refusal == Refusal(signIn: .lastAdministrator): .lastAdministrator
            case _ where refusal == Refusal(signIn: .full): .userLimit
            default: .wrongPassword
            }
    }
}
