package import Diagnosis
import Ledger
package import Records

/// The revoked tokens that this gateway has refused since its start. Only tries with the right secret
/// count, so there are no more rows than tokens, and strangers cannot cause a warning.
package struct RevokedTokenTries: Sendable {
    /// Fewer tries are usual when somebody checks that a revocation works.
    private static let leastCount: UInt64 = 3
    /// A token is reported for so long after its last try.
    private static let reportMicroseconds: Int = 3_600_000_000

    private var tries: [TokenID: (count: UInt64, lastAt: Timestamp)] = [:]

    mutating func add(_ attempt: RefusedAttempt, count: UInt64, lastAt: Timestamp) {
        let digits = Array(attempt.subject.utf8)
        guard attempt.reason == .revoked, let id = TokenID(digits.span) else { return }
        let known = tries[id] ?? (count: 0, lastAt: lastAt)
        tries[id] = (known.count + count, max(known.lastAt, lastAt))
    }

    /// The tokens that are still being tried; nil if there are none.
    package func view(at time: Timestamp, _ state: GatewayState) -> NameList? {
        let since = time.advanced(byMicroseconds: -Self.reportMicroseconds)
        let tokens = tries.filter { $0.value.count >= Self.leastCount && $0.value.lastAt > since }
            .keys.sorted().compactMap { state.directory?.token($0) }
        guard !tokens.isEmpty else { return nil }
        return NameList(
            count: tokens.count, first: tokens.prefix(AccessStatus.nameLimit).map(AccessStatus.name)
        )
    }
}
