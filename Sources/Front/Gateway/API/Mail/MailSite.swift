import Ledger
import Records

/// One gateway's means to send mail, besides the directory.
package struct MailSite: Sendable {
    /// The service that its flags name. With one, it ignores the stored settings altogether.
    package var flagsServer: String?
    /// Why it cannot use the stored settings.
    package var problem: String?

    package init() {}
}

extension GatewayState {
    /// Whether this gateway has a mail server that it can try.
    package var sendsMail: Bool { whyNoMail == nil }

    package var whyNoMail: String? {
        guard mailSite.flagsServer == nil else { return nil }
        return directory?.mailServer == nil
            ? "mail is not set up: run `daybook mail set`, or use the console's Alerts page"
            : mailSite.problem
    }

    /// Why the last attempt failed. nil without a mail server, because no later attempt could clear it.
    package var lastMailError: String? {
        guard sendsMail else { return nil }
        return directory?.targets.lastDelivery(to: TargetOutcome.mailServerName)?.outcome.error
    }

    /// The sender of monitors that name none, as `ADDRESS` or `NAME <ADDRESS>`; empty if there is none.
    package var mailSender: String {
        (mailSite.flagsServer == nil ? directory?.mailServer?.sender : nil)
            ?? directory?.mail.rules.sender ?? ""
    }
}
