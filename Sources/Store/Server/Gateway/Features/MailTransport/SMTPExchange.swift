import Delivery
import Linux
import Records

/// One mail to an SMTP server: libcurl sends it, and `SMTPDialogue` judges the replies. It blocks, so
/// it runs on a thread of its own.
enum SMTPExchange {
    /// From the look-up of the server's name to the last byte of the message.
    private static let sendingNanoseconds: UInt64 = 30_000_000_000

    /// Why the mail was not taken; nil when it was.
    static func post(
        _ letter: MailLetter, by delivery: MailDelivery, _ encryption: SMTPEncryption,
        _ login: MailLogin?
    ) -> MailFailure? {
        var mail = CurlMail(
            domain: letter.domain, sender: letter.sender, recipient: letter.recipient,
            message: letter.message(at: Timestamp(microseconds: Clock.wallMicroseconds())))
        mail.startTLS = encryption == .opportunistic ? .ifOffered : .required
        do throws(MailFailure) { mail.login = try resolve(login) } catch { return error }
        var dialogue = SMTPDialogue(
            encryption: encryption, mechanisms: mail.login?.mechanisms ?? [],
            needsUTF8: letter.needsUTF8)
        let timeouts =
            delivery.timeouts
            ?? CurlTimeouts(
                sendNanoseconds: sendingNanoseconds,
                responseNanoseconds: MailScheduler.attemptNanoseconds)
        var transferError: SMTPDialogue.TransferError?
        do throws(CurlError) {
            try OutboundClient(delivery.outbound).send(
                mail, to: delivery.endpoint, timeouts: timeouts, dialogue: &dialogue)
        } catch {
            transferError = .init(kind(of: error), error.description)
        }
        if dialogue.isLoginPending, case .oauth(_, let tokens) = login, let used = mail.login {
            tokens.discard(used.credentials.password)
        }
        return dialogue.outcome(transferError: transferError)
    }

    private static func kind(of error: CurlError) -> SMTPDialogue.TransferError.Kind {
        switch error.kind {
        case .timedOut: .timedOut
        case .notTLS: .notTLS
        default: .other
        }
    }

    private static func resolve(_ login: MailLogin?) throws(MailFailure) -> CurlMail.Login? {
        switch login {
        case nil: return nil
        case .password(let credentials): return CurlMail.Login(credentials, isBearer: false)
        case .oauth(let user, let tokens):
            let token: String = try tokens.token()
            return CurlMail.Login(CurlCredentials(user: user, password: token), isBearer: true)
        }
    }
}
