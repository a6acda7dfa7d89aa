import Crypto
import Records

/// An attempt to prove a password. It counts as failed until `RateLimits.loginSucceeded` is called.
struct LoginAttempt: Sendable {
    let email: LimitKey
    let source: RequestSource
    /// What the log is to say if it fails, apart from the reason.
    private let description: RefusedAttempt

    /// Counts an attempt; refuses it if too many have failed.
    static func count(
        _ email: String, user: UserID?, application: String, of request: Request,
        _ limits: inout RateLimits
    ) throws(Refusal) -> LoginAttempt {
        let seed: UInt64 = limits.loginSeed()
        let digest: [UInt8] = request.hash.hash(Array("\(seed) \(email.lowercased())".utf8))
        let attempt = LoginAttempt(
            email: LimitKey(digest: digest), source: request.source,
            description: RefusedAttempt(
                .throttled, of: user, application: application, from: request.clientAddress))
        do throws(Refusal) {
            try limits.judgeLogin(email: attempt.email, from: attempt.source, at: request.time.now)
        } catch {
            attempt.fail(error, at: request.time.wall, &limits)
            throw error
        }
        return attempt
    }

    /// Counts its refusal for the log.
    func fail(_ refusal: Refusal, at time: Timestamp, _ limits: inout RateLimits) {
        var refused = description
        refused.reason = RefusedAttempt.Reason(refusal)
        limits.refusedAttempts.count(refused, at: time)
    }
}
