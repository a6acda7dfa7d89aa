import Crypto
import Ledger
package import Records

/// A password to hash on another thread, and what follows.
///
/// The log has passwords as scrypt (N = 2¹⁵, r = 8, p = 3). Two threads hash them, which bounds their
/// memory to 64 MiB. Releases up to 0.2.0 wrote p = 1. While any user has such a hash, every check
/// computes both costs, so its time does not depend on the user. A login stores the stronger hash. The
/// weaker one stays in the log and in backups until the user is deleted, so only a new password has the
/// full protection.
package struct PasswordWork: Sendable {
    package enum Purpose: Sendable {
        case login(Login)
        /// Verify a user's password before a sign-in links them.
        case link(ProviderLogin.Link)
        /// Verify the current password before a user sets another.
        case renewal(PasswordRenewal)
        /// The hash becomes a part of the command.
        case change(CommandPlan)
    }

    /// Used for users who do not exist or have no password: the hash costs the same and matches none.
    private static let placeholderSalt: [UInt8] = .init(
        repeating: 0x5A, count: PasswordHash.saltByteCount)

    package let password: [UInt8]
    package let salt: [UInt8]
    package let cost: PasswordHash.Cost
    package let purpose: Purpose
    /// A second hash to compute, with the same salt. While any user has a hash of the legacy cost, every
    /// check computes both costs, so that its time says nothing about the user.
    package var otherCost: PasswordHash.Cost?

    /// The work of comparing a password with a stored hash. It takes as long without one.
    static func verifying(
        _ password: String, against stored: PasswordHash?, for purpose: Purpose,
        _ state: GatewayState
    ) -> PasswordWork {
        var work = PasswordWork(
            password: Array(password.utf8), salt: stored?.salt ?? placeholderSalt,
            cost: stored?.cost ?? .current, purpose: purpose)
        if state.directory?.userTable.hasRow(in: .legacyPassword) ?? false {
            work.otherCost = work.cost == .legacy ? .current : .legacy
        }
        return work
    }

    /// The work of hashing a new password for a command that creates or updates a user.
    static func setting(_ password: [UInt8], salt: [UInt8], in command: CommandPlan) -> PasswordWork
    {
        PasswordWork(password: password, salt: salt, cost: .current, purpose: .change(command))
    }

    /// Continues the request once the password is hashed. `otherDigest` is that of `otherCost`.
    package func resume(
        digest: [UInt8], otherDigest: [UInt8]? = nil, at time: Moment, requestID: String,
        _ state: GatewayState, _ limits: inout RateLimits
    ) -> RequestPlan {
        let hash = PasswordHash(cost: cost, salt: salt, digest: digest)
        // Another login may replace the stored hash meanwhile, so either of the two may match.
        var hashes: [PasswordHash] = [hash]
        if let otherCost, let otherDigest {
            hashes.append(PasswordHash(cost: otherCost, salt: salt, digest: otherDigest))
        }
        do throws(Refusal) {
            switch purpose {
            case .login(let login):
                let command: CommandPlan = try login.command(hashes, at: time.now, state, &limits)
                return try RequestPlan.command(command).validated()
            case .link(let link):
                let command = try link.command(hashes, at: time, state, &limits)
                return try RequestPlan.command(command).validated()
            case .renewal(let renewal):
                return .hash(try renewal.verify(hashes, at: time.now, state, &limits))
            case .change(let command):
                return try RequestPlan.command(command.with(hash)).validated()
            }
        } catch {
            fail(error, at: time.wall, &limits)
            return .respond(state.refuse(error, on: .compatible, requestID: requestID))
        }
    }

    /// Counts the refusal for the log, if the work is to prove a password.
    package func fail(_ refusal: Refusal, at time: Timestamp, _ limits: inout RateLimits) {
        switch purpose {
        case .login(let login): login.attempt.fail(refusal, at: time, &limits)
        case .renewal(let renewal): renewal.attempt.fail(refusal, at: time, &limits)
        case .link(let link): link.attempt.fail(refusal, at: time, &limits)
        case .change: break
        }
    }
}

extension PasswordHash {
    /// Whether `other` was made from the same password, with this hash's salt and cost.
    func matches(_ other: PasswordHash) -> Bool {
        cost == other.cost && salt == other.salt && ConstantTime.equal(digest, other.digest)
    }
}
