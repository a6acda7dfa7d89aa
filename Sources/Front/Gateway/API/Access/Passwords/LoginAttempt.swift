import Crypto
import Records

/// An attempt to prove a password. It counts as failed until `RateLimits.loginSucceeded` is called.
struct LoginAttempt: Sendable {
    let email: LimitKey
    let source: RequestSource

    /// Counts an attempt; refuses it if too many have failed.
    static func count(
        _ email: String, of request: Request, _ limits: inout RateLimits
    ) throws(Refusal) -> LoginAttempt {
        let seed: UInt64 = limits.loginSeed()
        let digest: [UInt8] = request.hash.hash(Array("\(seed) \(email.lowercased())".utf8))
        let attempt = LoginAttempt(
            email: LimitKey(digest: digest), source: request.source)
        try limits.judgeLogin(email: attempt.email, from: attempt.source, at: request.time.now)
        return attempt
    }
}
