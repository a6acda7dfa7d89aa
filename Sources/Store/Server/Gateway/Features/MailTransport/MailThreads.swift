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
    private let report: @Sendable (Result) -> Void

    /// Starts the threads; `report` is called on them.
    init(report: @escaping @Sendable (Result) -> Void) throws(SystemError) {
        threads = try WorkerThreads(count: MailScheduler.attemptLimit, name: "mail")
        self.report = report
    }

    /// `name`: as in `MailLetter`.
    func send(
        _ attempt: MailScheduler.Attempt, by delivery: MailDelivery, name: String, _ text: MailText,
        from sender: String, _ rules: MailRules, thread: Int
    ) {
        threads.perform(number: thread) { [report] in
            let failure = delivery.send(
                text: text, to: attempt.mail.order.recipient, from: sender, rules: rules, name: name
            )
            report(Result(attempt: attempt, failure: failure, thread: thread))
        }
    }

    func stop() { threads.stop() }
}
