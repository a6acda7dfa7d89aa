import ClusterClient
import Delivery
import Gateway
import Ledger
import Monitoring
import PeerWire
import Records

/// Connects the evaluation of monitors to the cluster. Only a gateway's first loop evaluates.
struct MonitorWorker {
    /// Between two looks at the directory while nothing happens.
    fileprivate static let lookNanoseconds: UInt64 = 100_000_000

    fileprivate var scheduler: MonitorScheduler
    fileprivate var nextLook: Instant = .zero
    /// Of the directory at the last look.
    fileprivate var version: UInt64?
    /// Whether this gateway holds the lease and has caught up with the log.
    fileprivate(set) var isCurrent: Bool = false
    fileprivate(set) var metrics: MonitorMetrics = .init()

    init(gateway: Identifier) { scheduler = MonitorScheduler(gateway: gateway) }

    var deadline: Instant? { scheduler.deadline }
}

extension GatewayServer {
    /// False if the result is not for the monitors.
    func deliverToMonitors(_ delivery: ClusterResult, now: Instant) -> Bool {
        switch delivery {
        case .slice(let exchange, let slice) where MonitorScheduler.owns(exchange):
            monitors.scheduler.take(slice, of: exchange)
        case .noRows(let exchange) where MonitorScheduler.owns(exchange):
            monitors.scheduler.take(nil, of: exchange)
        case .readCrashed(let exchange, let node) where MonitorScheduler.owns(exchange):
            monitors.scheduler.refuse(exchange, "the read has crashed node \(node)")
        case .unspoken(let exchange) where MonitorScheduler.owns(exchange):
            monitors.scheduler.refuse(exchange, "the leader runs an older release")
        default: return false
        }
        monitors.nextLook = now
        return true
    }

    /// Does what is due about monitors. Most turns of a busy loop return at once.
    func advanceMonitors(now: Instant) {
        guard place == 0 else { return }
        for grant in cluster.leaseGrants { monitors.scheduler.receive(grant) }
        let isDue: Bool = now >= min(monitors.nextLook, monitors.deadline ?? monitors.nextLook)
        guard isDue || core.state.directory?.version != monitors.version else { return }
        monitors.nextLook = now.advanced(byNanoseconds: MonitorWorker.lookNanoseconds)
        monitors.version = core.state.directory?.version
        let directory: Directory? = core.state.directory
        let time: Moment = moment(now)
        let wasEvaluating: Bool = monitors.scheduler.engine != nil
        monitors.scheduler.advance(
            directory?.monitors ?? MonitorBook(),
            MonitorEnvironment(
                applications: directory?.applications ?? [], zones: core.state.zones),
            logEnd: core.state.logEnd, hasLeader: cluster.leader != nil, at: time)
        if wasEvaluating != (monitors.scheduler.engine != nil) {
            log.write(
                .info, wasEvaluating ? "stopped evaluating monitors" : "evaluating monitors", [])
        }
        monitors.isCurrent = monitors.scheduler.isCurrent(at: time)
        monitors.metrics = MonitorMetrics(monitors.scheduler, at: time)
        performMonitorWork(now: now)
    }

    private func performMonitorWork(now: Instant) {
        for question in monitors.scheduler.questions {
            cluster.query(
                question.consistency, .slice(question.slice), exchange: question.exchange, now: now)
        }
        cluster.report(monitors.scheduler.reports.map(MailReport.monitors))
        cluster.report(monitors.scheduler.leaseRequests)
        for warning in monitors.scheduler.warnings {
            if let name = warning.monitor {
                log.write(
                    .warning, warning.kind.rawValue, [("monitor", name), ("why", warning.reason)])
            } else {
                log.write(.warning, warning.kind.rawValue, [("why", warning.reason)])
            }
        }
        monitors.scheduler.questions = []
        monitors.scheduler.reports = []
        monitors.scheduler.leaseRequests = []
        monitors.scheduler.warnings = []
    }

    func leaveMonitors() { cluster.report(monitors.scheduler.leave()) }
}
