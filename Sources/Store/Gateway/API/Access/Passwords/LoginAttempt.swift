import Crypto
import HTTPWire
import Records

/// An attempt to prove a password. It counts as failed until `RateLimits.loginSucceeded` is called.
struct LoginAttempt: Sendable {
    let email: LimitKey
    let source: RequestSource
    /// The record to log if the login fails, still without the reason.
    private let description: RefusedAttempt

    /// Counts an attempt; refuses it if too many have failed.
    static func count(
        _ email: String, user: UserID?, application: String, of request: Request,
        _ limits: inout RateLimits
    ) throws(Refusal) -> LoginAttempt {
        try count(
            email, user: user, application: application, from: request.source,
            address: request.clientAddress, at: request.time, hash: request.hash, &limits)
    }

    /// The same once the request is gone. It counts against `source`, and the log names `address`.
    static func count(
        _ email: String, user: UserID?, application: String, from source: RequestSource,
        address: ClientAddress, at time: Moment, hash: SHA256, _ limits: inout RateLimits
    ) throws(Refusal) -> LoginAttempt {
        let seed: UInt64 = limits.loginSeed()
        let digest: [UInt8] = hash.hash(Array("\(seed) \(email.lowercased())".utf8))
        let attempt = LoginAttempt(
            email: LimitKey(digest: digest), source: source,
            description: RefusedAttempt(
                .throttled, of: user, application: application, from: address))
        do throws(Refusal) {
            try limits.judgeLogin(email: attempt.email, from: attempt.source, at: time.now)
        } catch {
            attempt.fail(error, at: time.wall, &limits)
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
