import Delivery
import Gateway
import Ledger
import Linux
import Records

/// Threads that hand mail over, so that the loop goes on meanwhile: one for each attempt that may be
/// under way.
final class MailThreads: Sendable {
    struct Result: Sendable {
        let attempt: MailScheduler.Attempt
        /// nil: the mail was taken.
        let failure: MailFailure?
        let thread: Int
    }

    private let threads: WorkerThreads
    private let delivery: MailDelivery
    private let report: @Sendable (Result) -> Void

    /// Starts the threads; `report` is called on them.
    init(
        _ delivery: MailDelivery, report: @escaping @Sendable (Result) -> Void
    ) throws(SystemError) {
        threads = try WorkerThreads(count: MailScheduler.attemptLimit, name: "mail")
        (self.delivery, self.report) = (delivery, report)
    }

    /// `name`: as in `MailLetter`.
    func send(
        _ attempt: MailScheduler.Attempt, name: String, _ text: MailText, _ rules: MailRules,
        thread: Int
    ) {
        threads.perform(number: thread) { [self] in
            let failure: MailFailure?
            do throws(MailFailure) {
                let letter = try MailLetter(
                    name: name, recipient: attempt.mail.order.recipient, text: text,
                    rules: rules, from: attempt.mail.notice?.sender ?? "")
                switch delivery.way {
                case .mandrill(let key): failure = MailThreads.post(letter, delivery, key)
                case .smtp(let encryption, let login):
                    failure = SMTPExchange.post(letter, by: delivery, encryption, login)
                }
            } catch {
                failure = error
            }
            report(Result(attempt: attempt, failure: failure, thread: thread))
        }
    }

    private static func post(
        _ letter: MailLetter, _ delivery: MailDelivery, _ key: [UInt8]
    ) -> MailFailure? {
        let body: [UInt8] = Mandrill.body(key: key, letter)
        let outcome = MailExchange.post(
            body, by: delivery, nanoseconds: MailScheduler.attemptNanoseconds,
            answerBytes: Mandrill.answerBytes)
        switch outcome {
        case .failed(let failure): return failure
        case .answered(let status, let body, let isComplete):
            let failure: MailFailure? = Mandrill.refusal(
                status: status, body: body, key: key, recipient: letter.recipient)
            guard !isComplete, failure?.kind == .unanswered else { return failure }
            return MailFailure(.unanswered, "HTTP \(status) with a truncated body")
        }
    }

    func stop() { threads.stop() }
}
