import Crypto
package import Delivery
import HTTPWire
package import Linux
import Records

/// How a gateway hands mail over.
package struct MailDelivery: Sendable {
    package enum Way: Sendable {
        /// Sends through Mandrill's API. The account's key is never logged or shown.
        case mandrill(key: [UInt8])
        case smtp(SMTPEncryption, MailLogin?)
    }

    /// The default base URL of Mandrill's API.
    package static let standardEndpoint = "https://mandrillapp.com/api/1.0"

    package let endpoint: ServiceAddress
    let way: Way
    let outbound: OutboundSettings
    /// Replaces the usual limits, for somebody who waits for the result.
    var timeouts: CurlTimeouts?

    package init(endpoint: ServiceAddress, _ way: Way, outbound: OutboundSettings) {
        self.endpoint = endpoint
        self.way = way
        self.outbound = outbound
    }

    /// Reaches a stored server as targets are reached, because an administrator chose its address and
    /// not this gateway's operator. Throws if no attempt could succeed.
    init(_ server: MailServer, key: SecretKey?, _ sinks: SinkDelivery) throws(MailFailure) {
        guard let endpoint = try? ServiceAddress(server.address, [.smtp, .smtps]) else {
            throw MailFailure(
                .passing, "the mail server's address is invalid: run `daybook mail set`")
        }
        if let address = ClientAddress(endpoint.host.utf8),
            let reason = sinks.reach.refusal(
                of: address, host: endpoint.host, isSecure: !server.allowsPlain)
        {
            throw MailFailure(.passing, reason)
        }
        var login: MailLogin?
        if let user = server.login?.user {
            guard let password = server.password(key: key) else {
                throw MailFailure(
                    .passing,
                    "this gateway cannot decrypt the mail password: it needs the file genesis.target-key, or the password again"
                )
            }
            login = .password(CurlCredentials(user: user, password: password))
        }
        let startTLS: SMTPEncryption = server.allowsPlain ? .opportunistic : .required
        self.init(
            endpoint: endpoint, .smtp(endpoint.isSecure ? .implicit : startTLS, login),
            outbound: sinks.outbound)
    }

    /// The service as administrators see it.
    var name: String { "\(endpoint.scheme)://\(endpoint.named)" }

    /// The user of the SMTP login.
    var user: String? {
        switch way {
        case .smtp(_, .password(let credentials)?): credentials.user
        case .smtp(_, .oauth(let user, _)?): user
        case .smtp(_, nil), .mandrill: nil
        }
    }

    /// Sends one mail, and blocks until it is accepted (nil) or not. `from` and `name`: as in
    /// `MailLetter`.
    func send(
        text: MailText, to recipient: String, from: String, rules: MailRules, name: String
    ) -> MailFailure? {
        do throws(MailFailure) {
            let letter = try MailLetter(
                name: name, recipient: recipient, text: text, rules: rules, from: from)
            switch way {
            case .mandrill(let key): return post(letter, mandrillKey: key)
            case .smtp(let encryption, let login):
                return SMTPExchange.post(letter, by: self, encryption, login)
            }
        } catch {
            return error
        }
    }

    private func post(_ letter: MailLetter, mandrillKey key: [UInt8]) -> MailFailure? {
        let outcome = MailExchange.post(
            Mandrill.body(key: key, letter), by: self,
            nanoseconds: timeouts?.responseNanoseconds ?? MailScheduler.attemptNanoseconds,
            answerBytes: Mandrill.answerBytes)
        switch outcome {
        case .failed(let failure): return failure
        case .answered(let status, let body, let isComplete):
            let failure = Mandrill.refusal(
                status: status, body: body, key: key, recipient: letter.recipient)
            guard !isComplete, failure?.kind == .unanswered else { return failure }
            return MailFailure(.unanswered, "HTTP \(status) with a truncated body")
        }
    }
}

/// How a gateway logs in to an SMTP server.
package enum MailLogin: Sendable {
    case password(CurlCredentials)
    case oauth(user: String, MailTokens)
}
