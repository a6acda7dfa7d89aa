import Delivery
import Ledger
import Records

/// One gateway's means to send mail, besides the directory.
package struct MailSite: Sendable {
    /// The service that its flags name. With one, it ignores the stored server and login.
    package var flagsServer: String?
    /// The user with which its flags log in.
    package var flagsUser: String?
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

    /// Why no mail gets through. nil without a mail server, because no later attempt could clear it.
    package var lastMailError: String? {
        guard sendsMail else { return nil }
        let error = directory?.targets.lastDelivery(to: TargetOutcome.mailServerName)?.outcome.error
        // The first attempt is always stored as the server's result, so that new settings clear it.
        return error.flatMap { MailFailure.isUnknownAddress($0) ? nil : $0 }
    }

    /// Chooses a mail's sender, as `MailLetter` takes it: empty for that of the alert rules, or if
    /// there is none. `own` is a monitor's, which may be empty; nil for the rules' own mail.
    package func mailSender(preferring own: String?) -> String {
        if let own, !own.isEmpty { return own }
        let prefersRules = own == nil || mailSite.flagsServer != nil
        if prefersRules, directory?.mail.rules.sender.isEmpty == false { return "" }
        let login = mailSite.flagsUser.flatMap { MailAddress.isSender($0) ? $0 : nil }
        return directory?.mailServer?.sender ?? login ?? ""
    }

    /// The sender of monitors that name none, as `ADDRESS` or `NAME <ADDRESS>`; empty if there is none.
    package var mailSender: String {
        let chosen = mailSender(preferring: "")
        return chosen.isEmpty ? directory?.mail.rules.sender ?? "" : chosen
    }

    /// Why this gateway could not send the mail that may become due.
    package var mailProblem: String? {
        guard sendsMail, let directory, mailSender.isEmpty else { return mailSite.problem }
        let audience = FindingAudience(directory)
        let routes =
            directory.monitors.monitors.map(\.definition.delivery).map { ($0.targets, $0.sender) }
            + [(audience.recipients, audience.sender)]
        let lacksSender = routes.contains { targets, sender in
            sender.isEmpty && targets.contains { ChatTarget($0) == nil }
        }
        return lacksSender ? MailLetter.missingSender : nil
    }
}
