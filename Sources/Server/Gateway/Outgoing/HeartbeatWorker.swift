import ClusterClient
import Delivery
import Gateway
import HTTPWire
import Ledger
import Linux
import Records

/// Where a gateway's heartbeat goes, and how often.
package struct HeartbeatSettings: Sendable {
    /// A file in the secrets directory.
    let name: String
    let periodNanoseconds: UInt64

    package init(name: String, periodNanoseconds: UInt64) {
        self.name = name
        self.periodNanoseconds = periodNanoseconds
    }
}

extension Heartbeat {
    /// nil if the gateway has no heartbeat, and for all loops but the first.
    init?(_ configuration: GatewayConfiguration, gateway: Identifier, place: Int) {
        guard place == 0, let settings = configuration.heartbeat else { return nil }
        self.init(gateway: gateway, periodNanoseconds: settings.periodNanoseconds)
    }
}

extension GatewayServer {
    func advanceHeartbeat(now: Instant) {
        guard heartbeat?.isDue(now: now) == true, !isStopping else { return }
        var health = Heartbeat.Health()
        health.hasLeader = cluster.leader != nil
        health.heardAt = core.state.heardAt
        health.areDisksFull = ClusterStatus.disksAreFull(cluster.nodes)
        health.isEvaluating = monitors.isCurrent
        let book: MonitorBook? = core.state.directory?.monitors
        switch heartbeat?.advance(health, monitors: book, now: now) ?? .wait {
        case .wait: break
        case .send: sendHeartbeat()
        case .pause(let reason): log.write(.warning, "sends no heartbeat", [("why", reason)])
        }
    }

    private func sendHeartbeat() {
        guard let name = configuration.heartbeat?.name, let delivery = configuration.sinks else {
            return noteHeartbeat(failure: "this gateway has no --sink-secrets")
        }
        let client = SecretURLClient(
            delivery: delivery, version: configuration.version)
        let inbox: Mailbox<Message> = inbox
        do throws(SystemError) {
            let thread = try Thread.start(name: "heartbeat") {
                let outcome: SecretURLClient.Outcome = client.post(
                    to: name, kind: .json, makeRequest: Heartbeat.request)
                inbox.put(.heartbeat(failure: outcome.failure))
            }
            _ = consume thread
        } catch {
            noteHeartbeat(failure: "\(error)")
        }
    }

    /// A request is over.
    func noteHeartbeat(failure: String?) {
        heartbeat?.finished()
        sinks.metrics.countHeartbeat(isDelivered: failure == nil)
        if let failure { log.write(.warning, "the heartbeat failed", [("why", failure)]) }
    }
}

extension SecretURLClient.Outcome {
    /// nil for any status of 2xx.
    fileprivate var failure: String? {
        switch self {
        case .response(let response):
            (200..<300).contains(response.head.status) ? nil : "HTTP \(response.head.status)"
        case .failed(let reason): reason
        case .withdrawn: "it was not sent"
        }
    }
}
