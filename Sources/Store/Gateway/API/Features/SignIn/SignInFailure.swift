package import Ledger
import Records

/// A failed sign-in whose cause keeps everybody out, such as an expired client secret.
package struct SignInFailure: Sendable {
    package let reason: String
    private let issuer: String?
    /// The leader's time of the newest sign-in before it, so the gateway's clock does not matter.
    private let lastSuccess: Timestamp

    package init(_ problem: ProviderProblem, in directory: Directory) {
        (reason, issuer) = (problem.text, directory.provider?.issuer)
        lastSuccess = Self.lastSuccess(in: directory)
    }

    /// Whether somebody has since signed in at any gateway, or the provider is gone. A new secret
    /// does not end the failure, because it may be wrong too.
    package func isOver(in directory: Directory) -> Bool {
        issuer == nil || directory.provider?.issuer != issuer
            || Self.lastSuccess(in: directory) > lastSuccess
    }

    private static func lastSuccess(in directory: Directory) -> Timestamp {
        directory.linkedUsers.compactMap { $0.link?.signedInAt }.max() ?? .absent
    }
}
