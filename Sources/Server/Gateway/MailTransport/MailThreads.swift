import Delivery
import Gateway
import Ledger
import Linux
import Records

/// Threads that hand mail over, so that the loop goes on meanwhile: one for each attempt that may be
/// under way.
final class MailThreads: Sendable {
    struct Job: Sendable {
        let attempt: MailScheduler.Attempt
        /// As in `MailLetter`.
        let name: String
        let text: MailText
        let rules: MailRules
        let thread: Int
    }

    struct Result: Sendable {
        let attempt: MailScheduler.Attempt
        /// nil: the mail was taken.
        let failure: MailFailure?
        let thread: Int
    }

    private let threads: WorkerThreads
    private let send: @Sendable (Job) -> Void

    /// Starts the threads; `report` is called on them.
    init(
        _ delivery: MailDelivery, report: @escaping @Sendable (Result) -> Void
    ) throws(SystemError) {
        threads = try WorkerThreads(count: MailScheduler.attemptLimit, name: "mail")
        send = { report(MailThreads.run($0, delivery)) }
    }

    private static func run(_ job: Job, _ delivery: MailDelivery) -> Result {
        let failure: MailFailure?
        do throws(MailFailure) {
            let letter = try MailLetter(
                name: job.name, recipient: job.attempt.mail.order.recipient, text: job.text,
                rules: job.rules, from: job.attempt.mail.notice?.sender ?? "")
            switch delivery.way {
            case .mandrill(let key): failure = post(letter, delivery, key)
            case .smtp(let encryption, let login):
                failure = SMTPExchange.post(letter, by: delivery, encryption, login)
            }
        } catch {
            failure = error
        }
        return Result(attempt: job.attempt, failure: failure, thread: job.thread)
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

    func perform(_ job: Job) { threads.perform(number: job.thread) { [send] in send(job) } }

    func stop() { threads.stop() }
}
