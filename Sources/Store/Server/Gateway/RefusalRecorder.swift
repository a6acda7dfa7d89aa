import ClusterClient
import Crypto
import Diagnosis
import Gateway
import Linux
import PeerWire
import Records

/// Brings the counts of refused logins, credentials and posts into the log.
final class RefusalRecorder: BackgroundWork {
    /// Unconfirmed commands, keyed by exchange. Each is sent until the leader has answered, and its
    /// request id prevents a copy.
    private var unconfirmed: [UInt64: (command: DirectoryCommand, record: [UInt8])] = [:]
    private var lastExchange: UInt64 = 0
    private var isClosing: Bool = false
    private var isClosed: Bool = false

    var owner: ExchangeID.Owner? { .refusals }
    private(set) var isDelivering: Bool = false

    func sweep(_ loop: GatewayServer, now: Instant) {
        record(loop, isLast: false, now: now)
        reportPosts(loop, now: now)
    }

    func close() { (isClosing, isClosed) = (true, true) }

    func idleUntil(_ loop: GatewayServer) -> Instant { loop.isStopping ? .zero : .never }

    func advance(_ loop: GatewayServer, now: Instant) {
        guard loop.isStopping else { return }
        if isClosing { record(loop, isLast: true, now: now) }
        isClosing = false
        if isClosed { reportPosts(loop, now: now) }
        let isIdle: Bool = unconfirmed.isEmpty && loop.loops.refusedPosts.withLock { $0.isIdle }
        isDelivering = !isIdle && loop.cluster.leader != nil
    }

    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant) {
        guard case .command(let exchange, let outcome) = result else { return }
        switch outcome {
        case .none, .unknown: return send(exchange.value, loop, now: now)
        case .done: break
        default: loop.log.write(.warning, "the leader did not record refused attempts", [])
        }
        unconfirmed[exchange.value] = nil
    }

    private func record(_ loop: GatewayServer, isLast: Bool, now: Instant) {
        // Without a leader the counts add up, instead of the records.
        let mayRecord = isLast || unconfirmed.isEmpty && loop.cluster.leader != nil
        let records: [[UInt8]] = loop.loops.refusals.withLock { schedule in
            schedule.add(&loop.core.features.rateLimits.refusedAttempts)
            return mayRecord ? schedule.takeRecords(now: now, isLast: isLast, loop.core.state) : []
        }
        for record in records {
            let request = Identifier(high: RandomBytes.makeSeed(), low: RandomBytes.makeSeed())
            lastExchange += 1
            unconfirmed[lastExchange] = (.refusals(request: request), record)
            send(lastExchange, loop, now: now)
        }
    }

    private func reportPosts(_ loop: GatewayServer, now: Instant) {
        let (state, time, isLast) = (loop.core.state, loop.moment(now), isClosed)
        let (report, begun) = loop.loops.refusedPosts.withLock { reporter in
            reporter.collect(&loop.core.features.refusedPosts, at: time.wall, state)
            return reporter.advance(at: time, isLast: isLast, seed: RandomBytes.makeSeed(), state)
        }
        if let report { loop.cluster.report([MailReport.refusals(report)]) }
        for sender in begun {
            loop.log.write(
                .warning, "a program's events keep being refused",
                [("sender", sender.title), ("why", sender.lastReason)])
        }
    }

    private func send(_ exchange: UInt64, _ loop: GatewayServer, now: Instant) {
        guard let (command, record) = unconfirmed[exchange] else { return }
        loop.cluster.command(
            command, record: record, exchange: ExchangeID(exchange, of: .refusals), now: now)
    }
}
