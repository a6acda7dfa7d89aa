import ClusterClient
import Delivery
import Gateway
import HTTPWire
import Ledger
import Linux
import Records

/// Where a gateway's heartbeat goes, and how often.
package struct HeartbeatSettings: Sendable {
    /// The name of a target of the kind `json`.
    let name: String
    let periodNanoseconds: UInt64

    package init(name: String, periodNanoseconds: UInt64) {
        self.name = name
        self.periodNanoseconds = periodNanoseconds
    }
}

/// Sends a gateway's heartbeat, each request on a thread of its own.
final class HeartbeatWorker: BackgroundWork {
    /// How long an unchanged outcome is not recorded again, because each record is an entry of the log.
    private static let repeatMicroseconds: Int64 = 600_000_000

    private var heartbeat: Heartbeat?
    /// This gateway's own, because others that share the target may fare differently.
    private var lastReport: (outcome: TargetOutcome, time: Timestamp)?

    init(_ settings: HeartbeatSettings?, gateway: Identifier) {
        heartbeat = settings.map {
            Heartbeat(gateway: gateway, periodNanoseconds: $0.periodNanoseconds)
        }
    }

    func sweep(_ loop: GatewayServer, now: Instant) {
        guard heartbeat?.isDue(now: now) == true, !loop.isStopping else { return }
        var health = Heartbeat.Health()
        health.hasLeader = loop.cluster.leader != nil
        health.heardAt = loop.core.state.heardAt
        health.areDisksFull = ClusterStatus.disksAreFull(loop.cluster.nodes)
        health.isEvaluating = loop.features.monitors.isCurrent
        health.hasMonitorProblem =
            loop.features.monitors.trouble.problem != nil
            || AlertingStatus.loggedMonitorProblem(loop.core.state) != nil
        health.reachesNobody = loop.core.state.directory.map(Heartbeat.reachesNobody) ?? false
        let behind: Int = loop.core.state.directory?.microsecondsBehind(at: ClusterClock.now) ?? 0
        health.isMisdated = behind > ClockError.leastMicroseconds
        let book: MonitorBook? = loop.core.state.directory?.monitors
        switch heartbeat?.advance(health, monitors: book, now: now) ?? .wait {
        case .wait: break
        case .send: send(loop)
        case .pause(let reason): loop.log.write(.warning, "sends no heartbeat", [("why", reason)])
        }
    }

    private func send(_ loop: GatewayServer) {
        guard let name = loop.configuration.heartbeat?.name else { return }
        let client = SecretURLClient(
            delivery: loop.features.targets.delivery, version: loop.configuration.version)
        let inbox = loop.inbox
        do throws(SystemError) {
            let thread = try Thread.start(name: "heartbeat") {
                let outcome: SecretURLClient.Outcome = client.post(
                    to: name, kind: .json, makeRequest: Heartbeat.request)
                inbox.put { loop, _ in loop.features.heartbeat.note(outcome.failure, loop) }
            }
            _ = consume thread
        } catch {
            note("\(error)", loop)
        }
    }

    /// A request is over.
    func note(_ failure: String?, _ loop: GatewayServer) {
        heartbeat?.finished()
        loop.features.sinks.metrics.countHeartbeat(isDelivered: failure == nil)
        if let failure { loop.log.write(.warning, "the heartbeat failed", [("why", failure)]) }
        guard let name = loop.configuration.heartbeat?.name else { return }
        let outcome = TargetOutcome(name: name, error: failure)
        // A target that is new, or whose first report was lost, has no outcome on record.
        if loop.core.state.directory?.targets.lastDelivery(to: name) != nil, let last = lastReport,
            last.outcome == outcome,
            GatewayServer.wall.microseconds - last.time.microseconds < Self.repeatMicroseconds
        {
            return
        }
        lastReport = (outcome, GatewayServer.wall)
        loop.features.targets.report(outcome, loop)
    }
}

extension SecretURLClient.Outcome {
    /// nil if the heartbeat was delivered.
    fileprivate var failure: String? {
        switch self {
        case .response(let response):
            ChatEncoder.outcome(response.head, response.body, kind: .json, at: GatewayServer.wall)
                .reason
        case .failed(let reason): reason
        case .withdrawn: "it was not sent"
        }
    }
}
