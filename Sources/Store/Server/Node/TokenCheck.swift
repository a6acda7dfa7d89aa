import Crypto
import Ledger
package import Records

/// Asks a node once, when it begins to lead, whether a token is valid.
package struct TokenCheck: Sendable {
    private let token: TokenText
    private let report: @Sendable (_ isValid: Bool) -> Void

    /// `report` is called on the node's loop, and must not block.
    package init(_ token: TokenText, report: @escaping @Sendable (_ isValid: Bool) -> Void) {
        self.token = token
        self.report = report
    }

    func run(in directory: Directory, at now: Timestamp) {
        report(
            directory.standing(of: token.id, at: now) == .usable
                && directory.token(token.id)?.secretDigest == SHA256().hash(token.secret))
    }
}
