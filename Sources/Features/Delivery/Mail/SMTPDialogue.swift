import Records

// Invariants:
// - a mail counts as delivered only after a positive reply to the message itself
// - if a login is configured, the dialogue ends unless the server has accepted it
// - an address beyond ASCII goes only to a server that offers SMTPUTF8
// - a failure's reason never quotes the server's text, which can contain addresses

/// When a connection to an SMTP server is encrypted.
package enum SMTPEncryption: Sendable {
    /// From the start, with a verified certificate.
    case implicit
    /// Encrypts with STARTTLS, with a verified certificate.
    case required
    /// Encrypts with STARTTLS if the server offers it, with any certificate (RFC 7435).
    case opportunistic
}

/// Follows the replies to one mail for one recipient, and decides what became of it.
///
/// libcurl sends the commands. Left alone, it skips a login that the server does not offer, and its
/// error codes do not tell an unknown address from a temporary refusal.
///
/// It would also send the login in the clear if an optional STARTTLS is refused.
///
/// - Each recipient gets a mail of its own, because libcurl either stops at the first refused one or
///   hides the refusal.
/// - Daybook names the mechanisms, because libcurl prefers CRAM-MD5 and NTLM, and tries PLAIN without a
///   password if XOAUTH2 is not offered. PLAIN has an initial response, which Exim without
///   `server_prompts` needs.
/// - A connection that ends after the reply to DATA counts as unanswered, because the server may have
///   the mail.
/// - Codes 5.1.0, 5.1.7 and 5.1.8 are retried. They blame the sender, although Postfix sends them in
///   reply to RCPT TO.
/// - Optional STARTTLS accepts any certificate (RFC 7435). Verifying it would stop mail to self-signed
///   relays, and an attacker on the path can remove the offer anyway.
package struct SMTPDialogue: Sendable {
    /// Why the connection ended before the dialogue did.
    package struct TransferError: Sendable {
        package enum Kind: Sendable {
            case timedOut
            /// The server answered the handshake with bytes that are not TLS.
            case notTLS
            case other
        }

        let kind: Kind
        let reason: String

        package init(_ kind: Kind, _ reason: String) {
            self.kind = kind
            self.reason = reason
        }
    }

    /// The step that awaits the server's next reply.
    private enum Step: String, Sendable {
        case greeting = "the connection"
        case hello = "EHLO"
        case startTLS = "STARTTLS"
        case login = "AUTH"
        case sender = "MAIL FROM"
        case recipient = "RCPT TO"
        case data = "DATA"
        case message = "the mail"
    }

    /// Words of the reply to EHLO that are kept; further ones count as not offered.
    private static let offerLimit: Int = 128
    /// Bytes of such a word (RFC 4422 section 3.1); longer ones are ignored.
    private static let keywordBytes: Int = 20
    /// Bytes of a reply that are kept.
    private static let replyBytes: Int = 1_000

    private let encryption: SMTPEncryption
    /// The SASL mechanisms that the login can use; empty without a login.
    private let mechanisms: [String]
    private let needsUTF8: Bool

    private var step: Step = .greeting
    private var isEncrypted: Bool
    private var offeredExtensions: [String] = []
    private var offeredMechanisms: [String] = []
    private var failure: MailFailure?
    private var isAccepted: Bool = false
    /// The text of the server's refusal, in printable ASCII.
    private var refusalText: String = ""

    package init(encryption: SMTPEncryption, mechanisms: [String], needsUTF8: Bool) {
        self.encryption = encryption
        self.mechanisms = mechanisms
        self.needsUTF8 = needsUTF8
        isEncrypted = encryption == .implicit
    }

    /// Whether a login was begun and not accepted.
    package var isLoginPending: Bool { step == .login }

    /// Takes the server's next line. Returns false if the transfer must be aborted.
    package mutating func receive(_ line: [UInt8]) -> Bool {
        guard !isAccepted, failure == nil else { return isAccepted }
        guard let reply = SMTPReply(line) else {
            failure = interruption(TransferError(.other, "the server speaks no SMTP"))
            return false
        }
        if step == .hello { noteOffer(reply) }
        if reply.code >= 400 {
            let text = reply.words.joined(separator: [0x20]).map {
                (0x20..<0x7F).contains($0) ? $0 : UInt8(ascii: "?")
            }
            refusalText = "\(refusalText) \(String(decoding: text, as: UTF8.self))".cut(
                toBytes: Self.replyBytes)
        }
        if reply.isLast {
            advance(reply)
            if reply.code >= 400 { failure?.reply = "\(reply.code)\(refusalText)" }
            refusalText = ""
        }
        return failure == nil
    }

    /// Why the mail was not delivered; nil if it was. `transferError` is libcurl's.
    package func outcome(transferError: TransferError?) -> MailFailure? {
        if isAccepted { return nil }
        return failure
            ?? interruption(
                transferError ?? TransferError(.other, "the server did not confirm the mail"))
    }

    private func interruption(_ error: TransferError) -> MailFailure {
        switch step {
        case .greeting: MailFailure(.passing, explained(beforeGreeting: error))
        case .hello: MailFailure(.passing, error.reason)
        case .message: MailFailure(.unanswered, "no reply to the mail: \(error.reason)")
        default: MailFailure(.passing, "\(step.rawValue) failed: \(error.reason)")
        }
    }

    /// The usual mistake is the other kind of encryption than the port has. A port for TLS is silent
    /// until the client begins the handshake.
    private func explained(beforeGreeting error: TransferError) -> String {
        if encryption == .implicit, error.kind == .notTLS {
            return "the mail server does not begin with TLS on this port: choose STARTTLS (smtp://)"
        }
        if encryption != .implicit, error.kind == .timedOut {
            return "\(error.reason): check the port and firewall. Port 465 needs TLS (smtps://)"
        }
        return error.reason
    }

    private mutating func noteOffer(_ reply: SMTPReply) {
        guard let keyword = reply.words.first.flatMap(Self.keyword) else { return }
        if offeredExtensions.count < Self.offerLimit { offeredExtensions.append(keyword) }
        guard keyword == "AUTH" else { return }
        let names: [String] = reply.words.dropFirst().compactMap(Self.keyword)
        offeredMechanisms += names.prefix(Self.offerLimit - offeredMechanisms.count)
    }

    private static func keyword(_ word: [UInt8]) -> String? {
        let isValid: Bool = word.allSatisfy { (byte: UInt8) in
            byte.isLetterOrDigit || "-_".utf8.contains(byte)
        }
        guard isValid, word.count <= keywordBytes else { return nil }
        return String(decoding: word, as: UTF8.self).uppercased()
    }

    private mutating func advance(_ reply: SMTPReply) {
        switch (step, reply.code) {
        case (.greeting, 220): step = .hello
        case (.hello, 250): encrypt()
        case (.startTLS, 220):
            // Offers made in the clear no longer count (RFC 3207 section 4.2).
            isEncrypted = true
            offeredExtensions = []
            offeredMechanisms = []
            step = .hello
        case (.startTLS, 400...) where encryption == .opportunistic && mechanisms.isEmpty: begin()
        case (.login, 334): break
        case (.login, 235): step = .sender
        case (.sender, 250): step = .recipient
        case (.recipient, 250...252): step = .data
        case (.data, 354): step = .message
        case (.message, 200..<300): isAccepted = true
        default: failure = refusal(reply)
        }
    }

    private mutating func encrypt() {
        if !isEncrypted, offeredExtensions.contains("STARTTLS") {
            step = .startTLS
        } else if isEncrypted || encryption == .opportunistic {
            begin()
        } else {
            failure = MailFailure(.passing, "the server does not offer STARTTLS")
        }
    }

    /// Checks the final offer, before the login and the addresses are sent.
    private mutating func begin() {
        if !mechanisms.isEmpty, !mechanisms.contains(where: { offeredMechanisms.contains($0) }) {
            let wanted: String = mechanisms.joined(separator: " or ")
            let others: String = offeredMechanisms.joined(separator: ", ")
            failure = MailFailure(
                .passing,
                "the server offers no login by \(wanted)"
                    + (others.isEmpty ? "" : ", only by \(others)"))
        } else if needsUTF8, !offeredExtensions.contains("SMTPUTF8") {
            failure = MailFailure(
                .passing, "an address is not ASCII, and the server does not offer SMTPUTF8")
        } else {
            step = mechanisms.isEmpty ? .sender : .login
        }
    }

    private func refusal(_ reply: SMTPReply) -> MailFailure {
        let status: String = reply.status.map { " \($0)" } ?? ""
        let reason =
            "the mail server \(meaning(of: reply)) (SMTP \(reply.code)\(status) to \(step.rawValue))"
        if step == .recipient || step == .message, reply.reportsUnknownRecipient {
            return MailFailure(.lasting, reason)
        }
        let mayNeedLogin: Bool =
            (step == .sender || step == .recipient) && reply.code >= 500 && mechanisms.isEmpty
            && !offeredMechanisms.isEmpty
        return MailFailure(.passing, reason + (mayNeedLogin ? Self.loginHint : ""))
    }

    private static let loginHint: String = "; the server offers a login, and none is set"

    /// Whether the text has the reason of a `refusal` after the recipient was named, which blames neither the
    /// server's state nor a missing login. The log stores a reason as text only, so its words are matched.
    static func isAboutRecipient(_ reason: String) -> Bool {
        [Step.recipient, .data, .message].contains { reason.contains(" to \($0.rawValue))") }
            && !reason.contains(loginHint)
            && ![421, 432, 530].contains { reason.contains("(SMTP \($0) ") }
    }

    /// Whether a stored reason is that of a `refusal` of the message itself.
    static func isAboutMessage(_ reason: String) -> Bool {
        reason.hasSuffix(" to \(Step.message.rawValue))") && !reason.contains(unknownRecipient)
    }

    static let unknownRecipient: String = "does not know the recipient"

    /// A refusal in plain words.
    private func meaning(of reply: SMTPReply) -> String {
        guard reply.code >= 400 else { return "gave an unexpected reply" }
        if step == .startTLS { return "refused to start TLS" }
        guard reply.code >= 500 else { return "asks to try again later" }
        switch step {
        case .greeting, .hello, .startTLS: return "refused the connection"
        case .login: return "refused the login"
        case _ where reply.code == 530:
            return isEncrypted ? "requires a login" : "requires TLS or a login"
        case .sender: return "refused the sender's address"
        case _ where reply.reportsUnknownRecipient: return Self.unknownRecipient
        // Many servers check the sender only now.
        case .recipient: return "refused mail from this sender to this recipient"
        case .data, .message: return "refused the message"
        }
    }
}

extension UInt8 {
    /// Whether the byte is an ASCII letter or digit.
    var isLetterOrDigit: Bool {
        (0x61...0x7A).contains(self | 0x20) || (0x30...0x39).contains(self)
    }
}
