import ClusterClient
import Crypto
import Delivery
import Gateway
import Ledger
import Linux
import PeerWire
import Records

/// A gateway's mail: what it decides, and who carries that out.
///
/// It uses the directory's `MailServer` unless flags name a service, and keeps it while there is no
/// majority. It claims no mail if it cannot decrypt the password, or if the host is an IP address that
/// it may not reach. `mail test` sends directly, to try this gateway's settings. A monitor's test goes
/// through the queue, and `MonitorTrial` waits for those results.
final class MailWorkers: BackgroundWork {
    var desk: MailScheduler
    var metrics = MailMetrics()
    /// The flags' settings, or else the stored ones as last known. It needs no majority.
    private(set) var delivery: MailDelivery?
    /// The stored settings and the key from which `delivery` was made.
    private var source: (server: MailServer?, key: SecretKey?) = (nil, nil)
    /// Started once there is a mail server.
    private var threads: MailThreads?
    private let report: @Sendable (MailThreads.Result) -> Void
    private var idle = Array(0..<MailScheduler.attemptLimit)
    /// The cluster's identifier in mail.
    private let cluster: Identifier

    init(
        _ delivery: MailDelivery?, gateway: Identifier, cluster: Identifier,
        report: @escaping @Sendable (MailThreads.Result) -> Void
    ) throws(SystemError) {
        self.cluster = cluster
        self.delivery = delivery
        self.report = report
        threads = delivery == nil ? nil : try MailThreads(report: report)
        desk = MailScheduler(gateway: gateway, delivers: delivery != nil)
    }

    var isDelivering: Bool { desk.isTrying }

    func deadline(_ loop: GatewayServer, now: Instant) -> Instant? { desk.deadline }
    func idleUntil(_ loop: GatewayServer) -> Instant {
        loop.core.state.owesMail || desk.isTrying || desk.deadline != nil ? .zero : .never
    }
    func close() { desk.close() }

    func stop(_ loop: GatewayServer, now: Instant) {
        loop.cluster.report(desk.leave(at: now))
        loop.cluster.report(desk.leaseRequests)
        threads?.stop()
    }

    /// Follows the stored settings, unless flags name a service. Attempts under way keep theirs.
    func refresh(_ loop: GatewayServer) {
        guard loop.configuration.mail == nil, loop.core.state.knowsDirectory else { return }
        let (server, key) = (loop.core.state.directory?.mailServer, loop.core.state.targetSite.key)
        guard server != source.server || key != source.key else { return }
        source = (server, key)
        delivery = nil
        var problem: String?
        do {
            if let server {
                if threads == nil { threads = try MailThreads(report: report) }
                delivery = try MailDelivery(server, key: key, loop.configuration.sinks)
            }
        } catch {
            problem = (error as? MailFailure)?.reason ?? "this gateway needs a restart: \(error)"
        }
        if let problem { loop.log.write(.warning, "cannot send mail", [("why", problem)]) }
        loop.core.state.mailSite.problem = problem
        desk.delivers = delivery != nil
    }

    /// Hands an attempt to a thread.
    func perform(
        _ attempt: MailScheduler.Attempt, _ context: NoticeContext, _ state: GatewayState
    ) {
        guard let threads, let delivery, let directory = state.directory else {
            return desk.withdraw(attempt)
        }
        guard let thread = idle.popLast() else {
            preconditionFailure("more than \(MailScheduler.attemptLimit) attempts at once")
        }
        let order: MailOrder = attempt.mail.order
        var user: UserRow?
        if case .welcome(let id) = order.subject { user = directory.user(id) }
        threads.send(
            attempt, by: delivery, name: Mandrill.name(of: attempt.mail.id, cluster: cluster),
            MailText(order, user: user, console: state.settings.consoleURL, context: context),
            from: state.mailSender(
                preferring: attempt.mail.notice?.sender ?? order.findings?.sender),
            directory.mail.rules, thread: thread)
    }

    /// Does what is due about mail, and gives the answers that waited for it.
    func advance(_ loop: GatewayServer, now: Instant) {
        guard let directory = loop.core.state.directory else { return }
        refresh(loop)
        let book = directory.mail
        desk.muted = loop.features.notices.held(directory.monitors, loop)
        desk.usesSMTP = if case .smtp? = delivery?.way { true } else { false }
        for grant in loop.cluster.leaseGrants { desk.receive(grant) }
        desk.advance(book, now: now, wall: GatewayServer.wall)
        let attempts: [MailScheduler.Attempt] = desk.attempts
        desk.attempts.removeAll()
        for attempt in attempts { loop.features.notices.start(.mail(attempt), loop, now: now) }
        loop.cluster.report(desk.reports)
        desk.reports.removeAll()
        loop.cluster.report(desk.leaseRequests)
        desk.leaseRequests.removeAll()
        let settled = desk.settled
        desk.settled.removeAll()
        for (wait, isLate) in settled {
            if isLate { metrics.late += 1 }
            guard let connection = loop.connection(wait.exchange) else { continue }
            switch wait.answer {
            case .receipt(let receipt):
                loop.deliver(receipt, item: wait.item, connection, isMailLate: isLate, now: now)
            case .command(let outcome):
                guard case .command(var command) = connection.exchange else { continue }
                command.isMailLate = isLate
                loop.respond(
                    CommandOutcomeResponse.response(
                        outcome, to: command, requestID: connection.requestID, loop.core.state),
                    on: connection, now: now)
            }
        }
    }

    /// An attempt is over.
    func note(_ result: MailThreads.Result, _ loop: GatewayServer) {
        idle.append(result.thread)
        if result.failure == nil { metrics.delivered += 1 } else { metrics.failed += 1 }
        let isRefused = desk.finished(result.attempt, failure: result.failure)
        record(result, isRefused: isRefused, loop)
        guard let failure = result.failure else { return }
        loop.log.write(
            .warning, "mail was not taken",
            [
                ("mail", "\(result.attempt.mail.id)"),
                ("attempt", "\(Int(result.attempt.mail.attempts) + 1)"), ("why", failure.reason),
            ])
    }

    /// Keeps the last result for the server, and for the recipient of an alert. `isRefused`: the log
    /// sets the message aside, which says nothing against its recipient.
    private func record(_ result: MailThreads.Result, isRefused: Bool, _ loop: GatewayServer) {
        guard let directory = loop.core.state.directory else { return }
        let mail = result.attempt.mail
        var isTarget = if case .welcome = mail.order.subject { false } else { !isRefused }
        // The mail that tells an address of a failing alert or notice must not end that finding.
        if mail.order.findings != nil, result.failure == nil {
            isTarget = !directory.mail.isRetrying(to: mail.order.recipient)
        }
        let outcomes = MailFailure.outcomes(
            of: result.failure, to: mail.order.recipient, isTarget: isTarget, mail: mail.id,
            in: directory)
        loop.features.targets.report(outcomes, loop)
    }

    /// Whether the receipt waits, for the event owes mail.
    func holds(
        _ receipt: Receipt, item: Int, for connection: ClientConnection, _ state: GatewayState,
        now: Instant
    ) -> Bool {
        guard receipt.verdict == .appended else { return false }
        let mails = MailScheduler.undelivered(
            for: receipt.sequence, since: state.mailTime(from: receipt.recordedAt),
            in: state.directory?.mail)
        guard !mails.isEmpty else { return false }
        desk.wait(
            for: mails, .receipt(receipt), exchange: connection.exchangeID, item: item, now: now)
        return true
    }

    /// Whether the answer to a command waits, for it owes mail.
    func holds(
        _ outcome: CommandReply.Outcome, _ command: CommandPlan,
        for connection: ClientConnection, _ state: GatewayState, now: Instant
    ) -> Bool {
        guard command.owesMail, case .done(.user(let id)) = outcome,
            let user = state.directory?.user(id)
        else { return false }
        let mails = MailScheduler.undelivered(
            for: id, since: state.mailTime(from: user.updatedAt), in: state.directory?.mail)
        guard !mails.isEmpty else { return false }
        desk.wait(for: mails, .command(outcome), exchange: connection.exchangeID, item: 0, now: now)
        return true
    }
}
