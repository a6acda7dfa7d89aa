import Ledger
package import Records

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
    /// The server's own words, printable. They can contain addresses, so they are never stored.
    package var reply: String?

    package init(_ kind: Kind, _ reason: String) {
        self.kind = kind
        self.reason = reason.cut(toBytes: MailReport.reasonBytes)
    }

    /// The results to keep of a mail to an address that is a `target`, or to any other. A failure
    /// that concerns the address says nothing about the server.
    package static func outcomes(of failure: MailFailure?, to target: String?) -> [TargetOutcome] {
        let isOfAddress = failure.map {
            $0.kind == .lasting || target != nil && concernsAddress($0.reason)
        }
        let names = [
            target.map(TargetOutcome.name),
            isOfAddress == true ? nil : TargetOutcome.mailServerName,
        ]
        return names.compactMap { $0.map { TargetOutcome(name: $0, error: failure?.reason) } }
    }

    /// Whether a stored reason is an SMTP server's or Mandrill's answer about one recipient's mail.
    /// The log stores no kind with a reason, so this and `concernsContent` match its words.
    package static func concernsAddress(_ reason: String) -> Bool {
        SMTPDialogue.isAboutRecipient(reason)
            || Mandrill.refusals.contains { reason.hasPrefix("\($0): ") }
    }

    /// Whether a stored reason is an SMTP server's answer to a mail's text, as a spam filter gives it.
    package static func concernsContent(_ reason: String) -> Bool {
        SMTPDialogue.isAboutMessage(reason)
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
