import ClusterClient
import Delivery
import Gateway
import Ledger
import Linux
import Records

/// Sends the alerts that `ChatScheduler` has decided on, each request on a thread of its own.
struct ChatWorkers {
    /// How often the secrets directory is listed while alerts wait.
    private static let secretsNanoseconds: UInt64 = 2_000_000_000

    struct Result: Sendable {
        let attempt: ChatScheduler.Attempt
        /// nil: an erasure may have overtaken it, and nothing was sent.
        let outcome: SinkOutcome?
    }

    var scheduler: ChatScheduler
    private var nextListingAt: Instant = .zero
    /// The scheduler's `outdated`, for the threads.
    private let outdated: Locked<Set<String>> = Locked([])
    private var published: Set<String> = []
    /// By target: the newest erasure that was known when the runs of its attempt had been read.
    fileprivate var readAfter: [String: LogIndex] = [:]

    init(gateway: Identifier) { scheduler = ChatScheduler(gateway: gateway) }

    fileprivate mutating func listSecrets(of delivery: SinkDelivery?, now: Instant) {
        guard let delivery, scheduler.deadline != nil, now >= nextListingAt else { return }
        nextListingAt = now.advanced(byNanoseconds: Self.secretsNanoseconds)
        scheduler.names = Set((try? SmallFile.names(in: delivery.secrets)) ?? [])
    }

    fileprivate mutating func publishOutdated(erasedThrough: LogIndex) {
        var current: Set<String> = scheduler.outdated
        for (name, index) in readAfter where index < erasedThrough { current.insert(name) }
        guard current != published else { return }
        published = current
        let names: Set<String> = current
        outdated.withLock { $0 = names }
    }

    /// What an attempt needs besides its alerts.
    fileprivate struct Context: Sendable {
        let client: SecretURLClient
        let cluster: Identifier
        let console: String?
        let notices: NoticeContext
    }

    /// `report` is called on the new thread, or at once if there is none.
    fileprivate func start(
        _ attempt: ChatScheduler.Attempt, _ context: Context,
        report: @escaping @Sendable (Result) -> Void
    ) {
        let outdated: Locked<Set<String>> = outdated
        do throws(SystemError) {
            let thread = try Thread.start(name: "chat") {
                let outcome: SinkOutcome? = Self.send(attempt, context) {
                    outdated.withLock { !$0.contains(attempt.target.name) }
                }
                report(Result(attempt: attempt, outcome: outcome))
            }
            _ = consume thread
        } catch {
            report(Result(attempt: attempt, outcome: .later("\(error)")))
        }
    }

    private static func send(
        _ attempt: ChatScheduler.Attempt, _ context: Context, shouldSend: () -> Bool
    ) -> SinkOutcome? {
        let target: ChatTarget = attempt.target
        let outcome: SecretURLClient.Outcome = context.client.post(
            to: target.name, kind: target.kind, shouldSend: shouldSend
        ) { (secret: SinkSecret) -> SinkRequest in
            ChatEncoder.request(
                attempt.alerts, kind: target.kind, secret, cluster: context.cluster,
                console: context.console, context: context.notices, at: GatewayServer.wall)
        }
        switch outcome {
        case .response(let response):
            return ChatEncoder.outcome(
                response.head, response.body, kind: target.kind, at: GatewayServer.wall)
        case .failed(let reason): return .later(reason)
        case .withdrawn: return nil
        }
    }
}

extension GatewayServer {
    /// Does what is due about alerts to chat targets.
    func advanceChat(now: Instant) {
        guard let directory = core.state.directory else { return }
        for grant in cluster.leaseGrants { chat.scheduler.receive(grant) }
        chat.scheduler.advance(directory.mail, version: directory.version, at: moment(now))
        // A changed listing makes the scheduler look again.
        chat.listSecrets(of: configuration.sinks, now: now)
        chat.scheduler.advance(directory.mail, version: directory.version, at: moment(now))
        chat.publishOutdated(erasedThrough: cluster.erasedThrough)
        let attempts: [ChatScheduler.Attempt] = chat.scheduler.attempts
        chat.scheduler.attempts.removeAll()
        for attempt in attempts { start(.chat(attempt), now: now) }
        sendChatReports()
    }

    /// Hands an attempt to a thread.
    func sendChat(_ attempt: ChatScheduler.Attempt, _ notices: NoticeContext) {
        let inbox: Mailbox<Message> = inbox
        guard let delivery = configuration.sinks else {
            return inbox.put(.alerted(ChatWorkers.Result(attempt: attempt, outcome: nil)))
        }
        if notices.hasRuns { chat.readAfter[attempt.target.name] = cluster.erasedThrough }
        let context = ChatWorkers.Context(
            client: SecretURLClient(delivery: delivery, version: configuration.version),
            cluster: clusterName, console: core.state.settings.consoleURL, notices: notices)
        chat.start(attempt, context) { inbox.put(.alerted($0)) }
    }

    /// The response to `GET /v1/targets`. The heartbeat's file is no target.
    func targetsResponse(requestID: String) -> Response {
        var files: [String]? = []
        if let delivery = configuration.sinks { files = try? SmallFile.names(in: delivery.secrets) }
        let heartbeatName: String? = configuration.heartbeat?.name
        return TargetRoutes.response(
            files: files?.filter { $0 != heartbeatName }, sendsMail: configuration.mail != nil,
            requestID: requestID, core.state)
    }

    /// An attempt is over.
    func note(_ result: ChatWorkers.Result, now: Instant) {
        chat.readAfter[result.attempt.target.name] = nil
        chat.scheduler.finished(result.attempt, result.outcome, at: moment(now))
        guard let reason = result.outcome?.reason else { return }
        log.write(
            .warning, "a chat target did not take alerts",
            [("target", result.attempt.target.name), ("why", reason)])
    }

    /// The gateway ends.
    func leaveChat() {
        chat.scheduler.leave()
        sendChatReports()
    }

    private func sendChatReports() {
        cluster.report(chat.scheduler.reports)
        chat.scheduler.reports.removeAll()
        cluster.report(chat.scheduler.leaseRequests)
        chat.scheduler.leaseRequests.removeAll()
    }
}
