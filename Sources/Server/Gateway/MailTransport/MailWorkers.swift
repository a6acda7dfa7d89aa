import ClusterClient
import Delivery
import Gateway
import Ledger
import Linux
import PeerWire
import Records

/// A gateway's mail: what it decides, and who carries that out.
struct MailWorkers {
    var desk: MailScheduler
    var metrics = MailMetrics()
    private let threads: MailThreads?
    private var idle = Array(0..<MailScheduler.attemptLimit)
    /// What the cluster is called in mail.
    private let cluster: Identifier

    init(
        _ delivery: MailDelivery?, gateway: Identifier, cluster: Identifier,
        report: @escaping @Sendable (MailThreads.Result) -> Void
    ) throws(SystemError) {
        self.cluster = cluster
        if let delivery {
            threads = try MailThreads(delivery, report: report)
        } else {
            threads = nil
        }
        desk = MailScheduler(gateway: gateway, delivers: delivery != nil)
    }

    func stop() { threads?.stop() }

    /// Hands an attempt to a thread.
    mutating func perform(
        _ attempt: MailScheduler.Attempt, _ context: NoticeContext, _ state: GatewayState
    ) {
        guard let threads, let directory = state.directory else { return desk.withdraw(attempt) }
        guard let thread = idle.popLast() else {
            preconditionFailure("more than \(MailScheduler.attemptLimit) attempts at once")
        }
        let order: MailOrder = attempt.mail.order
        var user: UserRow?
        if case .welcome(let id) = order.subject { user = directory.user(id) }
        let job = MailThreads.Job(
            attempt: attempt, name: Mandrill.name(of: attempt.mail.id, cluster: cluster),
            text: MailText(order, user: user, console: state.settings.consoleURL, context: context),
            rules: directory.mail.rules, thread: thread)
        threads.perform(job)
    }

    mutating func finished(_ result: MailThreads.Result) {
        idle.append(result.thread)
        if result.failure == nil { metrics.delivered += 1 } else { metrics.failed += 1 }
        desk.finished(result.attempt, failure: result.failure)
    }
}

extension GatewayServer {
    /// Does what is due about mail, and gives the answers that waited for it.
    func advanceMail(now: Instant) {
        guard let book = core.state.directory?.mail else { return }
        mail.desk.rules = core.state.logRules
        for grant in cluster.leaseGrants { mail.desk.receive(grant) }
        mail.desk.advance(book, now: now, wall: Self.wall)
        let attempts: [MailScheduler.Attempt] = mail.desk.attempts
        mail.desk.attempts.removeAll()
        for attempt in attempts { start(.mail(attempt), now: now) }
        cluster.report(mail.desk.reports)
        mail.desk.reports.removeAll()
        cluster.report(mail.desk.leaseRequests)
        mail.desk.leaseRequests.removeAll()
        let settled = mail.desk.settled
        mail.desk.settled.removeAll()
        for (wait, isLate) in settled {
            if isLate { mail.metrics.late += 1 }
            guard let connection = connection(wait.exchange) else { continue }
            switch wait.answer {
            case .receipt(let receipt):
                deliver(
                    receipt, item: wait.item, connection, isMailLate: isLate, now: now)
            case .command(let outcome):
                guard case .command(var command) = connection.exchange else { continue }
                command.isMailLate = isLate
                respond(
                    CommandOutcomeResponse.response(
                        outcome, to: command, requestID: connection.requestID, core.state),
                    on: connection, now: now)
            }
        }
    }

    /// An attempt is over.
    func note(_ result: MailThreads.Result) {
        mail.finished(result)
        guard let failure = result.failure else { return }
        log.write(
            .warning, "mail was not taken",
            [
                ("mail", "\(result.attempt.mail.id)"),
                ("attempt", "\(Int(result.attempt.mail.attempts) + 1)"), ("why", failure.reason),
            ])
    }

    /// Whether the receipt waits, for the event owes mail.
    func awaitsMail(
        _ receipt: Receipt, item: Int, _ connection: ClientConnection, now: Instant
    ) -> Bool {
        guard receipt.verdict == .appended else { return false }
        let owed = MailScheduler.owed(for: receipt.sequence, in: core.state.directory?.mail)
        guard !owed.isEmpty else { return false }
        mail.desk.wait(
            for: owed, .receipt(receipt), exchange: connection.exchangeID, item: item, now: now)
        return true
    }

    /// Whether the answer to a command waits, for it owes mail.
    func awaitsMail(
        _ outcome: CommandReply.Outcome, _ command: CommandPlan,
        _ connection: ClientConnection, now: Instant
    ) -> Bool {
        guard command.owesMail, case .done(.user(let user)) = outcome else { return false }
        let owed = MailScheduler.owed(for: user, in: core.state.directory?.mail)
        guard !owed.isEmpty else { return false }
        mail.desk.wait(
            for: owed, .command(outcome), exchange: connection.exchangeID, item: 0, now: now)
        return true
    }
}
