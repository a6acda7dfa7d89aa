import ClusterClient
import Crypto
import Delivery
import Diagnosis
import Gateway
import Ledger
import Linux
import Records

/// Shows the gateway's findings to a `FindingWatch`, and performs what that decides. Only a
/// gateway's first loop does so.
final class FindingWorker: BackgroundWork {
    private var watch: FindingWatch = .init()
    private var nextSampleAt: Instant = .zero
    private let startedAt: Timestamp = GatewayServer.wall

    var isDelivering: Bool { watch.isSending }

    func sweep(_ loop: GatewayServer, now: Instant) {
        guard loop.place == 0, now >= nextSampleAt, !loop.isStopping else { return }
        nextSampleAt = now.advanced(byNanoseconds: FindingWatch.intervalNanoseconds)
        guard let directory = loop.core.state.directory else {
            // A gateway that starts during an outage knows no recipients, but reports it afterwards.
            _ = watch.advance(sample(loop, Directory()), Directory(), at: GatewayServer.wall)
            return
        }
        guard loop.standing?.isUnconfirmed != true else { return }
        loop.loops.recordsBackupsSince.withLock { $0 = $0 ?? GatewayServer.wall }
        // Without monitors and recipients, nothing depends on the findings.
        let isNeeded = !directory.monitors.monitors.isEmpty || directory.findings != FindingBook()
        guard isNeeded else {
            watch = FindingWatch()
            return
        }
        let actions = watch.advance(sample(loop, directory), directory, at: GatewayServer.wall)
        loop.cluster.report(actions.reports.map(MailReport.finding))
        for order in actions.direct { send(order, loop, rules: directory.mail.rules) }
    }

    private func sample(_ loop: GatewayServer, _ directory: Directory) -> FindingSample {
        var view = loop.status(true, true)
        // A problem that the status has from the log must not confirm itself.
        view.alerting?.monitorProblem = loop.features.monitors.trouble.problem
        // Each gateway reports its own.
        view.findingsOfHosts = []
        var sample = FindingSample(
            ClusterExamination(view, now: GatewayServer.wall).findings, hasLeader: view.serves)
        if !loop.features.monitors.isCurrent, !directory.monitors.monitors.isEmpty {
            sample.uncertainKinds.insert(.monitorUnevaluated)
        }
        if let clients = view.clients,
            clients.isPending || clients.isAssumed && clients.state == .failing
        {
            sample.uncertainKinds.formUnion([.hostUnusable, .sharedNameIncomplete])
        }
        // After a restart, the gateway times the erasures anew.
        if view.erasuresWaitSince != nil { sample.uncertainKinds.insert(.erasuresPending) }
        sample.allowForBackups(view.backups, startedAt: startedAt, now: GatewayServer.wall)
        return sample
    }

    /// Sends a message without the log, on a thread of its own.
    private func send(_ order: MailOrder, _ loop: GatewayServer, rules: MailRules) {
        // The number is above those of the log, and random so that no receiver takes it for a repeat.
        let mail = OwedMail.unlogged(
            order, id: RandomBytes.makeSeed() | 1 << 63, at: GatewayServer.wall)
        let context = ChatWorkers.Context(loop, notices: .ofHost)
        let (server, inbox) = (loop.features.mail.delivery, loop.inbox)
        let sender = loop.core.state.mailSender(preferring: order.findings?.sender)
        do throws(SystemError) {
            let thread = try Thread.start(name: "finding") {
                let failure = FindingWorker.post(mail, context, server, from: sender, rules)
                inbox.put { loop, _ in loop.features.findings.note(failure, of: order, loop) }
            }
            _ = consume thread
        } catch {
            note("\(error)", of: order, loop)
        }
    }

    /// Blocks, and returns the reason of a failure.
    private static func post(
        _ mail: OwedMail, _ context: ChatWorkers.Context, _ server: MailDelivery?,
        from sender: String, _ rules: MailRules
    ) -> String? {
        let order = mail.order
        if let target = order.target {
            return ChatWorkers.send([mail], to: target, context, shouldSend: { true })?.reason
        }
        guard let server else { return "this gateway has no mail server" }
        let failure: MailFailure? = server.send(
            text: MailText(order, user: nil, console: context.console, context: context.notices),
            to: order.recipient, from: sender, rules: rules,
            name: Mandrill.name(of: mail.id, cluster: context.cluster))
        return failure?.kind == .held ? nil : failure?.reason
    }

    private func note(_ failure: String?, of order: MailOrder, _ loop: GatewayServer) {
        watch.finished(order, isDelivered: failure == nil)
        guard let failure else { return }
        loop.log.write(
            .warning, "a message about Daybook's own problem failed",
            [("target", order.target?.name ?? "mail"), ("why", failure)])
    }
}
