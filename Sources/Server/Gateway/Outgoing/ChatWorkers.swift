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
    /// Bytes of a response that are read. The rest is ignored.
    private static let responseBytes: Int = 4_096

    struct Result: Sendable {
        let attempt: ChatScheduler.Attempt
        /// nil: an alert was no longer owed, and nothing was sent.
        let outcome: SinkOutcome?
    }

    var scheduler: ChatScheduler
    private var nextListingAt: Instant = .zero
    /// The scheduler's `outdated`, for the threads.
    private let outdated: Locked<Set<String>> = Locked([])
    private var published: Set<String> = []

    init(gateway: Identifier) { scheduler = ChatScheduler(gateway: gateway) }

    fileprivate mutating func listSecrets(of delivery: SinkDelivery?, now: Instant) {
        guard let delivery, scheduler.deadline != nil, now >= nextListingAt else { return }
        nextListingAt = now.advanced(byNanoseconds: Self.secretsNanoseconds)
        scheduler.names = Set((try? SmallFile.names(in: delivery.secrets)) ?? [])
    }

    fileprivate mutating func publishOutdated() {
        guard scheduler.outdated != published else { return }
        published = scheduler.outdated
        let names: Set<String> = published
        outdated.withLock { $0 = names }
    }

    /// What an attempt needs besides its alerts.
    fileprivate struct Context: Sendable {
        let delivery: SinkDelivery
        let cluster: Identifier
        let version: String
        let console: String?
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
        let secret: SinkSecret
        do {
            let path: String = "\(context.delivery.secrets)/\(target.name)"
            let text: [UInt8] = try SmallFile.read(path, limit: SinkSecret.fileBytes)
            secret = try SinkSecret(String(decoding: text, as: UTF8.self), of: target.kind)
        } catch {
            return .later("\(error)")
        }
        guard let url = secret.url else { return .later("its secret file has no URL") }
        let request: SinkRequest = ChatEncoder.request(
            attempt.alerts, kind: target.kind, secret, cluster: context.cluster,
            console: context.console, at: Timestamp(microseconds: Clock.wallMicroseconds()))
        let hasAgent: Bool = request.headers.contains { $0.lowercased().hasPrefix("user-agent:") }
        let post: CurlPost = CurlPost(
            target: url.target.isEmpty ? "/" : url.target,
            headers: (hasAgent ? [] : ["User-Agent: daybook/\(context.version)"]) + request.headers,
            body: request.body, responseLimit: responseBytes)
        let timeouts: CurlTimeouts = CurlTimeouts(
            sendNanoseconds: ChatScheduler.sendNanoseconds,
            responseNanoseconds: ChatScheduler.responseNanoseconds)
        do throws(CurlError) {
            let response: OutboundClient.Response = try OutboundClient(context.delivery.outbound)
                .post(post, to: url, timeouts: timeouts, shouldSend: shouldSend)
            return ChatEncoder.outcome(
                response.head, response.body, kind: target.kind,
                at: Timestamp(microseconds: Clock.wallMicroseconds()))
        } catch {
            return error.kind == .withdrawn ? nil : .later(secret.redacted(error.description))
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
        chat.publishOutdated()
        if !chat.scheduler.attempts.isEmpty, let delivery = configuration.sinks {
            let context: ChatWorkers.Context = ChatWorkers.Context(
                delivery: delivery, cluster: clusterName, version: configuration.version,
                console: core.state.settings.consoleURL)
            let inbox: Mailbox<Message> = inbox
            for attempt in chat.scheduler.attempts {
                chat.start(attempt, context) { inbox.put(.alerted($0)) }
            }
            chat.scheduler.attempts.removeAll()
        }
        sendChatReports()
    }

    /// An attempt is over.
    func note(_ result: ChatWorkers.Result, now: Instant) {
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
