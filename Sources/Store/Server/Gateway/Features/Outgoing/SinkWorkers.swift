import ClusterClient
import Delivery
import Gateway
import Ledger
import Linux
import PeerWire
import Records

/// A gateway's sinks: what it decides, and who carries that out.
final class SinkWorkers: BackgroundWork {
    var desk: SinkScheduler
    /// The desk's deadline, if this turn advanced it.
    private var nextTurn: Instant?
    var metrics = SinkMetrics()
    private let delivery: SinkDelivery
    private let cluster: Identifier
    private let version: String
    private let report: @Sendable (SinkScheduler.Attempt, SinkOutcome?) -> Void
    /// A thread for each sink that this gateway has delivered to.
    private var threads: [SubscriptionID: Mailbox<SinkScheduler.Attempt?>] = [:]
    /// The desk's newest erasure, for the threads.
    private let erasedThrough: Locked<LogIndex> = Locked(.zero)

    /// `report` is called on the threads, with nil if an erasure overtook the attempt.
    init(
        _ delivery: SinkDelivery, gateway: Identifier, cluster: Identifier, version: String,
        report: @escaping @Sendable (SinkScheduler.Attempt, SinkOutcome?) -> Void
    ) {
        self.delivery = delivery
        self.cluster = cluster
        self.version = version
        self.report = report
        desk = SinkScheduler(gateway: gateway)
    }

    /// Tells the desk and the threads of the newest erasure, as it was known at `time`.
    func note(erasedThrough index: LogIndex, heardAt time: Instant) {
        desk.heardAt = time
        guard index > desk.erasedThrough else { return }
        desk.erasedThrough = index
        erasedThrough.withLock { $0 = index }
    }

    /// Begins the attempts that were decided on.
    func perform(now: Instant) {
        for attempt in desk.attempts {
            do throws(SystemError) {
                if threads[attempt.sink] == nil { threads[attempt.sink] = try thread(delivery) }
                threads[attempt.sink]?.put(attempt)
            } catch {
                desk.finished(attempt, .later("\(error)"), now: now)
            }
        }
        desk.attempts.removeAll(keepingCapacity: true)
    }

    private func thread(
        _ delivery: SinkDelivery
    ) throws(SystemError) -> Mailbox<SinkScheduler.Attempt?> {
        let box = try Mailbox<SinkScheduler.Attempt?>(isBlocking: true)
        let (cluster, version, report, erasedThrough) = (cluster, version, report, erasedThrough)
        let thread = try Thread.start(name: "sink") {
            var courier = SinkClient(delivery, cluster: cluster, version: version)
            var attempts: [SinkScheduler.Attempt?] = []
            while true {
                attempts.removeAll(keepingCapacity: true)
                box.waitAndTake(into: &attempts)
                for attempt in attempts {
                    guard let attempt else { return }
                    let outcome = courier.deliver(
                        attempt.rows, to: attempt.form, named: attempt.name,
                        while: { erasedThrough.withLock { $0 <= attempt.erasedThrough } })
                    report(attempt, outcome)
                }
            }
        }
        _ = consume thread
        return box
    }

    /// Hands over one event that says that it is a trial; `report` is called on a thread.
    func test(_ row: SubscriptionRow, report: @escaping @Sendable (SinkOutcome) -> Void) {
        guard let sink = row.sink else { return report(.later("it is no sink")) }
        let (delivery, cluster, version) = (delivery, cluster, version)
        do throws(SystemError) {
            let thread = try Thread.start(name: "sink-test") {
                var courier = SinkClient(delivery, cluster: cluster, version: version)
                let time = RFC3339.text(Timestamp(microseconds: Clock.wallMicroseconds()))
                let event =
                    "{\"action\":\"sinks/test\",\"subject\":\"\(row.name)\",\"details\":{},"
                    + "\"sequence\":0,\"revision\":0,\"recorded_at\":\"\(time)\"}\n"
                let outcome: SinkOutcome? = courier.deliver(
                    Array(event.utf8), to: sink, named: row.name, while: { true })
                if let outcome { report(outcome) }
            }
            _ = consume thread
        } catch {
            report(.later("\(error)"))
        }
    }

    /// Forgets the threads of sinks that are gone.
    func keep(_ sinks: [SubscriptionID]) {
        guard threads.count > sinks.count else { return }
        for (id, box) in threads where !sinks.contains(id) {
            box.put(nil)
            threads[id] = nil
        }
    }

    var owner: ExchangeID.Owner? { .sink }
    var isDelivering: Bool { desk.isTrying }

    func deadline(_ loop: GatewayServer, now: Instant) -> Instant? { nextTurn }
    func idleUntil(_ loop: GatewayServer) -> Instant {
        loop.core.state.directory?.sinkIDs.isEmpty == false || desk.isTrying ? .zero : .never
    }
    func close() { desk.close() }

    func stop(_ loop: GatewayServer, now: Instant) {
        loop.cluster.report(desk.leave())
        for box in threads.values { box.put(nil) }
    }

    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant) {
        switch result {
        case .slice(let exchange, let slice): desk.take(slice, of: exchange, now: now)
        case .noRows(let exchange): desk.take(nil, of: exchange, now: now)
        case .readCrashed(let exchange, let node):
            desk.refuseRead(of: exchange, Refusal(readCrashed: node).message, now: now)
        default: break
        }
    }

    /// Does what is due about sinks.
    func advance(_ loop: GatewayServer, now: Instant) {
        nextTurn = nil
        guard let directory = loop.core.state.directory else { return }
        keep(directory.sinkIDs)
        note(erasedThrough: loop.cluster.erasedThrough, heardAt: loop.core.state.heardAt)
        guard !directory.sinkIDs.isEmpty else { return }
        for grant in loop.cluster.leaseGrants { desk.receive(grant) }
        desk.advance(directory, at: loop.moment(now))
        nextTurn = desk.deadline
        perform(now: now)
        for question in desk.questions { readEvents(for: question, loop, now: now) }
        desk.questions.removeAll(keepingCapacity: true)
        loop.cluster.report(desk.reports)
        desk.reports.removeAll(keepingCapacity: true)
        loop.cluster.report(desk.leaseRequests)
        desk.leaseRequests.removeAll(keepingCapacity: true)
    }

    /// Pauses the sink instead if its conditions cannot be parsed.
    private func readEvents(
        for question: SinkScheduler.Question, _ loop: GatewayServer, now: Instant
    ) {
        do throws(SubscriptionFilter.StoredConditionError) {
            let filter: EventFilter = try SubscriptionFilter.filter(
                of: question.row, loop.core.state)
            loop.cluster.query(
                .after(question.known), .slice(question.slice(filter: filter)),
                exchange: question.exchange, now: now)
        } catch {
            loop.log.write(
                .warning, "a sink is paused", [("sink", question.row.name), ("why", error.message)])
            desk.refuseRead(of: question.exchange, error.message, now: now)
        }
    }

    /// An attempt is over.
    func note(
        _ attempt: SinkScheduler.Attempt, _ outcome: SinkOutcome?, _ log: ServerLog, now: Instant
    ) {
        guard let outcome else { return desk.withdraw(attempt) }
        metrics.count(outcome, of: attempt.name)
        desk.finished(attempt, outcome, now: now)
        guard let reason = outcome.reason else { return }
        let why: String = reason + (outcome.receiverMessage.map { ": \($0)" } ?? "")
        log.write(.warning, "a sink did not take events", [("sink", attempt.name), ("why", why)])
    }

    /// Tests the sink, and responds to the request with the outcome.
    func test(
        _ row: SubscriptionRow, for exchange: ExchangeID, _ inbox: Mailbox<GatewayServer.Message>
    ) {
        test(row) { outcome in
            inbox.put { loop, now in
                guard let connection = loop.connection(exchange), case .thread = connection.exchange
                else { return }
                let response = SinkTestResponse.response(
                    outcome, isAcknowledged: row.sink?.kind != .syslog,
                    requestID: connection.requestID)
                loop.respond(response, on: connection, now: now)
            }
        }
    }
}
