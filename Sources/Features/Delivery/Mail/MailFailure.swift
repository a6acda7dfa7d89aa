package import Ledger
package import Records

/// Why an attempt did not hand its mail over, and what that means for the next.
///
/// The last results of the server and of each monitor's address are kept like those of targets, under a
/// digest of the address. Each new failure counts against the server, because Microsoft 365 reports the
/// sender's problems after the text. An unknown address and a repeated refusal are kept apart
/// (`outcomes`), so that retries neither raise nor end `mail-failing`.
package struct MailFailure: Error, Equatable, Sendable {
    package enum Kind: Sendable {
        /// The mail was not taken, and may be taken later.
        case passing
        /// The service got the mail and did not say whether it takes it.
        case unanswered
        /// The service will never take it.
        case lasting
        /// The service keeps the mail, but sends none at present. Another attempt would add a copy.
        case held
    }

    package let kind: Kind
    package let reason: String
    /// The server's own words, printable. They can contain addresses, so they are never stored.
    package var reply: String?

    package init(_ kind: Kind, _ reason: String) {
        self.kind = kind
        self.reason = reason.cut(toBytes: MailReport.reasonBytes)
    }

    /// The results to store of an attempt to mail `recipient`; `failure` is nil if it succeeded.
    ///
    /// No code proves that a refusal concerns only one mail: Microsoft 365 reports the sender's
    /// problems after the text. So each new failure counts against the server until it accepts a mail.
    /// An unknown address and a repeated refusal say nothing new, and leave the server's result alone.
    /// `isTarget`: whether the address has a result of its own. `mail`: nil for a test.
    package static func outcomes(
        of failure: MailFailure?, to recipient: String, isTarget: Bool, mail: UInt64? = nil,
        in directory: Directory
    ) -> [TargetOutcome] {
        let address = TargetOutcome.name(ofMailTo: recipient)
        var name = TargetOutcome.mailServerName
        if let reason = failure?.reason, directory.targets.lastDelivery(to: name) != nil {
            let previous =
                isTarget && !concernsContent(reason)
                ? directory.targets.lastDelivery(to: address)?.outcome.error
                : directory.mail.notifications.last { $0.mail == mail }?.reason
            if isUnknownAddress(reason) || concernsAddress(reason) && reason == previous {
                name = TargetOutcome.refusedMailName
            }
        }
        return ([name] + (isTarget ? [address] : [])).map {
            TargetOutcome(name: $0, error: failure?.reason)
        }
    }

    /// Whether a stored reason says that the recipient's address gets no mail from anybody.
    /// The log stores no kind with a reason, so this and the next two functions match its words.
    package static func isUnknownAddress(_ reason: String) -> Bool {
        reason.contains(SMTPDialogue.unknownRecipient) || Mandrill.isAboutRecipient(reason)
            || reason == MailLetter.invalidRecipient
    }

    /// Whether a stored reason may concern only one recipient's mail.
    package static func concernsAddress(_ reason: String) -> Bool {
        SMTPDialogue.isAboutRecipient(reason) || isUnknownAddress(reason)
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
        case .held: .delivered(mail.id)
        }
    }
}
