import ClusterClient
import Delivery
import Gateway
import Ledger
import Linux
import Records

/// Sends the alerts that `ChatScheduler` has decided on, each request on a thread of its own.
final class ChatWorkers: BackgroundWork {
    struct Result: Sendable {
        let attempt: ChatScheduler.Attempt
        /// nil: an erasure may have overtaken it, and nothing was sent.
        let outcome: SinkOutcome?
    }

    var scheduler: ChatScheduler
    /// The scheduler's `outdated`, for the threads.
    private let outdated: Locked<Set<String>> = Locked([])
    private var published: Set<String> = []
    /// The newest erasure that was known when the runs of each target's attempt had been read.
    private var readAfter: [String: LogIndex] = [:]

    init(gateway: Identifier) { scheduler = ChatScheduler(gateway: gateway) }

    private func publishOutdated(erasedThrough: LogIndex) {
        var current: Set<String> = scheduler.outdated
        for (name, index) in readAfter where index < erasedThrough { current.insert(name) }
        guard current != published else { return }
        published = current
        let names: Set<String> = current
        outdated.withLock { $0 = names }
    }

    /// The data that an attempt needs besides its alerts.
    struct Context: Sendable {
        let client: SecretURLClient
        let cluster: Identifier
        let console: String?
        /// Added to errors that may be this gateway's own.
        let origin: String
        let notices: NoticeContext

        init(_ loop: GatewayServer, notices: NoticeContext) {
            client = SecretURLClient(
                delivery: loop.features.targets.delivery, version: loop.configuration.version)
            (cluster, console) = (loop.core.state.clusterName, loop.core.state.settings.consoleURL)
            (origin, self.notices) = (loop.features.targets.origin, notices)
        }
    }

    /// `report` is called on the new thread, or at once if there is none.
    private func start(
        _ attempt: ChatScheduler.Attempt, _ context: Context,
        report: @escaping @Sendable (Result) -> Void
    ) {
        let outdated: Locked<Set<String>> = outdated
        do throws(SystemError) {
            let thread = try Thread.start(name: "chat") {
                let outcome: SinkOutcome? = ChatWorkers.send(
                    attempt.alerts, to: attempt.target, context
                ) {
                    outdated.withLock { !$0.contains(attempt.target.name) }
                }
                report(Result(attempt: attempt, outcome: outcome))
            }
            _ = consume thread
        } catch {
            report(Result(attempt: attempt, outcome: .later("\(error)")))
        }
    }

    /// Makes one request, and blocks until its response.
    static func send(
        _ alerts: [OwedMail], to target: ChatTarget, _ context: Context, shouldSend: () -> Bool
    ) -> SinkOutcome? {
        let outcome: SecretURLClient.Outcome = context.client.post(
            to: target.name, kind: target.kind, shouldSend: shouldSend
        ) { (secret: SinkSecret) -> SinkRequest in
            ChatEncoder.request(
                alerts, kind: target.kind, secret, cluster: context.cluster,
                console: context.console, context: context.notices, at: GatewayServer.wall)
        }
        switch outcome {
        case .response(let response):
            let judged = ChatEncoder.outcome(
                response.head, response.body, kind: target.kind, at: GatewayServer.wall)
            guard let reason = judged.reason, ChatEncoder.isRefusal(response.head)
            else { return judged }
            return .refused(reason)
        case .failed(let reason):
            return .later(
                reason.cut(toBytes: MailReport.reasonBytes - context.origin.utf8.count)
                    + context.origin)
        case .withdrawn: return nil
        }
    }

    var isDelivering: Bool { scheduler.isTrying }

    func deadline(_ loop: GatewayServer, now: Instant) -> Instant? { scheduler.deadline }
    func idleUntil(_ loop: GatewayServer) -> Instant {
        loop.core.state.owesMail || scheduler.deadline != nil ? .zero : .never
    }
    func close() { scheduler.close() }

    /// Does what is due about alerts to chat targets.
    func advance(_ loop: GatewayServer, now: Instant) {
        guard let directory = loop.core.state.directory else { return }
        for grant in loop.cluster.leaseGrants { scheduler.receive(grant) }
        scheduler.muted = loop.features.notices.held(directory.monitors, loop)
        scheduler.deliveries = directory.targets
        scheduler.advance(directory.mail, version: directory.version, at: loop.moment(now))
        publishOutdated(erasedThrough: loop.cluster.erasedThrough)
        let attempts: [ChatScheduler.Attempt] = scheduler.attempts
        scheduler.attempts.removeAll()
        for attempt in attempts { loop.features.notices.start(.chat(attempt), loop, now: now) }
        sendReports(loop)
    }

    /// Hands an attempt to a thread.
    func send(_ attempt: ChatScheduler.Attempt, _ notices: NoticeContext, _ loop: GatewayServer) {
        let report: @Sendable (Result) -> Void = { [inbox = loop.inbox] result in
            inbox.put { loop, now in loop.features.chat.note(result, loop, now: now) }
        }
        if notices.hasRuns { readAfter[attempt.target.name] = loop.cluster.erasedThrough }
        start(attempt, Context(loop, notices: notices), report: report)
    }

    /// An attempt is over.
    func note(_ result: Result, _ loop: GatewayServer, now: Instant) {
        readAfter[result.attempt.target.name] = nil
        let isRefused = scheduler.finished(result.attempt, result.outcome, at: loop.moment(now))
        guard let outcome = result.outcome else { return }
        if !isRefused {
            loop.features.targets.report(
                TargetOutcome(name: result.attempt.target.name, error: outcome.reason), loop)
        }
        guard let reason = outcome.reason else { return }
        loop.log.write(
            .warning, "a chat target did not take alerts",
            [("target", result.attempt.target.name), ("why", reason)])
    }

    func stop(_ loop: GatewayServer, now: Instant) {
        scheduler.leave()
        sendReports(loop)
    }

    private func sendReports(_ loop: GatewayServer) {
        loop.cluster.report(scheduler.reports)
        scheduler.reports.removeAll()
        loop.cluster.report(scheduler.leaseRequests)
        scheduler.leaseRequests.removeAll()
    }
}
