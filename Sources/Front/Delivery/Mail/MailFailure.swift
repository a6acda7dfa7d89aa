import Ledger
import Records

/// Why an attempt did not hand its mail over, and what that means for the next.
package struct MailFailure: Error, Equatable, Sendable {
    package enum Kind: Sendable {
        /// The mail was not taken, and may be taken later.
        case passing
        /// The service got the mail and did not say whether it takes it.
        case unanswered
        /// The service will never take it.
        case lasting
    }

    package let kind: Kind
    package let reason: String

    package init(_ kind: Kind, _ reason: String) {
        self.kind = kind
        self.reason = reason.cut(toBytes: MailReport.reasonBytes)
    }

    /// The report of this failure for the leader.
    func report(_ mail: OwedMail) -> MailReport {
        let attempt = min(mail.attempts, .max - 1) + 1
        return switch kind {
        case .passing: .failed(mail.id, attempt: attempt, reason: reason)
        case .unanswered: .unanswered(mail.id, attempt: attempt, reason: reason)
        case .lasting: .refused(mail.id, attempt: attempt, reason: reason)
        }
    }
}
