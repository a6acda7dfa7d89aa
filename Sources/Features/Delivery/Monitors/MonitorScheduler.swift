package import ClusterClient
package import Ledger
package import Monitoring
package import PeerWire
package import Records

// Invariants:
// - it has an engine only while the directory names this gateway, and sends reports only while the lease is
//   valid. Two engines at once would do no harm, because a report counts only for one revision of the book
// - a response reaches only the engine that asked for it

/// Takes the monitors' lease if it is free, and evaluates the monitors while holding it.
package struct MonitorScheduler: Sendable {
    package struct Question: Sendable {
        package let exchange: ExchangeID
        package let consistency: Query.Consistency
        package let slice: SliceRequest
    }

    /// It counts as current for so long after it has had every event.
    private static let currentMicroseconds: Int = 30_000_000

    private let gateway: Identifier
    private var lease: Lease?
    private var outages: OutageWatch = .init()
    package internal(set) var engine: MonitorEngine?
    private var exchanges: [MonitorEngine.Channel: ExchangeID] = [:]
    private var lastNumber: UInt32 = 0

    /// When `advance` has something to do although nothing arrives.
    package private(set) var deadline: Instant?
    /// Log reads for the caller to remove and send.
    package var questions: [Question] = []
    package var reports: [MonitorReport] = []
    package var leaseRequests: [LeaseRequest] = []
    package var warnings: [MonitorWarning] = []

    package init(gateway: Identifier) { self.gateway = gateway }

    package func holdsLease(now: Instant) -> Bool { lease?.isValid(now: now) ?? false }

    /// Whether it holds the lease and has caught up with the log.
    package func isCurrent(at moment: Moment) -> Bool {
        guard holdsLease(now: moment.now), engine?.hasStarted == true, let time = engine?.caughtUpAt
        else { return false }
        return moment.wall <= time.advanced(byMicroseconds: Self.currentMicroseconds)
    }

    /// `logEnd`: the end of the log, or less. `microsecondsBehind`: how far the clock seems to be behind.
    package mutating func advance(
        _ book: MonitorBook, _ environment: MonitorEnvironment, logEnd: Sequence, takesEvents: Bool,
        microsecondsBehind: Int = 0, at moment: Moment
    ) {
        let record: LeaseRecord = book.leaseRecord
        let isHeld: Bool = record.until != .absent
        outages.observe(
            takesEvents: takesEvents, isHeldByAnother: isHeld && record.holder != gateway,
            at: moment)
        var current: Lease = lease ?? Lease(holder: gateway, record: record, now: moment.now)
        let transition: Lease.Transition = current.observe(record, now: moment.now)
        defer { lease = current }
        deadline = nil
        let isWanted: Bool = !book.monitors.isEmpty
        // The engine's deadlines, and its choice of recent runs, may come from a wrong clock.
        let isStale = engine?.isOutdated == true || outages.hasJumped
        // Runs would seem to lie in the future, and their incidents would be withdrawn.
        let hidesRuns: Bool = microsecondsBehind > HistoryWindow.aheadMicroseconds
        if transition != .unchanged || !isWanted || isStale || hidesRuns { dropEngine() }
        guard isWanted else { return }
        if let request = current.request(at: moment) { leaseRequests.append(request) }
        guard current.isMine, !hidesRuns else { return }
        if engine == nil {
            // The leader may not have found yet that the clock is behind. If it had been ahead
            // instead, the leader moves the times of these incidents back within minutes.
            let latest = HistoryWindow(now: moment.wall).plausibleStarts.upperBound
            let isDoubtful = book.incidents.open.contains { $0.openedAt > latest }
            if isDoubtful { return }
            engine = MonitorEngine(book, environment, logEnd: logEnd, now: moment.now)
        }
        engine?.update(environment)
        engine?.advance(
            book, interruptedAt: outages.interruptedAt, resumedAt: outages.resumedAt, at: moment)
        takeOutput(maySend: current.isValid(now: moment.now))
        let next: Instant = current.nextRequest(now: moment.now)
        deadline = min(next, engine?.deadline(now: moment.now) ?? next)
    }

    private mutating func dropEngine() { (engine, exchanges) = (nil, [:]) }

    private mutating func takeOutput(maySend: Bool) {
        for question in engine?.questions ?? [] {
            lastNumber &+= 1
            let exchange = ExchangeID(UInt64(lastNumber), of: .monitors)
            exchanges[question.channel] = exchange
            questions.append(
                Question(
                    exchange: exchange, consistency: question.consistency, slice: question.slice))
        }
        // The engine repeats its report until it counts.
        if maySend { reports += engine?.reports ?? [] }
        warnings += engine?.warnings ?? []
        engine?.questions = []
        engine?.reports = []
        engine?.warnings = []
    }

    package mutating func receive(_ grant: LeaseGrant) { lease?.receive(grant) }

    /// nil if no node answered.
    package mutating func take(_ slice: Slice?, of exchange: ExchangeID) {
        if let channel = endRead(exchange) { engine?.take(slice, from: channel) }
    }

    /// No node will answer that read.
    package mutating func refuse(_ exchange: ExchangeID, _ reason: String) {
        if let channel = endRead(exchange) { engine?.refuse(channel, reason) }
    }

    private mutating func endRead(_ exchange: ExchangeID) -> MonitorEngine.Channel? {
        guard let channel = exchanges.first(where: { $0.value == exchange })?.key else {
            return nil
        }
        exchanges[channel] = nil
        return channel
    }

    /// Lets another gateway take over at once. Only for a gateway that ends.
    package mutating func leave() -> [LeaseRequest] {
        dropEngine()
        return lease?.release().map { [$0] } ?? []
    }
}
