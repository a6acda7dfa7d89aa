import ClusterClient
import Delivery
import Gateway
import Ledger
import Linux
import Monitoring
import PeerWire
import Records

/// Connects the evaluation of monitors to the cluster. Only a gateway's first loop evaluates.
final class MonitorWorker: BackgroundWork {
    /// Between two looks at the directory while nothing happens.
    private static let lookNanoseconds: UInt64 = 100_000_000

    private var scheduler: MonitorScheduler
    private var nextLook: Instant = .zero
    /// The directory's version at the last check.
    private var version: UInt64?
    /// Whether this gateway holds the lease and has caught up with the log.
    private(set) var isCurrent: Bool = false
    private(set) var trouble: MonitorTrouble = .init()
    private(set) var metrics: MonitorMetrics = .init()

    init(gateway: Identifier) { scheduler = MonitorScheduler(gateway: gateway) }

    var owner: ExchangeID.Owner? { .monitors }

    func deadline(_ loop: GatewayServer, now: Instant) -> Instant? { scheduler.deadline }

    func idleUntil(_ loop: GatewayServer) -> Instant {
        loop.place == 0 ? min(nextLook, scheduler.deadline ?? nextLook) : .never
    }

    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant) {
        switch result {
        case .slice(let exchange, let slice): scheduler.take(slice, of: exchange)
        case .readCrashed(let exchange, let node):
            scheduler.refuse(exchange, "the read has crashed node \(node)")
        case .unspoken(let exchange): scheduler.refuse(exchange, "the leader runs an older release")
        default: scheduler.take(nil, of: result.exchange)
        }
        nextLook = now
    }

    /// Does what is due about monitors.
    func advance(_ loop: GatewayServer, now: Instant) {
        guard loop.place == 0 else { return }
        for grant in loop.cluster.leaseGrants { scheduler.receive(grant) }
        guard now >= idleUntil(loop) || loop.core.state.directory?.version != version else {
            return
        }
        nextLook = now.advanced(byNanoseconds: MonitorWorker.lookNanoseconds)
        version = loop.core.state.directory?.version
        guard loop.standing?.isUnconfirmed != true else { return }
        let directory: Directory? = loop.core.state.directory
        let time: Moment = loop.moment(now)
        let wasEvaluating: Bool = scheduler.engine != nil
        scheduler.advance(
            directory?.monitors ?? MonitorBook(),
            MonitorEnvironment(
                applications: directory?.applications ?? [], zones: loop.core.state.zones),
            logEnd: loop.core.state.logEnd,
            takesEvents: loop.cluster.leader != nil
                && !ClusterStatus.disksAreFull(loop.cluster.nodes),
            microsecondsBehind: loop.core.state.directory?.microsecondsBehind(at: time.wall) ?? 0,
            at: time)
        if wasEvaluating != (scheduler.engine != nil) {
            loop.log.write(
                .info, wasEvaluating ? "stopped evaluating monitors" : "evaluating monitors", [])
        }
        isCurrent = scheduler.isCurrent(at: time)
        metrics = MonitorMetrics(scheduler, at: time)
        trouble.observe(scheduler, directory?.monitors, at: time)
        let problem = trouble.problem
        loop.loops.monitorProblem.withLock { $0 = problem }
        perform(loop, now: now)
    }

    private func perform(_ loop: GatewayServer, now: Instant) {
        for question in scheduler.questions {
            loop.cluster.query(
                question.consistency, .slice(question.slice), exchange: question.exchange, now: now)
        }
        loop.cluster.report(scheduler.reports.map(MailReport.monitors))
        loop.cluster.report(scheduler.leaseRequests)
        for warning in scheduler.warnings {
            if let name = warning.monitor {
                loop.log.write(
                    .warning, warning.kind.rawValue, [("monitor", name), ("why", warning.reason)])
            } else {
                loop.log.write(.warning, warning.kind.rawValue, [("why", warning.reason)])
            }
        }
        scheduler.questions = []
        scheduler.reports = []
        scheduler.leaseRequests = []
        scheduler.warnings = []
    }

    func stop(_ loop: GatewayServer, now: Instant) { loop.cluster.report(scheduler.leave()) }
}
